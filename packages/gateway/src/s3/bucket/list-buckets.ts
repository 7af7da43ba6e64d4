import { required } from '@azimuth/common';
import {
  element,
  invalidArgument,
  isoDate,
  quotingElement,
  textElement,
  xmlDocument,
  xmlResponse,
} from '@azimuth/messages';
import type { Query } from '@azimuth/messages';
import type { BucketRecord, RootQueries } from '@azimuth/records';

import { decodeToken, encodeToken } from '../listing';
import type { Operation, OperationContext } from '../operation';
import { accountElement } from '../owner-element';
import type { S3Request } from '../request';

const BUCKETS_MAX = 10_000;
/** Number of records in one query to the root group. */
const PAGE_LENGTH = 1000;

type BucketPage = RootQueries['ListBuckets']['result'];

/** @see https://docs.aws.amazon.com/AmazonS3/latest/API/API_ListBuckets.html */
export const listBuckets: Operation = {
  name: 'ListBuckets',

  async handle(request, context) {
    const { query, principal } = request;
    const limit = parseBucketsMax(query);
    const token = query.get('continuation-token') ?? '';
    const after = token === '' ? null : decodeToken(token).key;
    const prefix = query.get('prefix') ?? '';
    const region = query.get('bucket-region') ?? '';

    const page: BucketPage =
      region === '' || region === context.region
        ? await ownBuckets({ after, prefix, limit }, request, context)
        : { buckets: [], isTruncated: false };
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

/** The buckets of the caller's account. Reads as many pages of all buckets as needed. */
async function ownBuckets(
  start: { readonly after: string | null; readonly prefix: string; readonly limit: number },
  request: S3Request,
  context: OperationContext,
): Promise<BucketPage> {
  const { prefix, limit } = start;
  const own: BucketRecord[] = [];
  let after = start.after;
  // Read one more than the limit, to know whether more buckets follow.
  while (own.length <= limit) {
    const args = { after, prefix, limit: PAGE_LENGTH };
    const page = await context.metadata.queryRoot('ListBuckets', args, { signal: request.signal });
    for (const bucket of page.buckets) {
      if (bucket.owner === request.principal.canonicalId) own.push(bucket);
      after = bucket.name;
    }
    if (!page.isTruncated) break;
  }
  return { buckets: own.slice(0, limit), isTruncated: own.length > limit };
}

function tokenAfter(page: BucketPage): string {
  const last = required(page.buckets.at(-1), 'last bucket of a truncated page');
  return encodeToken({ key: last.name, isPrefix: false });
}
