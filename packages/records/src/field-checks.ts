/** Checks for common command fields. Hand-written, as schemas took half of the validation time. */
import { isDictionary } from '@azimuth/common';
import type { Dictionary } from '@azimuth/common';

const TEXT_LENGTH_MAX = 8_192;
const NAME_LENGTH_MAX = 256;
/** Most characters in a string map's names and values: twice what request headers can carry. */
const DICTIONARY_LENGTH_MAX = 16_384;
/** A loose bound that keeps metadata records small. S3's limit of ten tags is not enforced here. */
const TAGS_MAX = 50;
const TAG_NAME_LENGTH_MAX = 256;
const TAG_VALUE_LENGTH_MAX = 512;
/** Length limit of a stored ACL; enough for 100 grants with all their names. */
const ACL_LENGTH_MAX = 32_768;
const LONE_SURROGATE = /\p{Surrogate}/u;

/** True for a string within `lengthMax` without lone surrogates, which UTF-8 cannot encode. */
export function isTextUpTo(value: unknown, lengthMax: number): value is string {
  return typeof value === 'string' && value.length <= lengthMax && !LONE_SURROGATE.test(value);
}

export function isText(value: unknown): value is string {
  return isTextUpTo(value, TEXT_LENGTH_MAX);
}

export function isName(value: unknown): value is string {
  return value !== '' && isTextUpTo(value, NAME_LENGTH_MAX);
}

export function isCount(value: unknown): value is number {
  return Number.isSafeInteger(value) && (value as number) >= 0;
}

/** True for an object that has no other fields than these. The caller checks their values. */
export function hasOnly(value: unknown, names: readonly string[]): value is Dictionary<unknown> {
  return isDictionary(value) && Object.keys(value).every((name) => names.includes(name));
}

export function isStringRecord(value: unknown): value is Dictionary {
  if (!isDictionary(value)) return false;
  let length = 0;
  for (const [name, content] of Object.entries(value)) {
    if (!isText(name) || !isText(content)) return false;
    length += name.length + content.length;
  }
  return length <= DICTIONARY_LENGTH_MAX;
}

/** True if `value` is a map of object tags within the limits on their number and length. */
export function isTagRecord(value: unknown): boolean {
  if (!isDictionary(value)) return false;
  const tags = Object.entries(value);
  return (
    tags.length <= TAGS_MAX &&
    tags.every(
      ([name, content]) =>
        isTextUpTo(name, TAG_NAME_LENGTH_MAX) && isTextUpTo(content, TAG_VALUE_LENGTH_MAX),
    )
  );
}

/** True for the text of an access control list, and for null. */
export function isStoredAcl(value: unknown): boolean {
  return value === null || isTextUpTo(value, ACL_LENGTH_MAX);
}
