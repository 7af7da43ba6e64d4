import {
  optionalElement,
  quotingElement,
  textElement,
  xmlDocument,
  xmlResponse,
} from '@azimuth/s3-protocol';

import { requireBucket } from '../../bucket-access';
import { parseListingParameters, positionAfter, regionHeaders } from '../../listing';
import type { ListingParameters } from '../../listing';
import type { Operation } from '../../operation';
import { listPage } from './list-page';
import { withRestores } from './listed-restores';
import { contentsElements, prefixElements } from './listing-elements';

/** @see https://docs.aws.amazon.com/AmazonS3/latest/API/API_ListObjects.html */
export const listObjects: Operation = {
  name: 'ListObjects',

  async handle(request, context) {
    const parameters = parseListingParameters(request.query, 'max-keys');
    const { delimiter, encode } = parameters;
    const marker = request.query.get('marker') ?? '';
    const after = positionAfter(marker, parameters);
    const bucket = await requireBucket(request, context);

    const page = await listPage(bucket, { ...parameters, after }, request, context);
    // Without a delimiter, clients continue from the last key of the page (K-4).
    const nextMarker = page.next !== null && delimiter !== '' ? page.next.key : null;
    const entries = await withRestores(page.entries, bucket, request, context);
    const document = xmlDocument('ListBucketResult', [
      textElement('Name', bucket.name),
      quotingElement('Prefix', shownPrefix(parameters)),
      quotingElement('Marker', encode(marker)),
      nextMarker === null ? null : textElement('NextMarker', encode(nextMarker)),
      textElement('MaxKeys', parameters.limit),
      delimiter === '' ? null : quotingElement('Delimiter', encode(delimiter)),
      optionalElement('EncodingType', parameters.encodingType),
      textElement('IsTruncated', page.next !== null),
      contentsElements(entries, encode, context.accounts),
      prefixElements(page.commonPrefixes, encode),
    ]);
    return xmlResponse(document, regionHeaders(context));
  },
};

/**
 * Encodes the prefix for a ListObjects response. A prefix made up of line breaks and tabs is left
 * unencoded, because botocore never URL-decodes this field. Other clients decode it to itself.
 */
function shownPrefix({ prefix, encode }: ListingParameters): string {
  return /^[\t\n\r]+$/.test(prefix) ? prefix : encode(prefix);
}
