import {
  checkDecision,
  checkDeletePrecondition,
  checkWritePrecondition,
  plainAttributes,
} from '@azimuth/records';
import type { VersionBody } from '@azimuth/records';

import { checkEncryption, checkSize } from '../blob-references';
import { addressOf } from '../index-state';
import type { IndexHandlers } from '../index-state';
import { acceptRepeatedCopy } from './repeated-copy';

export const VERSION_COMMANDS = {
  CommitVersion(state, args, context) {
    const { draft, data } = args;
    const at = addressOf(args);
    state.usage.checkOpen(args.bucketId);
    state.region.check(draft.replica);
    checkSize(draft.sizeBytes, data);
    checkEncryption(draft, data);
    state.blobs.check(at, data.blobs, context.blobFenceMs);
    state.fences.check(data);
    if (args.precondition !== null || args.decidedOn !== undefined) {
      const current = state.versions.current(at)?.head ?? null;
      checkDecision(args, current);
      checkWritePrecondition(args.precondition, current);
    }
    const earlier = acceptRepeatedCopy(state, at, draft, context);
    if (earlier !== null) {
      state.blobs.abandon(data.blobs, context.nowMs);
      return earlier;
    }
    const body: VersionBody = { parts: null, ...data };
    const { commit, owner } = state.putVersion(at, args, { draft, partsCount: 0, body }, context);
    state.blobs.add(data, owner, context.nowMs);
    return commit;
  },

  DeleteVersion(state, args, context) {
    const at = addressOf(args);
    state.usage.checkOpen(args.bucketId);
    const { replica, imported } = args.marker ?? {};
    state.region.check(replica);
    const { versionId } = args;
    const target = state.versions.findOrCurrent(at, versionId)?.head ?? null;
    checkDecision(args, target);
    if (!checkDeletePrecondition(args.precondition, target)) {
      return { versionId, isDeleteMarker: false };
    }
    // During an import, a delete stores a tombstone that keeps the key from being imported again.
    // Apply the size quota to it only if there is no `target` to delete, because an account that is
    // over its quota must still be able to free space.
    const sealBytesMax = target === null ? args.budget?.bytes : undefined;
    if (versionId !== null) {
      state.imports.requireCapacity(at, sealBytesMax);
      const removed = state.deleteVersion(at, versionId, args.owner, context);
      state.imports.seal(at, context.nowMs);
      return { versionId, isDeleteMarker: removed?.isDeleteMarker ?? false };
    }
    if (args.versioning === 'unversioned' && (replica ?? imported) === undefined) {
      state.imports.requireCapacity(at, sealBytesMax);
      state.deleteObject(at, context);
      return { versionId: null, isDeleteMarker: false };
    }
    const copy = { ...plainAttributes(args.owner), ...args.marker, etag: '' };
    const earlier = acceptRepeatedCopy(state, at, copy, context);
    if (earlier !== null) return { versionId: earlier.versionId, isDeleteMarker: true };
    return { versionId: state.putMarker(at, args, context), isDeleteMarker: true };
  },
} satisfies Partial<IndexHandlers>;
