import { createHash } from 'node:crypto';

import { hasCode } from '@azimuth/common';
import { budgetOf } from '@azimuth/objects';
import type { ObjectLocation } from '@azimuth/objects';
import { decodeWholeBody, REPLICA_HEADER } from '@azimuth/records';
import type { IndexCommands, ReplicaOrigin, UploadRecord } from '@azimuth/records';

import { parseWholeCiphertext } from '../object/replica/received-ciphertext';
import type { OperationContext } from '../operation';
import type { S3Request } from '../request';
import { newUploadId, uploadIdFrom } from '../upload-id';

type UploadDraft = Omit<IndexCommands['CreateUpload']['args']['upload'], 'uploadId'>;

/**
 * How many deterministic ids a replicated multipart upload tries before it takes a random one.
 * Several are needed, as the id of a completed or aborted upload cannot be reused for a day.
 */
const ENDED_UPLOADS_MAX = 16;

/**
 * Creates a multipart upload. A replica's upload id is derived from its version, so that a retry
 * resumes the earlier upload without resending its parts.
 */
export async function createUpload(
  { bucket, group, address }: ObjectLocation,
  given: UploadDraft,
  { signal, headers }: S3Request,
  context: OperationContext,
): Promise<UploadRecord> {
  const { metadata } = context;
  const { replica } = given;
  const budget = budgetOf(bucket, context);
  const create = (draft: UploadDraft, uploadId: string): Promise<UploadRecord> =>
    metadata.index(
      group,
      'CreateUpload',
      { upload: { ...draft, uploadId }, ...budget },
      { signal },
    );
  if (replica === undefined) return create(given, newUploadId(context));
  const whole = parseWholeCiphertext(headers) ?? decodeWholeBody(headers.get(REPLICA_HEADER) ?? '');
  const draft = whole === null ? given : { ...given, whole };
  for (let ended = 0; ended < ENDED_UPLOADS_MAX; ended += 1) {
    const uploadId = replicaUploadId(replica, ended);
    try {
      return await create(draft, uploadId);
    } catch (error) {
      if (!hasCode(error, 'ALREADY_EXISTS')) throw error;
    }
    const args = { ...address, uploadId };
    const begun = await metadata.queryIndex(group, 'GetUpload', args, { signal });
    if (begun !== null) return begun;
  }
  return create(draft, newUploadId(context));
}

function replicaUploadId(
  { versionId, sequence, lastModifiedMs, isRepair }: ReplicaOrigin,
  ended: number,
): string {
  // `isRepair` is part of the upload id, so that `verify --repair` never resumes an ordinary
  // upload. Only an upload created as a repair may recreate a deleted replica.
  const name = [versionId, sequence, ended, isRepair].join(' ');
  return uploadIdFrom(lastModifiedMs, createHash('sha256').update(name).digest());
}
