import { requestTagConditions } from '@azimuth/iam';
import { objectTarget, updateReplica, updateVersion } from '@azimuth/objects';
import { parseTaggingDocument, versionIdOf } from '@azimuth/s3-protocol';

import { requireWritableObject, versionIdHeader } from '../../bucket-access';
import type { Operation } from '../../operation';
import { readDocument } from '../../request-document';
import { receivedReplica } from '../replica/received-replica';

/** Size limit of a tagging document: enough for ten tags of maximum length. */
const DOCUMENT_BYTES_MAX = 64 * 1024;

/** @see https://docs.aws.amazon.com/AmazonS3/latest/API/API_PutObjectTagging.html */
export const putObjectTagging: Operation = {
  name: 'PutObjectTagging',
  documentBytesMax: DOCUMENT_BYTES_MAX,
  takesReplicas: true,

  async handle(request, context) {
    const versionId = versionIdOf(request.query);
    const location = await requireWritableObject(request, context);
    const replica = await receivedReplica(request, location, 's3:ReplicateTags', context);
    if (replica !== null) {
      await updateReplica(location, replica, request, context);
      return { status: 200, headers: { 'x-amz-version-id': replica.replica.versionId } };
    }
    const document = await readDocument(request, DOCUMENT_BYTES_MAX);
    const tags = parseTaggingDocument(document);
    // Policies may have conditions on the new tags, which are known only now.
    const action = versionId === null ? 's3:PutObjectTagging' : 's3:PutObjectVersionTagging';
    const conditions = requestTagConditions(tags);
    await request.decision.require((object) =>
      request.access.require(action, objectTarget(location, versionId, object), conditions),
    );

    const update = { versionId, changeOf: () => ({ versionId, tags }) };
    const updated = await updateVersion(location, update, request, context);
    return { status: 200, headers: versionIdHeader(location.bucket, updated.versionId) };
  },
};
