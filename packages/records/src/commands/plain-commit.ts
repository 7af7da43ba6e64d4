import { isDictionary, lookUp } from '@azimuth/common';

import { hasOnly, isCount, isText, isTextUpTo } from '../field-checks';
import { isTracking } from '../objects/rewind-records';
import { ATTRIBUTE_CHECKS } from '../objects/version-attributes';

/**
 * The fields of the most common commit: an inline object without conditions or checksum. Such
 * commits are validated by hand, because Zod would double their cost. This fast path accepts
 * nothing that the Zod schema rejects, and leaves all other commits to that schema.
 */
const COMMIT_FIELDS = [
  'bucketId',
  'key',
  'versioning',
  'draft',
  'data',
  'precondition',
  'tracking',
];
const DATA_FIELDS = ['inline', 'blobs', 'missing', 'streams'];
const STREAM_FIELDS = ['number', 'sizeBytes', 'nonce', 'plainBytes'];
const KEY_BYTES_MAX = 1_024;
/** Limit of inline data: twice the largest `inlineBytesMax`, to allow for encryption tags. */
const INLINE_BYTES_MAX = 128 * 1024;
const HEX_ID = /^[0-9a-f]{32}$/;
const PLAIN_DRAFT: Readonly<Record<string, (value: unknown) => boolean>> = {
  key: isObjectKey,
  sizeBytes: isCount,
  etag: isText,
  checksum: (value) => value === null,
  ...ATTRIBUTE_CHECKS,
};
const PLAIN_DRAFT_CHECKS = Object.entries(PLAIN_DRAFT);

export function isPlainCommit(args: unknown): boolean {
  if (!hasOnly(args, COMMIT_FIELDS) || args['precondition'] !== null) return false;
  const { bucketId, key, versioning, draft, data, tracking } = args;
  return (
    isHexId(bucketId) &&
    isObjectKey(key) &&
    (versioning === 'unversioned' || versioning === 'enabled' || versioning === 'suspended') &&
    (tracking === undefined || isTracking(tracking)) &&
    isInline(data) &&
    isPlainDraft(draft)
  );
}

function isInline(data: unknown): boolean {
  if (!hasOnly(data, DATA_FIELDS)) return false;
  const { inline, blobs, missing, streams = [] } = data;
  const isOneStream = Array.isArray(streams) && streams.length <= 1 && streams.every(isStream);
  return isOneStream && isInlineBytes(inline) && isEmptyArray(blobs) && isEmptyArray(missing);
}

function isPlainDraft(draft: unknown): boolean {
  return (
    isDictionary(draft) &&
    PLAIN_DRAFT_CHECKS.every(([name, isValid]) => isValid(lookUp(draft, name))) &&
    Object.keys(draft).every((name) => Object.hasOwn(PLAIN_DRAFT, name))
  );
}

export function isInlineBytes(value: unknown): boolean {
  return value instanceof Uint8Array && value.length <= INLINE_BYTES_MAX;
}

export function isStream(stream: unknown): boolean {
  if (!hasOnly(stream, STREAM_FIELDS)) return false;
  const { number, sizeBytes, nonce, plainBytes = 0 } = stream;
  return isCount(number) && isCount(sizeBytes) && isCount(plainBytes) && isText(nonce);
}

export function isHexId(value: unknown): value is string {
  return typeof value === 'string' && HEX_ID.test(value);
}

export function isObjectKey(value: unknown): boolean {
  return (
    value !== '' && isTextUpTo(value, KEY_BYTES_MAX) && Buffer.byteLength(value) <= KEY_BYTES_MAX
  );
}

function isEmptyArray(value: unknown): boolean {
  return Array.isArray(value) && value.length === 0;
}
