import { ATTRIBUTE_CHECKS, isText } from '@azimuth/proto';

/**
 * A fast check, without Zod, for the most common commit: an inline object without conditions and
 * checksum. The general check takes as long as applying the commit. Everything that this check
 * accepts, the general check accepts too. All other commits, for example with an unknown field, go
 * to the general check.
 */
const COMMIT_FIELDS = 6;
const DATA_FIELDS = 3;
const KEY_BYTES_MAX = 1_024;
const LOST_SURROGATE = /\p{Surrogate}/u;
const HEX_ID = /^[0-9a-f]{32}$/;
const PLAIN_DRAFT: Readonly<Record<string, (value: unknown) => boolean>> = {
  key: isObjectKey,
  sizeBytes: isCount,
  etag: isText,
  checksum: (value) => value === null,
  ...ATTRIBUTE_CHECKS,
};
const PLAIN_DRAFT_CHECKS = Object.entries(PLAIN_DRAFT);

type Fields = Readonly<Record<string, unknown>>;

export function isPlainCommit(args: unknown): boolean {
  if (!isObjectOf(args, COMMIT_FIELDS) || args['precondition'] !== null) return false;
  const { bucketId, key, versioning, draft, data } = args;
  return (
    isHexId(bucketId) &&
    isObjectKey(key) &&
    (versioning === 'unversioned' || versioning === 'enabled' || versioning === 'suspended') &&
    isInline(data) &&
    isPlainDraft(draft)
  );
}

function isInline(data: unknown): boolean {
  if (!isObject(data)) return false;
  const { inline, blobs, missing, streams } = data;
  const isEncrypted = Array.isArray(streams) && streams.length === 1 && isStream(streams[0]);
  if (!isObjectOf(data, DATA_FIELDS + Number(isEncrypted))) return false;
  return inline instanceof Uint8Array && isEmptyArray(blobs) && isEmptyArray(missing);
}

function isPlainDraft(draft: unknown): boolean {
  return (
    isObject(draft) &&
    PLAIN_DRAFT_CHECKS.every(([name, isValid]) => isValid(draft[name])) &&
    Object.keys(draft).every((name) => Object.hasOwn(PLAIN_DRAFT, name))
  );
}

export function isStream(stream: unknown): boolean {
  if (!isObject(stream)) return false;
  const { number, sizeBytes, nonce, plainBytes = 0 } = stream;
  return isCount(number) && isCount(sizeBytes) && isCount(plainBytes) && isText(nonce);
}

export function isHexId(value: unknown): value is string {
  return typeof value === 'string' && HEX_ID.test(value);
}

export function isCount(value: unknown): value is number {
  return Number.isSafeInteger(value) && (value as number) >= 0;
}

export function isObjectKey(value: unknown): boolean {
  if (typeof value !== 'string' || value.length === 0) return false;
  return Buffer.byteLength(value) <= KEY_BYTES_MAX && !LOST_SURROGATE.test(value);
}

function isEmptyArray(value: unknown): boolean {
  return Array.isArray(value) && value.length === 0;
}

/**
 * True for an object with exactly this many fields. If the caller then finds as many known fields,
 * there are no unknown ones.
 */
function isObjectOf(value: unknown, fieldCount: number): value is Fields {
  return isObject(value) && Object.keys(value).length === fieldCount;
}

function isObject(value: unknown): value is Fields {
  return typeof value === 'object' && value !== null;
}
