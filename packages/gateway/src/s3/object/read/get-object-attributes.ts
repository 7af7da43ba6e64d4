import { requireVersion } from '@azimuth/objects';
import type { FoundVersion } from '@azimuth/objects';
import type { StoredChecksum, VersionPart } from '@azimuth/records';
import {
  element,
  httpDate,
  invalidArgument,
  invalidRequest,
  listItems,
  textElement,
  versionIdOf,
  xmlDocument,
  xmlResponse,
} from '@azimuth/s3-protocol';
import type { Headers, XmlFragment } from '@azimuth/s3-protocol';

import { requireObject, versionIdHeader } from '../../bucket-access';
import { checksumElement, checksumElements } from '../../checksums/checksum-headers';
import { refuseEncryptionChoice, requireCustomerKey } from '../../headers/encryption-headers';
import { PAGE_LENGTH_MAX } from '../../listing';
import type { Operation } from '../../operation';

const ATTRIBUTES = ['ETag', 'Checksum', 'ObjectParts', 'StorageClass', 'ObjectSize'] as const;
type Attribute = (typeof ATTRIBUTES)[number];

const ATTRIBUTES_HEADER = 'x-amz-object-attributes';
const INT32_MAX = 2_147_483_647;

/** @see https://docs.aws.amazon.com/AmazonS3/latest/API/API_GetObjectAttributes.html */
export const getObjectAttributes: Operation = {
  name: 'GetObjectAttributes',

  async handle(request, context) {
    const { headers, query } = request;
    const versionId = versionIdOf(query);
    const wanted = parseAttributes(headers);
    const paging: PartsPaging = {
      limit: Math.min(parseCount(headers, 'x-amz-max-parts', PAGE_LENGTH_MAX), PAGE_LENGTH_MAX),
      after: parseCount(headers, 'x-amz-part-number-marker', 0),
    };
    const location = await requireObject(request, context);

    const withBody = wanted.has('ObjectParts');
    const version = await requireVersion(location, { versionId, withBody }, request, context);
    refuseEncryptionChoice(headers);
    const { head } = version;
    await requireCustomerKey(location, head, request, context);
    const checksum = checksumElements(withoutPartsCount(head.checksum));
    const document = xmlDocument('GetObjectAttributesResponse', [
      wanted.has('ETag') ? textElement('ETag', head.etag) : null,
      wanted.has('Checksum') && checksum.length > 0 ? element('Checksum', checksum) : null,
      wanted.has('ObjectParts') ? partsElement(version, paging) : null,
      wanted.has('StorageClass') ? textElement('StorageClass', head.storageClass) : null,
      wanted.has('ObjectSize') ? textElement('ObjectSize', head.sizeBytes) : null,
    ]);
    return xmlResponse(document, {
      'last-modified': httpDate(head.lastModifiedMs),
      ...versionIdHeader(location.bucket, head.versionId),
    });
  },
};

/** Strips a composite checksum's `-N` suffix: GetObjectAttributes reports the count separately. */
function withoutPartsCount(checksum: StoredChecksum | null): StoredChecksum | null {
  return checksum === null ? null : { ...checksum, value: checksum.value.replace(/-\d+$/, '') };
}

function parseAttributes(headers: Headers): ReadonlySet<Attribute> {
  const names = listItems(headers.get(ATTRIBUTES_HEADER));
  if (names.length === 0) {
    throw invalidRequest(
      'The x-amz-object-attributes header specifying the attributes to be retrieved is either ' +
        'missing or empty',
    );
  }
  return new Set(
    names.map((name) => {
      const known = ATTRIBUTES.find((attribute) => attribute === name);
      if (known !== undefined) return known;
      throw invalidArgument('Invalid attribute name specified.', ATTRIBUTES_HEADER, name);
    }),
  );
}

function parseCount(headers: Headers, name: string, whenAbsent: number): number {
  const text = headers.get(name);
  if (text === undefined || text === '') return whenAbsent;
  const count = /^[0-9]{1,10}$/.test(text) ? Number(text) : Number.NaN;
  if (count <= INT32_MAX) return count;
  throw invalidArgument(`Provided ${name} not an integer or within integer range`, name, text);
}

interface PartsPaging {
  readonly limit: number;
  /** The page starts after this part number. */
  readonly after: number;
}

/** Renders a multipart object's parts, or null. Lists them only if they have checksums (KC-8). */
function partsElement({ head, body }: FoundVersion, paging: PartsPaging): XmlFragment | null {
  if (head.partsCount === 0) return null;
  const count = textElement('PartsCount', head.partsCount);
  const parts = body?.parts ?? [];
  const { checksum } = head;
  if (checksum === null || parts.some((part) => part.checksum === null)) {
    return element('ObjectParts', [count]);
  }
  const following = parts.filter((part) => part.partNumber > paging.after);
  const page = following.slice(0, paging.limit);
  return element('ObjectParts', [
    count,
    textElement('PartNumberMarker', paging.after),
    textElement('NextPartNumberMarker', page.at(-1)?.partNumber ?? paging.after),
    textElement('MaxParts', paging.limit),
    textElement('IsTruncated', following.length > page.length),
    ...page.map((part) => partElement(part, checksumElement(checksum.algorithm))),
  ]);
}

function partElement(part: VersionPart, checksumName: string): XmlFragment {
  return element('Part', [
    textElement('PartNumber', part.partNumber),
    textElement('Size', part.sizeBytes),
    part.checksum === null ? null : textElement(checksumName, part.checksum),
  ]);
}
