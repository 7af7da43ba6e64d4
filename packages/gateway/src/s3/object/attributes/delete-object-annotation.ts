import { preconditionFailed } from '@azimuth/s3-protocol';

import { versionIdHeader } from '../../bucket-access';
import { parseIfMatch } from '../../headers/precondition';
import type { Operation } from '../../operation';
import { ANNOTATED_VERSION, describedVersion, NO_ANNOTATIONS } from './described-version';

const CONDITION = 'x-amz-object-if-match';

/** @see https://docs.aws.amazon.com/AmazonS3/latest/API/API_DeleteObjectAnnotation.html */
export const deleteObjectAnnotation: Operation = {
  name: 'DeleteObjectAnnotation',
  limitation: NO_ANNOTATIONS,

  async handle(request, context) {
    const { bucket, head } = await describedVersion(request, context);
    const tags = parseIfMatch(request.headers.get(CONDITION));
    if (tags !== null && !tags.some(({ value }) => value === head.etag)) {
      throw preconditionFailed(CONDITION);
    }
    return { status: 204, headers: versionIdHeader(bucket, head.versionId, ANNOTATED_VERSION) };
  },
};
