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
/** Size limit for an SSE-C replica, which arrives encrypted and so includes authentication tags. */
const CIPHERTEXT_BYTES_MAX = encryptedSize([{ sizeBytes: UPLOAD_SIZE_BYTES_MAX }]);

/**
 * Returns the declared size of an upload's body.
 *
 * @throws S3Error MissingContentLength; EntityTooLarge (M-14); NotImplemented, as in AWS, for HTTP
 *   chunked transfer coding. `aws-chunked` is accepted, because it declares a length (G-5).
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

/** Wraps the request body as object content that is verified against the client's digests. */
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
