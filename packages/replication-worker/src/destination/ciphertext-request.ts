import type { StreamedBody } from '@azimuth/common';
import { CIPHERTEXT_HEADER } from '@azimuth/records';
import type { CiphertextFacts } from '@azimuth/records';
import type { S3Call } from '@azimuth/s3-protocol';

import { withCrc } from './digest-headers';

/** Policies of the destination tell the kind of encryption by this header. */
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
 * The headers and the body that send a ciphertext. The stored digests are those of the plain bytes,
 * so it gets a checksum of its own.
 *
 * @param facts null for a slice of a ciphertext that its upload has described.
 */
export async function ciphertextRequest(
  facts: CiphertextFacts | null,
  bytes: StreamedBody,
): Promise<Required<Pick<S3Call, 'headers' | 'body'>>> {
  const { headers, body } = await withCrc(bytes);
  return { headers: { ...headers, ...SSE_C_HEADERS, ...(facts && ciphertextHeader(facts)) }, body };
}
