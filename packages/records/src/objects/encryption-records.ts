/** Records of server-side encryption. See docs/decisions/0023-encryption.md. */

export const ENCRYPTION_MODES = ['SSE-S3', 'SSE-KMS', 'DSSE-KMS', 'SSE-C'] as const;
export type EncryptionMode = (typeof ENCRYPTION_MODES)[number];

export interface VersionEncryption {
  readonly mode: EncryptionMode;
  /** The data key in base64, wrapped by the bucket key, else by the KMS key or the client's key. */
  readonly wrappedKey: string;
  /** The index of the wrapping bucket key in the bucket's key list. */
  readonly bucketKey?: number;
  /** ARN of the KMS key of SSE-KMS and DSSE-KMS. */
  readonly keyArn?: string;
  /** The client's encryption context. */
  readonly context?: Readonly<Record<string, string>>;
  /**
   * Set for a replica with SSE-C, which keeps the ciphertext of its source: the id of the
   * bucket to which the wrapped key and the chunks are bound. It gives no access to that bucket.
   */
  readonly sourceBucketId?: string;
}

/** A section of an object's body that one request encrypted. A body is a sequence of them. */
export interface EncryptedStream {
  /** The stream's multipart part number, or else its index from 0. Ascending within a body. */
  readonly number: number;
  /** Length of the stream's plaintext. */
  readonly sizeBytes: number;
  /** 8 random bytes in hex. A part that is uploaded again has the same key, but other nonces. */
  readonly nonce: string;
  /** Set for a compressed stream: the number of bytes of the object that it holds. */
  readonly plainBytes?: number;
}

/** Most encrypted streams per request: a POST form upload writes two, all others one. */
export const REQUEST_STREAMS_MAX = 2;

export const CHUNK_TAG_BYTES = 16;
/**
 * A stream consists of chunks of this many bytes, each followed by its tag. With its tag, a chunk
 * fills one block of the erasure code, so a small range needs one disk (docs/decisions/0034).
 */
export const CHUNK_PLAIN_BYTES = 256 * 1024 - CHUNK_TAG_BYTES;

/** The number of bytes that these streams take on the disks, before the erasure code. */
export function encryptedSize(streams: readonly Pick<EncryptedStream, 'sizeBytes'>[]): number {
  return streams.reduce(
    (sum, { sizeBytes }) =>
      sum + sizeBytes + Math.ceil(sizeBytes / CHUNK_PLAIN_BYTES) * CHUNK_TAG_BYTES,
    0,
  );
}

/** Concatenates the encrypted streams of several bodies, to spread into the joined body. */
export function joinedStreams(
  bodies: readonly { readonly streams?: readonly EncryptedStream[] }[],
): { readonly streams?: readonly EncryptedStream[] } {
  const streams = bodies.flatMap((body) => body.streams ?? []);
  return streams.length === 0 ? {} : { streams };
}

export function usesKms(mode: EncryptionMode | undefined): boolean {
  return mode === 'SSE-KMS' || mode === 'DSSE-KMS';
}
