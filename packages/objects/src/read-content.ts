import { resolveBlobs } from '@azimuth/cluster-client';
import type { RangeReader } from '@azimuth/cluster-client';
import { hasCode, required, StoreError } from '@azimuth/common';
import type { VersionHead } from '@azimuth/records';
import { dayMsOf, idleSinceMs, isMonitored, S3Error } from '@azimuth/s3-protocol';

import type { FoundVersion } from './find-version';
import type { Caller, ObjectContext } from './object-context';
import type { ObjectLocation } from './object-location';
import { openVersionKey } from './version-key';

const NOTE_TIMEOUT_MS = 1_000;

/**
 * Returns a reader for plaintext ranges of a version or part, whose `body` must be loaded. Reads
 * fail like `DataPath.read`, or with InvalidObjectState if an operator declared the data lost.
 * @throws as `openVersionKey`
 */
export async function openContent(
  location: ObjectLocation,
  { head, body, read }: FoundVersion,
  customerKey: Buffer | null,
  caller: Caller,
  context: ObjectContext,
): Promise<RangeReader> {
  const dataKey = await openVersionKey(location, head, customerKey, caller, context);
  if (read !== undefined) return read;
  const dataPath = dataKey?.over(context.dataPath) ?? context.dataPath;
  return (range, sink) =>
    range.from === range.to
      ? Promise.resolve()
      : dataPath
          .read(required(body, 'version body'), range, sink, caller.signal)
          .catch(async (error: unknown) => {
            throw await explainLoss(error, context);
          });
}

/** Turns a retryable read error into InvalidObjectState if an operator declared the blob lost. */
async function explainLoss(error: unknown, { metadata, view }: ObjectContext): Promise<unknown> {
  const blobId = hasCode(error, 'TOO_FEW_SHARDS', 'ZONE_OUT') ? error.detail['blobId'] : null;
  if (typeof blobId !== 'string') return error;
  const resolved = await resolveBlobs(metadata, view.map().settings.indexGroups, [blobId], {});
  if (resolved.get(blobId)?.isLost !== true) return error;
  const message = 'Data of this version was lost with its disks. Upload it again, or delete it.';
  return new S3Error('InvalidObjectState', {}, { message, cause: error });
}

/** The error for the read of an archived version (S-5). */
export function notRestored({ storageClass, accessTier }: VersionHead): S3Error {
  const detail = { StorageClass: storageClass, ...(accessTier && { AccessTier: accessTier }) };
  const about = accessTier === undefined ? 'storage class' : 'access tier';
  return new S3Error('InvalidObjectState', detail, {
    message: `The operation is not valid for the object's ${about}`,
  });
}

/** Records a version's first read of the day for INTELLIGENT_TIERING. Best effort. */
export async function noteRead(
  { group, address }: ObjectLocation,
  head: VersionHead,
  { metadata, view, clock }: ObjectContext,
): Promise<void> {
  if (!isMonitored(head) || clock.wallMs() <= idleSinceMs(head, dayMsOf(view.map().settings)))
    return;
  const args = { ...address, versionId: head.versionId };
  try {
    await metadata.index(group, 'NoteAccess', args, { timeoutMs: NOTE_TIMEOUT_MS });
  } catch (error) {
    if (!(error instanceof StoreError)) throw error;
  }
}
