import type { StreamedBody } from '@azimuth/common';
import { CIPHERTEXT_HEADER } from '@azimuth/records';
import type { CiphertextFacts } from '@azimuth/records';
import type { S3Call } from '@azimuth/s3-protocol';

import { withCrc } from './digest-headers';

/** Marks a request as SSE-C, so that the destination's policies can match on it. */
export const SSE_C_HEADERS = { 'x-amz-server-side-encryption-customer-algorithm': 'AES256' };

/** The header that describes the ciphertext of a version or of a part. */
export function ciphertextHeader({
  etag,
  checksum,
  streams,
}: CiphertextFacts): Readonly<Record<string, string>> {
  const value = checksum && { algorithm: checksum.algorithm, value: checksum.value };
  return { [CIPHERTEXT_HEADER]: JSON.stringify({ etag, checksum: value, streams }) };
}

/**
 * Builds the headers and body that send SSE-C ciphertext. It adds a CRC of the ciphertext, because
 * the stored digests cover only the plaintext.
 *
 * @param facts ETag, checksum and encryption layout; null if CreateMultipartUpload has sent them
 */
export async function ciphertextRequest(
  facts: CiphertextFacts | null,
  bytes: StreamedBody,
): Promise<Required<Pick<S3Call, 'headers' | 'body'>>> {
  const { headers, body } = await withCrc(bytes);
  return { headers: { ...headers, ...SSE_C_HEADERS, ...(facts && ciphertextHeader(facts)) }, body };
}
