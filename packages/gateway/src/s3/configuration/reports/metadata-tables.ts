import { S3Error } from '@azimuth/s3-protocol';

import { requireBucket } from '../../bucket-access';
import type { Operation } from '../../operation';

const limitation = 'there is never one';

/**
 * No bucket can have metadata tables here. So a GET reports that there is no configuration, which
 * clients understand, and a DELETE succeeds, as every DELETE of an absent configuration.
 *
 * @see https://docs.aws.amazon.com/AmazonS3/latest/API/API_GetBucketMetadataConfiguration.html
 * @see https://docs.aws.amazon.com/AmazonS3/latest/API/API_GetBucketMetadataTableConfiguration.html
 */
export const METADATA_TABLES_OPERATIONS = ['Metadata', 'MetadataTable'].flatMap(
  (kind): Operation[] => [
    {
      name: `GetBucket${kind}Configuration`,
      limitation,
      async handle(request, context) {
        const bucket = await requireBucket(request, context);
        throw new S3Error('MetadataConfigurationNotFound', { BucketName: bucket.name });
      },
    },
    {
      name: `DeleteBucket${kind}Configuration`,
      limitation,
      async handle(request, context) {
        await requireBucket(request, context);
        return { status: 204 };
      },
    },
  ],
);
