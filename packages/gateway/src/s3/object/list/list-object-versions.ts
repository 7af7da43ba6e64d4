import { hasCode } from '@azimuth/common';
import type { VersionPosition } from '@azimuth/records';
import {
  invalidArgument,
  optionalElement,
  parseVersionId,
  quotingElement,
  textElement,
  xmlDocument,
  xmlResponse,
} from '@azimuth/s3-protocol';
import type { Query } from '@azimuth/s3-protocol';

import { requireBucket } from '../../bucket-access';
import { parseListingParameters, positionAfter, regionHeaders } from '../../listing';
import type { ListingParameters } from '../../listing';
import type { Operation } from '../../operation';
import { describeReplica, isReplicaListing } from '../replica/received-replica';
import { listVersionPage } from './list-page';
import { withRestores } from './listed-restores';
import { prefixElements, versionElements } from './listing-elements';

const VERSION_MARKER = 'version-id-marker';

/** @see https://docs.aws.amazon.com/AmazonS3/latest/API/API_ListObjectVersions.html */
export const listObjectVersions: Operation = {
  name: 'ListObjectVersions',
  takesReplicas: true,

  async handle(request, context) {
    const parameters = parseListingParameters(request.query, 'max-keys');
    const { delimiter, encode } = parameters;
    const markers = parseMarkers(request.query);
    const after = positionOf(markers, parameters);
    const bucket = await requireBucket(request, context);

    const withHeads = isReplicaListing(request, bucket);
    const query = { ...parameters, after, withHeads };
    const page = await listVersionPage(bucket, query, request, context).catch((error: unknown) => {
      // The version marker is well-formed but was not issued here, so it has no sort position.
      if (!hasCode(error, 'INVALID_ARGUMENT') || markers.versionId === '') throw error;
      throw invalidArgument('Invalid version id specified', VERSION_MARKER, markers.versionId);
    });
    const { next } = page;
    const entries = await withRestores(page.entries, bucket, request, context);
    const document = xmlDocument('ListVersionsResult', [
      textElement('Name', bucket.name),
      quotingElement('Prefix', encode(parameters.prefix)),
      quotingElement('KeyMarker', encode(markers.key)),
      quotingElement('VersionIdMarker', markers.versionId),
      next === null ? null : textElement('NextKeyMarker', encode(next.key)),
      optionalElement('NextVersionIdMarker', next?.versionId ?? null),
      textElement('MaxKeys', parameters.limit),
      delimiter === '' ? null : quotingElement('Delimiter', encode(delimiter)),
      optionalElement('EncodingType', parameters.encodingType),
      textElement('IsTruncated', next !== null),
      versionElements(entries, encode, context.accounts, ({ head }) =>
        head === undefined ? null : describeReplica(head, bucket, context.region),
      ),
      prefixElements(page.commonPrefixes, encode),
    ]);
    return xmlResponse(document, regionHeaders(context));
  },
};

/** The key and version id markers of a version listing. Both are empty on the first page. */
type Markers = ReturnType<typeof parseMarkers>;

function parseMarkers(query: Query) {
  const key = query.get('key-marker') ?? '';
  const versionId = query.get(VERSION_MARKER) ?? '';
  if (!query.has(VERSION_MARKER) || (key === '' && versionId === '')) return { key, versionId };
  if (key === '') {
    const message = 'A version-id marker cannot be specified without a key marker.';
    throw invalidArgument(message, VERSION_MARKER, versionId);
  }
  if (versionId === '') {
    throw invalidArgument('A version-id marker cannot be empty.', VERSION_MARKER, versionId);
  }
  return { key, versionId: parseVersionId(versionId, VERSION_MARKER) };
}

/** Converts markers to a listing position. The marked version need not still exist (V-15). */
function positionOf(markers: Markers, parameters: ListingParameters): VersionPosition | null {
  const position = positionAfter(markers.key, parameters);
  if (position === null) return null;
  const versionId = position.isPrefix || markers.versionId === '' ? null : markers.versionId;
  return { ...position, versionId };
}
