/** Records of server-side encryption. See docs/decisions/0023-encryption.md. */

export const ENCRYPTION_MODES = ['SSE-S3', 'SSE-KMS', 'DSSE-KMS', 'SSE-C'] as const;
export type EncryptionMode = (typeof ENCRYPTION_MODES)[number];

export interface VersionEncryption {
  readonly mode: EncryptionMode;
  /** The data key in base64. Wrapped by `bucketKey` if set, otherwise by the KMS or SSE-C key. */
  readonly wrappedKey: string;
  /** If a bucket key encrypts the data key: its index in the bucket's list of keys. */
  readonly bucketKey?: number;
  /** ARN of the KMS key of SSE-KMS and DSSE-KMS. */
  readonly keyArn?: string;
  /** The client's encryption context. */
  readonly context?: Readonly<Record<string, string>>;
  /**
   * Set for an SSE-C replica, which keeps its source's ciphertext. The source bucket's id
   * was an input of the encryption, so decryption needs it. It grants no access to that bucket.
   */
  readonly sourceBucketId?: string;
}

/** A section of an object's body that one request encrypted. A body is a sequence of them. */
export interface EncryptedStream {
  /** The multipart part number, or else this stream's index from 0. Ascends within a body. */
  readonly number: number;
  /** Length of this encrypted section before encryption. */
  readonly sizeBytes: number;
  /** 8 random bytes (hex) that start each AES-GCM nonce, so a re-uploaded part gets new nonces. */
  readonly nonce: string;
  /** Set for a compressed stream: the number of bytes of the object that it holds. */
  readonly plainBytes?: number;
}

/** Most {@link EncryptedStream}s per request: a POST form upload writes two, all others one. */
export const REQUEST_STREAMS_MAX = 2;

export const CHUNK_TAG_BYTES = 16;
/**
 * Plaintext bytes per encrypted chunk. With its authentication tag, a chunk fills one block of the
 * erasure code, so a small range read needs only one disk (docs/decisions/0034).
 */
export const CHUNK_PLAIN_BYTES = 256 * 1024 - CHUNK_TAG_BYTES;

/** The ciphertext size of a body's separately encrypted sections, with authentication tags. */
export function encryptedSize(streams: readonly Pick<EncryptedStream, 'sizeBytes'>[]): number {
  return streams.reduce(
    (sum, { sizeBytes }) =>
      sum + sizeBytes + Math.ceil(sizeBytes / CHUNK_PLAIN_BYTES) * CHUNK_TAG_BYTES,
    0,
  );
}

/** Concatenates the lists of encrypted sections (`streams`) of `bodies`; `{}` if there are none. */
export function joinedStreams(
  bodies: readonly { readonly streams?: readonly EncryptedStream[] }[],
): { readonly streams?: readonly EncryptedStream[] } {
  const streams = bodies.flatMap((body) => body.streams ?? []);
  return streams.length === 0 ? {} : { streams };
}

export function usesKms(mode: EncryptionMode | undefined): boolean {
  return mode === 'SSE-KMS' || mode === 'DSSE-KMS';
}
