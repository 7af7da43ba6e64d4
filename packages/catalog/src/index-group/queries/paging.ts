import { StoreError } from '@azimuth/common';

export const QUERY_LIMIT_MAX = 1_000;
/** Byte limit of a result page. A count is not enough: one version's metadata can take 50 KB. */
export const PAGE_BYTES_MAX = 1024 * 1024;
/** A listing's initial read-ahead, in records. It doubles with each read; a seek resets it. */
export const READ_SIZE_MIN = 16;
export const READ_SIZE_MAX = QUERY_LIMIT_MAX + 1;

/** Validates and returns a page size. @throws StoreError INVALID_ARGUMENT */
export function boundedLimit(limit: number): number {
  if (limit < 0 || limit > QUERY_LIMIT_MAX) throw new StoreError('INVALID_ARGUMENT', { limit });
  return limit;
}

/**
 * Returns the common prefix that represents a key in a list (K-2): the key up to and including the
 * first delimiter after `prefix`. Null when the key is listed itself. All values are UTF-8. An
 * empty delimiter means no delimiter (K-7).
 */
export function commonPrefixOf(key: Buffer, prefix: Buffer, delimiter: Buffer): Buffer | null {
  if (delimiter.length === 0) return null;
  const position = key.indexOf(delimiter, prefix.length);
  return position < 0 ? null : key.subarray(0, position + delimiter.length);
}

export function startsWith(key: Buffer, prefix: Buffer): boolean {
  return (
    key.length >= prefix.length && key.compare(prefix, 0, prefix.length, 0, prefix.length) === 0
  );
}
