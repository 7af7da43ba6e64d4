import { createHash } from 'node:crypto';

/** Names the inline bytes of a body in a compare-and-set. */
export function inlineDigest(inline: Uint8Array): string {
  return createHash('sha256').update(inline).digest('hex');
}
