import { StoreError } from '@azimuth/common';
import { checkDecision, checkWritePrecondition, joinedStreams } from '@azimuth/records';
import type {
  BlobRef,
  IndexCommands,
  PartRecord,
  VersionBody,
  VersionPart,
  WholeBody,
} from '@azimuth/records';

import { refused } from '../../command-context';
import type { CommandContext } from '../../command-context';
import { checkSize } from '../blob-references';
import { addressOf } from '../index-state';
import type { IndexState } from '../index-state';
import { sizeOfParts } from '../upload-store';
import { acceptRepeatedCopy } from './repeated-copy';

type Args = IndexCommands['CompleteUpload']['args'];
type Result = IndexCommands['CompleteUpload']['result'];

/** Joins the parts of a multipart upload into a new version (M-3, M-6, M-7, C-11). */
export function completeUpload(state: IndexState, args: Args, context: CommandContext): Result {
  const at = addressOf(args);
  const { draft, uploadId } = args;
  const earlier = state.uploads.tombstone(at, uploadId);
  if (earlier?.result != null) return earlier.result;
  const upload = state.uploads.require(at, uploadId);
  state.usage.checkOpen(args.bucketId);
  state.region.check(draft.replica);
  // Read only the parts that the request lists, so that repeated invalid requests stay cheap.
  const chosen = chooseParts(args.parts, (number) => {
    const part = state.uploads.part(at, uploadId, number);
    // The client must upload a lost part again, or we would acknowledge an unreadable object.
    const isLost = part?.blobs.some(({ blobId }) => state.blobs.find(blobId)?.isLost === true);
    return isLost === true ? null : part;
  });
  const body = bodyOf(chosen, upload.whole, draft);
  const partsCount = upload.whole === undefined ? chosen.length : 0;
  const current = state.versions.current(at)?.head ?? null;
  checkDecision(args, current);
  checkWritePrecondition(args.precondition, current);
  if (args.precondition !== null && state.uploads.hasKeyChanged(at, upload)) {
    throw new StoreError('KEY_CHANGED');
  }

  const replicated = acceptRepeatedCopy(state, at, draft, context);
  const version = { draft, partsCount, uploadId, body };
  const { commit, owner } =
    replicated === null
      ? state.putVersion(at, args, version, context)
      : { commit: replicated, owner: null };
  if (owner !== null) for (const blob of body.blobs) state.blobs.own(blob, owner);
  // `owner` is null if replication had already created this version. Then free all parts.
  const used = owner === null ? [] : chosen;
  const chosenNumbers = new Set(used.map(({ partNumber }) => partNumber));
  const result = { ...commit, etag: draft.etag, checksum: draft.checksum };
  const stored = state.uploads.end(at, upload, result, context.nowMs);
  for (const part of stored) {
    if (!chosenNumbers.has(part.partNumber)) state.blobs.release(part.blobs, context.nowMs);
  }
  state.usage.add(args, { uploads: -1, bytes: -sizeOfParts(stored) }, context.nowMs);
  return result;
}

/** Looks up and validates the listed parts. @throws StoreError PART_NOT_FOUND, INVALID_ARGUMENT */
function chooseParts(
  wanted: Args['parts'],
  find: (partNumber: number) => PartRecord | null,
): PartRecord[] {
  if (wanted.length === 0) throw refused('no parts');
  let previous = 0;
  return wanted.map(({ partNumber, etag }) => {
    if (partNumber <= previous) {
      throw refused('parts out of order', { partNumber });
    }
    previous = partNumber;
    const part = find(partNumber);
    if (part?.etag !== etag) throw new StoreError('PART_NOT_FOUND', { partNumber });
    return part;
  });
}

/** Joins the parts into one object's data. @throws StoreError INVALID_ARGUMENT on a wrong size */
function bodyOf(
  chosen: readonly PartRecord[],
  whole: WholeBody | undefined,
  draft: Args['draft'],
): VersionBody {
  const joined = joinParts(chosen);
  const body = whole === undefined ? joined : { ...joined, parts: null, ...joinedStreams([whole]) };
  const sizeBytes = sizeOfParts(chosen);
  if (whole?.streams !== undefined) checkSize(draft.sizeBytes, body);
  else if (sizeBytes !== draft.sizeBytes) throw new StoreError('INVALID_ARGUMENT', { sizeBytes });
  return body;
}

/**
 * Joins the parts in order. Only the last part may be inline: all other parts have at least the
 * minimum part size, which is far above the inline limit.
 */
function joinParts(chosen: readonly PartRecord[]): VersionBody {
  const blobs: BlobRef[] = [];
  const parts: VersionPart[] = [];
  let inline: Uint8Array | null = null;
  for (const part of chosen) {
    if (inline !== null) {
      throw refused('only the last part may be inline');
    }
    inline = part.inline;
    blobs.push(...part.blobs);
    const { partNumber, sizeBytes, etag, checksum } = part;
    parts.push({ partNumber, sizeBytes, etag, checksum: checksum?.value ?? null });
  }
  return { inline, blobs, parts, ...joinedStreams(chosen) };
}
