import { isUtf8 } from 'node:buffer';

import { isTextUpTo } from '@azimuth/records';

/** Matches a JSON string. The group captures the colon that follows a member name. */
const STRING = /"[^"\\]*(?:\\.[^"\\]*)*"(\s*:)?/g;

/**
 * Parses interoperable JSON (I-JSON, RFC 7493). Returns undefined for anything else, such as
 * invalid UTF-8, a lone surrogate or a duplicate member name.
 */
export function parseStrictJson(bytes: Buffer): unknown {
  if (!isUtf8(bytes)) return undefined;
  const text = bytes.toString();
  let members = 0;
  try {
    const document: unknown = JSON.parse(text, (name, value: unknown) => {
      if ([name, value].some(isIllFormed)) throw new SyntaxError();
      if (typeof value === 'object' && value !== null && !Array.isArray(value))
        members += Object.keys(value).length;
      return value;
    });
    const names = [...text.matchAll(STRING)].filter(([, colon]) => colon !== undefined);
    return names.length === members ? document : undefined;
  } catch {
    // Besides syntax errors, this catches the RangeError of a too deeply nested document.
    return undefined;
  }
}

function isIllFormed(value: unknown): boolean {
  return typeof value === 'string' && !isTextUpTo(value, Infinity);
}
