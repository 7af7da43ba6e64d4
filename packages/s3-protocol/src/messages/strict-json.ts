import { isUtf8 } from 'node:buffer';

import { isTextUpTo } from '@azimuth/records';

/** A string of valid JSON. With the colon after it, it is the name of a member. */
const STRING = /"[^"\\]*(?:\\.[^"\\]*)*"(\s*:)?/g;

/**
 * Parses JSON that every reader and every encoding keeps as it is (I-JSON, RFC 7493). Returns
 * undefined for anything else: bytes that are not UTF-8, a lone surrogate, and a name that occurs
 * twice in an object.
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
    // Also a RangeError, for a document that is nested too deeply.
    return undefined;
  }
}

function isIllFormed(value: unknown): boolean {
  return typeof value === 'string' && !isTextUpTo(value, Infinity);
}
