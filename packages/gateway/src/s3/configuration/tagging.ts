import { requestTags, tagKeys } from '@azimuth/iam';
import { bucketTarget, updateConfiguration } from '@azimuth/objects';
import type { BucketRecord } from '@azimuth/records';
import {
  BUCKET_TAG_LIMIT,
  bucketConfiguration,
  checkTagCount,
  childrenOf,
  controlDocument,
  decodePercent,
  element,
  invalidRequest,
  malformedXml,
  NO_TAGS,
  parseTaggingDocument,
  parseTagSet,
  parseXml,
  requireRoot,
  S3Error,
  tagElements,
  taggingDocument,
  xmlResponse,
} from '@azimuth/s3-protocol';
import type { ObjectTags } from '@azimuth/s3-protocol';

import { requireBucket } from '../bucket-access';
import type { Operation, OperationContext } from '../operation';
import type { S3Request } from '../request';
import {
  CONFIGURATION_BYTES_MAX,
  configurationOperations,
  readConfiguration,
} from './configuration-operation';

/** @see https://docs.aws.amazon.com/AmazonS3/latest/API/API_PutBucketTagging.html */
const bucketTagging = configurationOperations({
  name: 'BucketTagging',
  configuration: 'tagging',
  hasDelete: true,
  absent: 'NoSuchTagSet',
  render: taggingDocument,
  integrity: 'required',
  // AWS returns 204, but MinIO's JavaScript client (8.0.7) treats 204 as a failure.
  statusFor: ({ headers }) =>
    headers.get('user-agent')?.startsWith('MinIO ') === true ? 200 : 204,

  parse(document) {
    const tags = parseTaggingDocument(document, BUCKET_TAG_LIMIT);
    // An empty tag set removes the configuration.
    return Object.keys(tags).length === 0 ? null : tags;
  },

  // AWS documents request tag conditions only for TagResource. Apply them here too, so that
  // PutBucketTagging cannot bypass them.
  authorize: (tags, bucket, { access }) =>
    access.require('s3:PutBucketTagging', bucketTarget({ bucket }), requestTags(tags ?? {})),
});

/** @see https://docs.aws.amazon.com/AmazonS3/latest/API/API_control_ListTagsForResource.html */
const listTagsForResource: Operation = {
  name: 'ListTagsForResource',
  limitation: 'of buckets',

  async handle(request, context) {
    const bucket = await requireTaggedBucket(request, context);
    const tags = tagElements(bucketConfiguration(bucket, 'tagging') ?? NO_TAGS);
    return xmlResponse(controlDocument('ListTagsForResourceResult', [element('Tags', tags)]));
  },
};

/**
 * Adds tags to a bucket. The values of existing tags are replaced.
 *
 * @see https://docs.aws.amazon.com/AmazonS3/latest/API/API_control_TagResource.html
 */
const tagResource: Operation = {
  name: 'TagResource',
  documentBytesMax: CONFIGURATION_BYTES_MAX,
  limitation: 'of buckets',

  async handle(request, context) {
    const bucket = await requireTaggedBucket(request, context);
    const root = requireRoot(parseXml(await readConfiguration(request)), 'TagResourceRequest');
    const [set, another] = childrenOf(root, ['Tags']);
    if (set === undefined || another !== undefined) throw malformedXml();
    const added = parseTagSet(set, BUCKET_TAG_LIMIT);
    await request.access.require('s3:TagResource', bucketTarget({ bucket }), requestTags(added));
    if (Object.keys(added).length === 0) return { status: 204 };
    const add = (tags: ObjectTags | null): ObjectTags => {
      const all = { ...tags, ...added };
      checkTagCount(Object.keys(all).length, BUCKET_TAG_LIMIT);
      return all;
    };
    await updateConfiguration(bucket, 'tagging', add, context);
    return { status: 204 };
  },
};

const KEYS_PARAMETER = 'tagKeys';

/** @see https://docs.aws.amazon.com/AmazonS3/latest/API/API_control_UntagResource.html */
const untagResource: Operation = {
  name: 'UntagResource',
  limitation: 'of buckets',

  async handle(request, context) {
    const keys = new Set(
      request.rawQuery
        .filter(({ name }) => name === KEYS_PARAMETER)
        .map(({ value }) => decodePercent(value)),
    );
    if (keys.size === 0) throw invalidRequest(`The parameter ${KEYS_PARAMETER} is missing.`);
    const bucket = await requireTaggedBucket(request, context);
    const target = bucketTarget({ bucket });
    await request.access.require('s3:UntagResource', target, tagKeys([...keys]));
    const remove = (tags: ObjectTags | null): ObjectTags | null => {
      const left = Object.entries(tags ?? {}).filter(([key]) => !keys.has(key));
      return left.length === 0 ? null : Object.fromEntries(left);
    };
    await updateConfiguration(bucket, 'tagging', remove, context);
    return { status: 204 };
  },
};

/**
 * The bucket whose tags a request of S3 Control is about. The request must name the account of the
 * bucket's owner or of the caller.
 *
 * @throws S3Error NoSuchBucket, AccessDenied.
 */
async function requireTaggedBucket(
  request: S3Request,
  context: OperationContext,
): Promise<BucketRecord> {
  const bucket = await requireBucket(request, context);
  const accountId = request.headers.get('x-amz-account-id');
  const owner = context.accounts.byCanonicalId(bucket.owner)?.accountId;
  if (accountId !== owner && accountId !== request.principal.accountId) {
    throw new S3Error('AccessDenied');
  }
  return bucket;
}

export const TAGGING_OPERATIONS: readonly Operation[] = [
  ...bucketTagging,
  listTagsForResource,
  tagResource,
  untagResource,
];
