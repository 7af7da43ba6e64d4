import { createHash } from 'node:crypto';

import { digestBytes } from '@azimuth/cluster-client';
import { required } from '@azimuth/common';
import type { PartRecord, StoredChecksum, UploadRecord } from '@azimuth/records';
import { invalidRequest } from '@azimuth/s3-protocol';

import { combineCrcs, isCrc } from './crc-combine';

/** Minimum size of every part except the last. */
export const PART_SIZE_BYTES_MIN = 5 * 1024 ** 2;

/** The fields of a stored part that the ETag and the checksum of the whole object need. */
export type CompletedPart = Pick<PartRecord, 'partNumber' | 'sizeBytes' | 'etag' | 'checksum'>;

/** hex(md5(binary MD5s of the parts)), followed by the number of parts (M-4). */
export function multipartEtag(parts: readonly CompletedPart[]): string {
  const hash = createHash('md5');
  for (const part of parts) hash.update(part.etag, 'hex');
  return `${hash.digest('hex')}-${parts.length}`;
}

/**
 * Computes the checksum of the whole object from the checksums of its parts (KC-2). COMPOSITE
 * hashes the digests, FULL_OBJECT combines the CRCs. Null for an upload without checksums.
 */
export async function multipartChecksum(
  upload: UploadRecord,
  parts: readonly CompletedPart[],
): Promise<StoredChecksum | null> {
  const { checksumAlgorithm: algorithm, checksumType: type } = upload;
  if (algorithm === null || type === null) return null;
  const digests = parts.map((part) => {
    if (part.checksum?.algorithm !== algorithm) throw missingChecksum(upload, part.partNumber);
    return Buffer.from(part.checksum.value, 'base64');
  });

  if (type === 'COMPOSITE') {
    const digest = await digestBytes(algorithm, Buffer.concat(digests));
    return { algorithm, type, value: `${digest.toString('base64')}-${parts.length}` };
  }
  if (!isCrc(algorithm)) throw invalidRequest(`${algorithm} cannot be a ${type} checksum.`);
  const pieces = parts.map(({ sizeBytes }, index) => ({
    crc: required(digests[index], 'digest of a part'),
    sizeBytes,
  }));
  return { algorithm, type, value: combineCrcs(algorithm, pieces).toString('base64') };
}

export function missingChecksum(upload: UploadRecord, partNumber: number): Error {
  const name = upload.checksumAlgorithm?.toLowerCase() ?? 'null';
  return invalidRequest(
    `The upload was created using a ${name} checksum. The complete request must include the ` +
      `checksum for each part. It was missing for part ${partNumber} in the request.`,
  );
}
