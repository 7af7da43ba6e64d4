import * as z from 'zod';

export const KEY_SERVER_TIMEOUT_MS = 3_000;

/**
 * A key server. Its keys never leave it. The methods throw StoreError KMS_KEY_NOT_FOUND,
 * KMS_KEY_DISABLED, KMS_KEY_PENDING_DELETION or DECRYPTION_FAILED when the server refuses. Any
 * other error means that it is not available.
 */
export interface KeyDriver {
  /** Returns 32 random bytes, and the same bytes wrapped by the named key. */
  generate(keyName: string): Promise<{ readonly plaintext: Buffer; readonly wrapped: Buffer }>;
  unwrap(keyName: string, wrapped: Buffer): Promise<Buffer>;
}

/** A 32-byte data key in a key server's response, in base64. */
export const dataKeySchema = z
  .base64()
  .length(44)
  .transform((text) => Buffer.from(text, 'base64'));
