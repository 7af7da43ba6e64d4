import { createCipheriv, hash } from 'node:crypto';

/**
 * The name of an object body: `SEED-SIZE`, from which its bytes are generated, so the model stores
 * no bodies. A copy appends `-SERIAL`, a number that tells it apart from the original.
 */
export type Content = string;

/** A marker that recurs in each body. Finding it on a disk proves that plaintext was stored. */
export const PLAINTEXT_MARK = Buffer.from('~Pl41n7ex7~M4rk~');
const MARK_OFFSET_BYTES = 16;
const MARK_PERIOD_BYTES = 1_024;

export function isContent(text: string): boolean {
  return /^\d+-\d{1,8}(-\d+)?$/.test(text);
}

export function sizeOf(content: Content): number {
  return Number(content.split('-')[1]);
}

/** Returns the content id for a copy: it generates the same bytes, but identifies a new write. */
export function copyOf(content: Content, serial: number): Content {
  return [...content.split('-', 2), serial].join('-');
}

/** Generates a deterministic pseudorandom body, so that misplaced blocks never compare equal. */
export function bytesOf(content: Content): Buffer {
  const key = hash('md5', content.slice(0, content.indexOf('-')), 'buffer');
  const bytes = createCipheriv('aes-128-ctr', key, key).update(Buffer.alloc(sizeOf(content)));
  for (let at = MARK_OFFSET_BYTES; at < bytes.length; at += MARK_PERIOD_BYTES)
    PLAINTEXT_MARK.copy(bytes, at);
  return bytes;
}
