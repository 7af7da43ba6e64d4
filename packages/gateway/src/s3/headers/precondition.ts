import { required } from '@azimuth/common';
import type { VersionHead, WritePrecondition } from '@azimuth/records';
import { parseHttpDate, wholeSeconds } from '@azimuth/s3-protocol';
import type { Headers } from '@azimuth/s3-protocol';

/** A read's parsed `If-*` headers. ETags are unquoted, and `*` matches any existing object. */
export type ReadConditions = Readonly<ReturnType<typeof parseReadConditions>>;

export interface EntityTag {
  readonly value: string;
  readonly isWeak: boolean;
}

export type ReadOutcome =
  | { readonly kind: 'proceed' }
  /** A GET or HEAD responds with 304. `condition` is the header that decided. */
  | { readonly kind: 'not-modified'; readonly condition: ConditionName }
  | { readonly kind: 'failed'; readonly condition: ConditionName };

export type ConditionName =
  'If-Match' | 'If-None-Match' | 'If-Modified-Since' | 'If-Unmodified-Since';

/** Parses the `If-*` headers. For a copy source, `prefix` is `x-amz-copy-source-`. */
export function parseReadConditions(headers: Headers, prefix = '') {
  return {
    // An empty If-Match on a copy source fails the request. GET and HEAD (no `prefix`) ignore an
    // empty one, because the tensorstore client sends it.
    ifMatch: (prefix === '' ? parseEntityTags : parseIfMatch)(headers.get(`${prefix}if-match`)),
    ifNoneMatch: parseEntityTags(headers.get(`${prefix}if-none-match`)),
    ifModifiedSinceMs: parseHttpDate(headers.get(`${prefix}if-modified-since`)),
    ifUnmodifiedSinceMs: parseHttpDate(headers.get(`${prefix}if-unmodified-since`)),
  };
}

/**
 * Evaluates conditional read headers (C-1) in the order of RFC 9110, section 13.2.2: If-Match
 * overrides If-Unmodified-Since, and If-None-Match overrides If-Modified-Since. Times are compared
 * in whole seconds (C-3).
 */
export function evaluateReadConditions(
  conditions: ReadConditions,
  version: Pick<VersionHead, 'etag' | 'lastModifiedMs'>,
  nowMs: number,
): ReadOutcome {
  const lastModifiedMs = wholeSeconds(version.lastModifiedMs);
  const { ifMatch, ifNoneMatch, ifModifiedSinceMs, ifUnmodifiedSinceMs } = conditions;
  if (ifMatch !== null) {
    if (!ifMatch.some((tag) => matches(tag, version.etag, 'strong'))) {
      return { kind: 'failed', condition: 'If-Match' };
    }
  } else if (ifUnmodifiedSinceMs !== null && lastModifiedMs > wholeSeconds(ifUnmodifiedSinceMs)) {
    return { kind: 'failed', condition: 'If-Unmodified-Since' };
  }
  if (ifNoneMatch !== null) {
    if (ifNoneMatch.some((tag) => matches(tag, version.etag, 'weak'))) {
      return { kind: 'not-modified', condition: 'If-None-Match' };
    }
  } else if (
    ifModifiedSinceMs !== null &&
    ifModifiedSinceMs <= nowMs &&
    lastModifiedMs <= wholeSeconds(ifModifiedSinceMs)
  ) {
    return { kind: 'not-modified', condition: 'If-Modified-Since' };
  }
  return { kind: 'proceed' };
}

function matches(tag: EntityTag, etag: string, comparison: 'strong' | 'weak'): boolean {
  if (tag.isWeak && comparison === 'strong') return false;
  return tag.value === '*' || tag.value === etag;
}

/** Splits the header at commas outside quotes. Tags without quotes are accepted too (C-3). */
export function parseEntityTags(header: string | undefined): readonly EntityTag[] | null {
  if (header === undefined || header.trim() === '') return null;
  const tags: EntityTag[] = [];
  for (const match of header.matchAll(/(W\/)?(?:"([^"]*)"|([^\s,"]+))/g)) {
    tags.push({ value: match[2] ?? match[3] ?? '', isWeak: match[1] !== undefined });
  }
  return tags;
}

/**
 * Parses a write's If-Match. An empty one matches nothing (C-12): the client has lost the ETag, and
 * does not intend an unconditional overwrite.
 */
export function parseIfMatch(header: string | undefined): readonly EntityTag[] | null {
  return header === undefined ? null : (parseEntityTags(header) ?? []);
}

/** Parses a write's If-Match into its strong ETags. Weak ones can never match. */
export function parseStrongIfMatch(header: string | undefined): readonly string[] | null {
  return parseIfMatch(header)?.flatMap(({ value, isWeak }) => (isWeak ? [] : [value])) ?? null;
}

/** Parses a write's conditions, which the state machine evaluates at commit (C-5, C-6, C-8). */
export function parseWritePrecondition(headers: Headers): WritePrecondition | null {
  const ifMatch = parseStrongIfMatch(headers.get('if-match'));
  const ifNoneMatch = parseEntityTags(headers.get('if-none-match'));
  if (ifMatch === null && ifNoneMatch === null) return null;
  return { ifMatch, ifNoneMatch: ifNoneMatch?.map((tag) => tag.value) ?? null };
}

/** If-Range (RFC 9110, section 13.1.5): true when the Range header applies. */
export function isRangeFresh(
  header: string | undefined,
  version: Pick<VersionHead, 'etag' | 'lastModifiedMs'>,
): boolean {
  if (header === undefined) return true;
  const dateMs = parseHttpDate(header);
  if (dateMs !== null) return wholeSeconds(version.lastModifiedMs) === wholeSeconds(dateMs);
  const tags = parseEntityTags(header);
  if (tags === null || tags.length !== 1) return false;
  return matches(required(tags[0], 'entity tag'), version.etag, 'strong');
}
