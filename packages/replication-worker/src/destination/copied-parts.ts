import { required } from '@azimuth/common';
import { encryptedSize } from '@azimuth/records';
import type { EncryptedStream, VersionHead, VersionPart } from '@azimuth/records';
import { elementsOf, textOf, unquoted } from '@azimuth/s3-protocol';

import type { VersionContent } from './destination';
import type { Digests } from './digest-headers';

/** A part of a copy: the bytes [from, to) of its content. */
export interface CopiedPart {
  readonly partNumber: number;
  readonly from: number;
  readonly to: number;
  /** The digests of the source object's matching part; null if it has no part with this range. */
  readonly digests: Digests | null;
  /** The source part's encryption parameters. Set only if the part is copied as ciphertext. */
  readonly stream?: EncryptedStream | undefined;
}

export type StoredPart = Pick<VersionPart, 'partNumber' | 'sizeBytes' | 'etag'>;

/** Splits a version for upload every `partBytes`. A multipart one keeps its parts and ETag. */
export function planParts(
  { sizeBytes, checksum }: Pick<VersionHead, 'sizeBytes' | 'checksum'>,
  { parts, ciphertext }: Pick<VersionContent, 'parts' | 'ciphertext'>,
  partBytes: number,
): readonly CopiedPart[] {
  if (parts === null) {
    return Array.from({ length: Math.ceil(sizeBytes / partBytes) }, (_, index) => ({
      partNumber: index + 1,
      from: index * partBytes,
      to: Math.min(sizeBytes, (index + 1) * partBytes),
      digests: null,
    }));
  }
  let to = 0;
  return parts.map((part, index) => {
    const { partNumber, etag, checksum: value } = part;
    const from = to;
    const stream = ciphertext?.streams[index];
    to += stream === undefined ? part.sizeBytes : encryptedSize([stream]);
    // A part stores only its checksum's value. The algorithm comes from the object's `checksum`.
    const known = checksum === null || value === null ? null : { ...checksum, value };
    return { partNumber, from, to, digests: { etag, checksum: known }, stream };
  });
}

/** True when the destination has these bytes from an earlier attempt. */
export function isFinished(part: CopiedPart, stored: StoredPart | undefined): boolean {
  if (stored?.sizeBytes !== (part.stream?.sizeBytes ?? part.to - part.from)) return false;
  return part.digests === null || part.digests.etag === stored.etag;
}

export function parseParts(document: string): {
  readonly parts: readonly StoredPart[];
  readonly isTruncated: boolean;
} {
  const parts = elementsOf(document, 'Part').map(({ content: part }) => ({
    partNumber: Number(textOf(part, 'PartNumber')),
    sizeBytes: Number(textOf(part, 'Size')),
    etag: unquoted(textOf(part, 'ETag')),
  }));
  return { parts, isTruncated: textOf(document, 'IsTruncated') === 'true' };
}

/** The document of CompleteMultipartUpload. `etags` are in the order of the parts. */
export function completionOf(parts: readonly CopiedPart[], etags: readonly string[]): Buffer {
  const elements = parts.map(({ partNumber, digests }, index) => {
    const etag = required(etags[index], 'ETag of a part');
    const checksum = digests?.checksum ?? null;
    const name = `Checksum${checksum?.algorithm ?? ''}`;
    const value = checksum === null ? '' : `<${name}>${checksum.value}</${name}>`;
    const number = `<PartNumber>${String(partNumber)}</PartNumber>`;
    return `<Part>${number}<ETag>"${etag}"</ETag>${value}</Part>`;
  });
  return Buffer.from(`<CompleteMultipartUpload>${elements.join('')}</CompleteMultipartUpload>`);
}
