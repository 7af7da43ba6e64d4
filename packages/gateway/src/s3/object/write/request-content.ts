import { contentOf } from '@azimuth/objects';
import type { ContentSource } from '@azimuth/objects';
import { CIPHERTEXT_HEADER, encryptedSize } from '@azimuth/records';
import { S3Error } from '@azimuth/s3-protocol';

import { verifyDigests } from '../../checksums/checksum-headers';
import type { ExpectedDigests } from '../../checksums/checksum-headers';
import type { S3Request } from '../../request';
import { requireLength } from '../../request-document';

/** Size limit of a single PUT and of a single part. */
export const UPLOAD_SIZE_BYTES_MAX = 5 * 1024 ** 3;
/** The same with the tags of its chunks. */
const CIPHERTEXT_BYTES_MAX = encryptedSize([{ sizeBytes: UPLOAD_SIZE_BYTES_MAX }]);

/**
 * The length of the body that follows.
 *
 * @throws S3Error MissingContentLength; EntityTooLarge (M-14); NotImplemented, as in AWS, for the
 *   chunked transfer coding of HTTP, which does not tell the length. The chunks of S3 itself are
 *   accepted, because they come with the length (G-5).
 */
export function requireUploadSize(request: Pick<S3Request, 'body' | 'headers'>): number {
  requireLength(request);
  const { sizeBytes } = request.body;
  if (sizeBytes === null) throw new S3Error('NotImplemented', { Header: 'Transfer-Encoding' });
  const isCiphertext = request.headers.has(CIPHERTEXT_HEADER);
  if (sizeBytes > (isCiphertext ? CIPHERTEXT_BYTES_MAX : UPLOAD_SIZE_BYTES_MAX)) {
    throw new S3Error('EntityTooLarge', {
      ProposedSize: sizeBytes,
      MaxSizeAllowed: UPLOAD_SIZE_BYTES_MAX,
    });
  }
  return sizeBytes;
}

/** The body of the request, which must have the digests that the client sent. */
export function contentOfRequest(
  { body }: S3Request,
  sizeBytes: number,
  expected: ExpectedDigests,
): ContentSource {
  return {
    check: (digests) => verifyDigests(expected, digests, body.trailers()),
    ...contentOf(body.source, sizeBytes),
  };
}
