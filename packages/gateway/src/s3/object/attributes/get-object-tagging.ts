import { taggingDocument, xmlResponse } from '@azimuth/s3-protocol';

import { versionIdHeader } from '../../bucket-access';
import type { Operation } from '../../operation';
import { describedVersion } from './described-version';

/** @see https://docs.aws.amazon.com/AmazonS3/latest/API/API_GetObjectTagging.html */
export const getObjectTagging: Operation = {
  name: 'GetObjectTagging',

  async handle(request, context) {
    const { bucket, head } = await describedVersion(request, context);
    return xmlResponse(taggingDocument(head.tags), versionIdHeader(bucket, head.versionId));
  },
};
