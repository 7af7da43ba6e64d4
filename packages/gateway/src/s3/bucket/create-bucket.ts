import { hasCode, isLimitExceeded, required } from '@azimuth/common';
import { requestTags } from '@azimuth/iam';
import { requireFreshView } from '@azimuth/objects';
import {
  requestsBucketLock,
  isBucketName,
  NO_TAGS,
  objectLockOf,
  S3Error,
} from '@azimuth/s3-protocol';
import type { ObjectTags } from '@azimuth/s3-protocol';

import { withoutIgnoredAcl } from '../acl/ignored-acl';
import type { Operation, OperationContext } from '../operation';
import type { S3Request } from '../request';
import { readDocument } from '../request-document';
import { firstConfigurations, newBucketOf, parseBucketDocument } from './new-bucket';

const DOCUMENT_BYTES_MAX = 1024 ** 2;

/** @see https://docs.aws.amazon.com/AmazonS3/latest/API/API_CreateBucket.html */
export const createBucket: Operation = {
  name: 'CreateBucket',
  documentBytesMax: DOCUMENT_BYTES_MAX,

  async handle(request, context) {
    await requireFreshView(context, request.signal);
    const name = required(request.bucket, 'bucket name');
    if (!isBucketName(name)) throw new S3Error('InvalidBucketName', { BucketName: name });
    const { canonicalId } = request.principal;
    const { headers } = withoutIgnoredAcl(request, null, context);
    const configurations = firstConfigurations(headers, canonicalId, context.accounts);
    const document = await readDocument(request, DOCUMENT_BYTES_MAX, 'optional');
    const region = context.minioCompatibility === true ? null : context.region;
    const tagging = parseBucketDocument(document, region);
    // Authorize again now that the body is parsed, because policies may test the bucket's tags.
    await requireCreation(name, tagging, request);

    const all = tagging === null ? configurations : { ...configurations, tagging };
    const bucket = newBucketOf({ name, owner: canonicalId }, all, context.random);
    const create = () => context.metadata.root('CreateBucket', bucket, { signal: request.signal });
    try {
      await context.changeLimiter.change(bucket, create, document.byteLength);
    } catch (error) {
      if (isLimitExceeded(error)) throw new S3Error('TooManyBuckets', {}, { cause: error });
      if (!hasCode(error, 'BUCKET_EXISTS')) throw error;
      await acceptExisting(name, tagging, request, context);
    }
    return { status: 200, headers: { location: `/${name}`, 'content-length': '0' } };
  },
};

async function requireCreation(
  name: string,
  tags: ObjectTags | null,
  { access }: S3Request,
): Promise<void> {
  const target = { bucket: null, bucketName: name, key: null, versionId: null };
  const conditions = requestTags(tags ?? NO_TAGS);
  await access.require('s3:CreateBucket', target, conditions);
  if (tags !== null) await access.require('s3:TagResource', target, conditions);
}

/** Handles CreateBucket for a bucket that already exists. */
async function acceptExisting(
  name: string,
  tags: ObjectTags | null,
  { headers, principal, signal }: S3Request,
  context: OperationContext,
): Promise<void> {
  const existing = await context.metadata.queryRoot('GetBucket', { name }, { signal });
  // The bucket is deleted or being deleted, so we must not report success.
  if (existing === null || existing.deletingSinceMs !== null) throw new S3Error('OperationAborted');
  if (existing.owner !== principal.canonicalId) {
    throw new S3Error('BucketAlreadyExists', { BucketName: name });
  }
  // In us-east-1, recreating your own bucket succeeds on AWS, and clients rely on it. Still fail if
  // the request asks for Object Lock or tags that would not be applied.
  const lacksLock = requestsBucketLock(headers) && objectLockOf(existing) === null;
  if (context.region !== 'us-east-1' || lacksLock || Object.keys(tags ?? NO_TAGS).length > 0) {
    throw new S3Error('BucketAlreadyOwnedByYou', { BucketName: name });
  }
}
