import type { ListPosition } from '@azimuth/records';
import {
  optionalElement,
  quotingElement,
  textElement,
  xmlDocument,
  xmlResponse,
} from '@azimuth/s3-protocol';
import type { Query } from '@azimuth/s3-protocol';

import { requireBucket } from '../../bucket-access';
import {
  decodeToken,
  encodeToken,
  parseListingParameters,
  positionAfter,
  regionHeaders,
} from '../../listing';
import type { ListingParameters } from '../../listing';
import type { Operation } from '../../operation';
import { listPage } from './list-page';
import { withRestores } from './listed-restores';
import { contentsElements, prefixElements } from './listing-elements';

/** @see https://docs.aws.amazon.com/AmazonS3/latest/API/API_ListObjectsV2.html */
export const listObjectsV2: Operation = {
  name: 'ListObjectsV2',

  async handle(request, context) {
    const { query } = request;
    const parameters = parseListingParameters(query, 'max-keys');
    const { encode } = parameters;
    const after = startOf(query, parameters);
    const withOwner = query.get('fetch-owner')?.toLowerCase() === 'true';
    const bucket = await requireBucket(request, context);

    const page = await listPage(bucket, { ...parameters, after }, request, context);
    const startAfter = query.get('start-after');
    const entries = await withRestores(page.entries, bucket, request, context);
    const document = xmlDocument('ListBucketResult', [
      textElement('Name', bucket.name),
      quotingElement('Prefix', encode(parameters.prefix)),
      optionalElement('ContinuationToken', query.get('continuation-token') ?? null),
      page.next === null ? null : textElement('NextContinuationToken', encodeToken(page.next)),
      startAfter === undefined ? null : quotingElement('StartAfter', encode(startAfter)),
      textElement('KeyCount', page.entries.length + page.commonPrefixes.length),
      textElement('MaxKeys', parameters.limit),
      parameters.delimiter === ''
        ? null
        : quotingElement('Delimiter', encode(parameters.delimiter)),
      optionalElement('EncodingType', parameters.encodingType),
      textElement('IsTruncated', page.next !== null),
      contentsElements(entries, encode, withOwner ? context.accounts : null),
      prefixElements(page.commonPrefixes, encode),
    ]);
    return xmlResponse(document, regionHeaders(context));
  },
};

/** The start of the listing. A token overrides start-after. An empty token is invalid (K-5). */
function startOf(query: Query, parameters: ListingParameters): ListPosition | null {
  const token = query.get('continuation-token');
  if (token !== undefined) return decodeToken(token);
  return positionAfter(query.get('start-after') ?? '', parameters);
}
