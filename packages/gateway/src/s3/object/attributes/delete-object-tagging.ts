import { updateVersion } from '@azimuth/objects';
import { NO_TAGS, versionIdOf } from '@azimuth/s3-protocol';

import { requireWritableObject, versionIdHeader } from '../../bucket-access';
import type { Operation } from '../../operation';

/** @see https://docs.aws.amazon.com/AmazonS3/latest/API/API_DeleteObjectTagging.html */
export const deleteObjectTagging: Operation = {
  name: 'DeleteObjectTagging',

  async handle(request, context) {
    const versionId = versionIdOf(request.query);
    const location = await requireWritableObject(request, context);
    const update = { versionId, changeOf: () => ({ versionId, tags: NO_TAGS }) };
    const updated = await updateVersion(location, update, request, context);
    return { status: 204, headers: versionIdHeader(location.bucket, updated.versionId) };
  },
};
