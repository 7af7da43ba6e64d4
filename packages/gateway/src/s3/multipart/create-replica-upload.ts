import { createHash } from 'node:crypto';

import { hasCode } from '@azimuth/common';
import type { ObjectLocation } from '@azimuth/objects';
import { decodeWholeBody, REPLICA_HEADER } from '@azimuth/records';
import type {
  IndexCommands,
  ReplicaAttributes,
  ReplicaOrigin,
  UploadRecord,
} from '@azimuth/records';

import { parseWholeCiphertext } from '../object/replica/received-ciphertext';
import type { OperationContext } from '../operation';
import type { S3Request } from '../request';
import { newUploadId, uploadIdFrom } from '../upload-id';

type UploadDraft = Omit<IndexCommands['CreateUpload']['args']['upload'], 'uploadId'>;

interface ReceivedUpload {
  readonly replica: ReplicaAttributes;
  readonly location: ObjectLocation;
  readonly request: S3Request;
}

/** An id is taken for a day after its upload has ended. */
const ENDED_UPLOADS_MAX = 16;

/**
 * Creates the upload of a replica, or returns the one that an earlier attempt has begun. The parts
 * that it has need not be sent again. So the id of the upload follows from the version.
 */
export async function createReplicaUpload(
  given: UploadDraft,
  { replica: { replica }, location, request }: ReceivedUpload,
  context: OperationContext,
): Promise<UploadRecord> {
  const { metadata } = context;
  const { group, address } = location;
  const { signal, headers } = request;
  const whole = parseWholeCiphertext(headers) ?? decodeWholeBody(headers.get(REPLICA_HEADER) ?? '');
  const draft = whole === null ? given : { ...given, whole };
  for (let ended = 0; ended < ENDED_UPLOADS_MAX; ended += 1) {
    const uploadId = replicaUploadId(replica, ended);
    try {
      const upload = { ...draft, uploadId };
      return await metadata.index(group, 'CreateUpload', { upload }, { signal });
    } catch (error) {
      if (!hasCode(error, 'ALREADY_EXISTS')) throw error;
    }
    const begun = await metadata.queryIndex(
      group,
      'GetUpload',
      { ...address, uploadId },
      { signal },
    );
    if (begun !== null) return begun;
  }
  const upload = { ...draft, uploadId: newUploadId(context) };
  return metadata.index(group, 'CreateUpload', { upload }, { signal });
}

function replicaUploadId(
  { versionId, sequence, lastModifiedMs }: ReplicaOrigin,
  ended: number,
): string {
  const name = `${versionId} ${String(sequence)} ${String(ended)}`;
  return uploadIdFrom(lastModifiedMs, createHash('sha256').update(name).digest());
}
