import {
  deletableKeys,
  deleteVersion,
  isVersioned,
  refuseMarkersOverQuota,
} from '@azimuth/objects';
import type { DeleteConditions } from '@azimuth/objects';
import { requestsBypass, invalidArgument, S3Error, versionIdOf } from '@azimuth/s3-protocol';
import type { Headers } from '@azimuth/s3-protocol';

import { requireWritableObject } from '../../bucket-access';
import { parseStrongIfMatch } from '../../headers/precondition';
import type { Operation } from '../../operation';
import { receivedReplica } from '../replica/received-replica';
import { parseConditionSize, parseConditionTime, refuseIdleBypass } from './delete-precondition';

/** @see https://docs.aws.amazon.com/AmazonS3/latest/API/API_DeleteObject.html */
export const deleteObject: Operation = {
  name: 'DeleteObject',
  takesReplicas: true,

  async handle(request, context) {
    const versionId = versionIdOf(request.query);
    const conditions = parseDeleteConditions(request.headers);
    const location = await requireWritableObject(request, context);
    refuseIdleBypass(request.headers, location.bucket);

    const replica = await receivedReplica(request, location, 's3:ReplicateDelete', context);
    if (replica !== null && versionId !== null) throw new S3Error('InvalidArgument');
    if (versionId === null) await refuseMarkersOverQuota(location.bucket, context);
    const bypassesGovernance = requestsBypass(request.headers);
    const deletable = versionId === null ? await deletableKeys(location.bucket, context) : 'any';
    const target = { versionId, conditions, bypassesGovernance, deletable, replica };
    const deleted = await deleteVersion(location, target, request, context);
    const headers: Record<string, string> = {};
    // A response about an unversioned bucket has no version id, not even `null` (V-2).
    if (deleted.versionId !== null && isVersioned(location.bucket)) {
      headers['x-amz-version-id'] = deleted.versionId;
    }
    if (deleted.isDeleteMarker) headers['x-amz-delete-marker'] = 'true';
    return { status: 204, headers };
  },
};

function parseDeleteConditions(headers: Headers): DeleteConditions {
  return {
    ifMatch: parseStrongIfMatch(headers.get('if-match')),
    lastModifiedMs: parsed(headers, 'x-amz-if-match-last-modified-time', parseConditionTime),
    sizeBytes: parsed(headers, 'x-amz-if-match-size', parseConditionSize),
  };
}

function parsed(
  headers: Headers,
  name: string,
  parse: (text: string) => number | null,
): number | null {
  const text = headers.get(name);
  if (text === undefined) return null;
  const value = parse(text);
  if (value === null) throw invalidArgument(`Invalid value for ${name}`, name, text);
  return value;
}
