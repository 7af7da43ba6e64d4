import {
  parseXml,
  requireRoot,
  requireSetting,
  S3Error,
  textElement,
  xmlDocument,
  xmlResponse,
} from '@azimuth/s3-protocol';

import { requireBucket } from '../../bucket-access';
import type { Operation } from '../../operation';
import { CONFIGURATION_BYTES_MAX, readConfiguration } from '../configuration-operation';

/** @see https://docs.aws.amazon.com/AmazonS3/latest/API/API_GetBucketAbac.html */
const getBucketAbac: Operation = {
  name: 'GetBucketAbac',
  limitation: 'always `Disabled`',

  async handle(request, context) {
    await requireBucket(request, context);
    return xmlResponse(xmlDocument('AbacStatus', [textElement('Status', 'Disabled')]));
  },
};

/** @see https://docs.aws.amazon.com/AmazonS3/latest/API/API_PutBucketAbac.html */
const putBucketAbac: Operation = {
  name: 'PutBucketAbac',
  documentBytesMax: CONFIGURATION_BYTES_MAX,
  limitation: 'only `Disabled`',

  async handle(request, context) {
    await requireBucket(request, context);
    const document = await readConfiguration(request);
    const root = requireRoot(parseXml(document), 'AbacStatus');
    const status = requireSetting(root, 'Status', ['Enabled', 'Disabled']);
    if (status === 'Disabled') return { status: 200 };
    const message = 'This server does not decide access by the tags of buckets.';
    throw new S3Error('NotImplemented', { Operation: 'PutBucketAbac' }, { message });
  },
};

export const ABAC_OPERATIONS: readonly Operation[] = [getBucketAbac, putBucketAbac];
