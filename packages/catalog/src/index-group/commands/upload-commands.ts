import { StoreError } from '@azimuth/common';

import { refused } from '../../command-context';
import { checkEncryption, checkSize } from '../blob-references';
import { addressOf, isCopy } from '../index-state';
import type { IndexHandlers } from '../index-state';
import { sizeOfParts } from '../upload-store';

export const UPLOAD_COMMANDS = {
  CreateUpload(state, args, context) {
    const at = addressOf(args.upload);
    state.usage.checkOpen(at.bucketId);
    const { uploadId, replica } = args.upload;
    state.region.check(replica);
    if (
      state.uploads.find(at, uploadId) !== null ||
      state.uploads.tombstone(at, uploadId) !== null
    ) {
      throw new StoreError('ALREADY_EXISTS', { uploadId });
    }
    const upload = { ...args.upload, initiatedMs: context.nowMs };
    state.uploads.add(at, upload);
    state.usage.add(at, { uploads: 1 }, context.nowMs);
    return upload;
  },

  CommitPart(state, args, context) {
    const { bucketId, key, uploadId, part, data } = args;
    const { partNumber, sizeBytes, etag } = part;
    const { nowMs } = context;
    const at = addressOf(args);
    state.usage.checkOpen(args.bucketId);
    const upload = state.uploads.require(at, uploadId);
    state.region.check(upload.replica);
    checkEncryption(upload.whole?.streams === undefined ? upload : {}, data);
    checkSize(sizeBytes, data);
    if ((data.inline === null ? 0 : 1) + data.blobs.length !== 1) {
      throw refused('a part is inline or one blob');
    }
    state.blobs.check(at, data.blobs, context.blobFenceMs);
    state.fences.check(data);
    const replaced = state.uploads.part(at, uploadId, partNumber);
    state.uploads.putPart(at, uploadId, { ...part, lastModifiedMs: nowMs, ...data });
    const owner = { bucketId, key, sequence: null, uploadId, partNumber };
    state.blobs.add(data, owner, nowMs);
    state.usage.add(at, { bytes: sizeBytes - (replaced?.sizeBytes ?? 0) }, nowMs);
    if (replaced !== null) state.blobs.release(replaced.blobs, nowMs);
    const facts = { uploadId, partNumber, sizeBytes, etag };
    if (!isCopy(upload)) state.events.notice('part-stored', at, facts, context);
    return { lastModifiedMs: nowMs };
  },

  AbortUpload(state, args, context) {
    const { uploadId } = args;
    const { nowMs } = context;
    const at = addressOf(args);
    const upload = state.uploads.require(at, uploadId);
    const parts = state.uploads.end(at, upload, null, nowMs);
    for (const { blobs } of parts) state.blobs.release(blobs, nowMs);
    state.usage.add(args, { uploads: -1, bytes: -sizeOfParts(parts) }, nowMs);
    if (!isCopy(upload)) state.events.notice('upload-aborted', at, { uploadId }, context);
  },
} satisfies Partial<IndexHandlers>;
