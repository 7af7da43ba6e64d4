import type { StoredChecksum } from '@azimuth/records';
import {
  childrenOf,
  childText,
  invalidArgument,
  malformedXml,
  parseXml,
  requireRoot,
  S3Error,
} from '@azimuth/s3-protocol';
import type { XmlElement } from '@azimuth/s3-protocol';

import {
  CHECKSUM_ALGORITHMS,
  checksumElement,
  isChecksumText,
} from '../checksums/checksum-headers';
import { parseEntityTags } from '../headers/precondition';
import { PART_NUMBER_MAX } from './part-number';

/** Size limit of a completion document: enough for 10,000 parts with the longest checksum. */
export const COMPLETION_BYTES_MAX = 3 * 1024 ** 2;

/** A part as listed in a CompleteMultipartUpload request. */
export interface NamedPart {
  readonly partNumber: number;
  /** The part's ETag, without quotes. */
  readonly etag: string;
  readonly checksum: NamedChecksum | null;
}

/** A part checksum from a completion request, validated as base64 of the right length. */
type NamedChecksum = Pick<StoredChecksum, 'algorithm' | 'value'>;

const PART_CHILDREN = ['PartNumber', 'ETag', ...CHECKSUM_ALGORITHMS.map(checksumElement)];

/**
 * Reads `<CompleteMultipartUpload>`: at least one part, in strictly ascending order (M-3).
 *
 * @throws S3Error MalformedXML, InvalidArgument, InvalidPartOrder.
 */
export function parseCompletion(document: Uint8Array): readonly NamedPart[] {
  const root = requireRoot(parseXml(document), 'CompleteMultipartUpload');
  const parts = childrenOf(root, ['Part']).map(parsePart);
  if (parts.length === 0 || parts.length > PART_NUMBER_MAX) throw malformedXml();
  let previous = 0;
  for (const { partNumber } of parts) {
    if (partNumber <= previous) throw new S3Error('InvalidPartOrder');
    previous = partNumber;
  }
  return parts;
}

function parsePart(part: XmlElement): NamedPart {
  childrenOf(part, PART_CHILDREN);
  const etag = childText(part, 'ETag')?.trim();
  if (etag === undefined) throw malformedXml();
  return {
    partNumber: parseNumber(childText(part, 'PartNumber')),
    etag: parseEntityTags(etag)?.[0]?.value ?? '',
    checksum: parseChecksum(part),
  };
}

/** Parses a part's checksum. Ignores empty elements, because some SDKs write every field. */
function parseChecksum(part: XmlElement): NamedChecksum | null {
  const named: NamedChecksum[] = [];
  for (const algorithm of CHECKSUM_ALGORITHMS) {
    const value = childText(part, checksumElement(algorithm))?.trim() ?? '';
    if (value !== '') named.push({ algorithm, value });
  }
  const [checksum] = named;
  if (checksum === undefined) return null;
  if (named.length > 1 || !isChecksumText(checksum.algorithm, checksum.value)) {
    throw invalidArgument(
      'Invalid Base64 or multiple checksums present in request',
      'Checksum',
      checksum.value,
    );
  }
  return checksum;
}

function parseNumber(text: string | null): number {
  const trimmed = text?.trim() ?? '';
  if (!/^-?[0-9]{1,9}$/.test(trimmed)) throw malformedXml();
  const partNumber = Number(trimmed);
  if (partNumber < 1) {
    throw invalidArgument('PartNumber must be >= 1', 'PartNumber', trimmed);
  }
  return partNumber;
}
