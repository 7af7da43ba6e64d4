import { textDocument, xmlResponse } from '@azimuth/s3-protocol';

import { requireBucket } from '../bucket-access';
import type { Operation } from '../operation';

/** us-east-1 has no location constraint, for historical reasons. */
const REGION_WITHOUT_CONSTRAINT = 'us-east-1';

/** @see https://docs.aws.amazon.com/AmazonS3/latest/API/API_GetBucketLocation.html */
export const getBucketLocation: Operation = {
  name: 'GetBucketLocation',

  async handle(request, context) {
    await requireBucket(request, context);
    const location = context.region === REGION_WITHOUT_CONSTRAINT ? '' : context.region;
    return xmlResponse(textDocument('LocationConstraint', location));
  },
};
