import { createHash } from 'node:crypto';

/** Returns the SHA-256 that identifies an inline body in a compare-and-set. */
export function inlineDigest(inline: Uint8Array): string {
  return createHash('sha256').update(inline).digest('hex');
}
