import { required } from '@azimuth/common';
import { IMPLIED, NO_BUCKET } from '@azimuth/iam';
import { bucketTarget } from '@azimuth/objects';
import type { BucketRecord, RootQueries } from '@azimuth/records';
import {
  element,
  invalidArgument,
  isoDate,
  quotingElement,
  S3Error,
  textElement,
  xmlDocument,
  xmlResponse,
} from '@azimuth/s3-protocol';
import type { Query } from '@azimuth/s3-protocol';

import { decodeToken, encodeToken } from '../listing';
import type { Operation, OperationContext } from '../operation';
import { accountElement } from '../owner-element';
import type { S3Request } from '../request';

const ACTION = 's3:ListAllMyBuckets';
const BUCKETS_MAX = 10_000;
const PAGE_LENGTH = 1000;

type BucketPage = RootQueries['ListBuckets']['result'];

/** @see https://docs.aws.amazon.com/AmazonS3/latest/API/API_ListBuckets.html */
export const listBuckets: Operation = {
  name: 'ListBuckets',

  async handle(request, context) {
    const { query, principal, access } = request;
    const seesAll = await access.isAllowed(ACTION, NO_BUCKET);
    if (!seesAll) await access.require(ACTION, NO_BUCKET, IMPLIED);
    const limit = parseBucketsMax(query);
    const token = query.get('continuation-token') ?? '';
    const after = token === '' ? null : decodeToken(token).key;
    const prefix = query.get('prefix') ?? '';
    const region = query.get('bucket-region') ?? '';

    const page: BucketPage =
      region === '' || region === context.region
        ? await ownBuckets({ after, prefix, limit, seesAll }, request, context)
        : { buckets: [], isTruncated: false };
    // As in MinIO, a listing filtered by permission is denied if no bucket is visible.
    if (!seesAll && page.buckets.length === 0) throw new S3Error('AccessDenied');
    const document = xmlDocument('ListAllMyBucketsResult', [
      accountElement('Owner', principal.canonicalId, context.accounts),
      element(
        'Buckets',
        page.buckets.map((bucket) =>
          element('Bucket', [
            textElement('Name', bucket.name),
            textElement('CreationDate', isoDate(bucket.createdMs)),
            textElement('BucketRegion', context.region),
          ]),
        ),
      ),
      page.isTruncated ? textElement('ContinuationToken', tokenAfter(page)) : null,
      query.has('prefix') ? quotingElement('Prefix', query.get('prefix') ?? '') : null,
    ]);
    return xmlResponse(document);
  },
};

function parseBucketsMax(query: Query): number {
  const text = query.get('max-buckets');
  if (text === undefined) return BUCKETS_MAX;
  const count = /^[0-9]+$/.test(text) ? Number(text) : 0;
  if (count < 1 || count > BUCKETS_MAX) {
    throw invalidArgument(
      `Argument max-buckets must be an integer between 1 and ${BUCKETS_MAX}`,
      'max-buckets',
      text,
    );
  }
  return count;
}

/** Returns one page of the caller's buckets, by filtering the cluster's bucket list. */
async function ownBuckets(
  start: {
    readonly after: string | null;
    readonly prefix: string;
    readonly limit: number;
    readonly seesAll: boolean;
  },
  request: S3Request,
  context: OperationContext,
): Promise<BucketPage> {
  const { prefix, limit, seesAll } = start;
  const own: BucketRecord[] = [];
  let after = start.after;
  while (own.length <= limit) {
    const args = { after, prefix, limit: PAGE_LENGTH };
    const page = await context.metadata.queryRoot('ListBuckets', args, { signal: request.signal });
    for (const bucket of page.buckets) {
      const isOwn = bucket.owner === request.principal.canonicalId;
      if (isOwn && (seesAll || (await mayUse(bucket, request)))) own.push(bucket);
      after = bucket.name;
    }
    if (!page.isTruncated) break;
  }
  return { buckets: own.slice(0, limit), isTruncated: own.length > limit };
}

/** As in MinIO, `s3:ListBucket` or `s3:GetBucketLocation` makes a bucket show in ListBuckets. */
async function mayUse(bucket: BucketRecord, { access }: S3Request): Promise<boolean> {
  const target = bucketTarget({ bucket });
  return (
    (await access.isAllowed('s3:ListBucket', target, {
      's3:prefix': [''],
      's3:delimiter': ['/'],
    })) || access.isAllowed('s3:GetBucketLocation', target)
  );
}

function tokenAfter(page: BucketPage): string {
  const last = required(page.buckets.at(-1), 'last bucket of a truncated page');
  return encodeToken({ key: last.name, isPrefix: false });
}
