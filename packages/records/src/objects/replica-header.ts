import { deflateRawSync, inflateRawSync } from 'node:zlib';

import { isDictionary, lookUp } from '@azimuth/common';

import { hasOnly, isCount, isName } from '../field-checks';
import { fieldsExcept } from '../fields-except';
import type { EncryptedStream } from './encryption-records';
import { attributesOf, CHECKSUM_ALGORITHMS } from './object-records';
import type { StoredChecksum, VersionHead, WholeBody } from './object-records';
import { ATTRIBUTE_CHECKS } from './version-attributes';
import type { ReplicaOrigin, VersionAttributes } from './version-attributes';

/**
 * The request header that marks an upload or DELETE as replication, and carries the source
 * version's attributes. Its `x-amz-` prefix forces the request signature to cover it.
 */
export const REPLICA_HEADER = 'x-amz-azimuth-replica';
/**
 * The response header that identifies an Azimuth gateway. Any other store would ignore
 * `REPLICA_HEADER`, and so silently drop a replica's version id, version order and Object Lock.
 */
export const TAKES_REPLICAS_HEADER = 'x-azimuth-takes-replicas';
/** Carries the key (base64) that encrypts an MD5 into the ETag, so a replica's ETag matches. */
export const ETAG_KEY_HEADER = 'x-amz-azimuth-etag-key';
/**
 * SSE-C objects are replicated as ciphertext. This header carries, as JSON, the object's
 * wrapped data key and the id of the source bucket, which decryption also needs.
 */
export const WRAPPED_KEY_HEADER = 'x-amz-azimuth-sse-c-key';
/** The header with the {@link CiphertextFacts} of an SSE-C version or part, as JSON. */
export const CIPHERTEXT_HEADER = 'x-amz-azimuth-sse-c-content';

/** The metadata of an SSE-C body that a destination cannot compute without the key. */
export interface CiphertextFacts {
  readonly etag: string;
  readonly checksum: Pick<StoredChecksum, 'algorithm' | 'value'> | null;
  readonly streams: readonly EncryptedStream[];
}

/** The `owner` of a replica that belongs to the owner of the destination bucket. */
export const BUCKET_OWNER = 'bucket-owner';
const DECODED_BYTES_MAX = 64 * 1024;
/** Version attributes that are local to a region, and so are not replicated. */
const LOCAL_FIELDS: ReadonlySet<string> = new Set([
  'replication',
  'restore',
  'encryption',
  'isByLifecycle',
  'imported',
]);
const SENT_FIELDS = [...Object.keys(fieldsExcept(ATTRIBUTE_CHECKS, LOCAL_FIELDS)), 'whole'];

export type ReplicaAttributes = VersionAttributes & { readonly replica: ReplicaOrigin };

/** A version's metadata as sent to another region, plus the sender's replication progress. */
export type SentHead = VersionHead & Pick<ReplicaOrigin, 'completeMs' | 'revokedMs' | 'isRepair'>;

/**
 * Encodes the {@link REPLICA_HEADER} with which `region` replicates a version. A version that is
 * itself a replica keeps its origin. If a single-part version is sent as a multipart upload
 * (`isInParts`), the header also carries its original size, ETag and checksum.
 */
export function encodeReplicaHeader(sent: SentHead, region: string, isInParts = false): string {
  const { completeMs, revokedMs, isRepair, ...head } = sent;
  const { versionId, sequence, lastModifiedMs } = head;
  const replica = head.replica ?? {
    region,
    versionId,
    sequence,
    lastModifiedMs,
    completeMs,
    revokedMs,
    isRepair,
  };
  const attributes = { ...fieldsExcept(attributesOf(head), LOCAL_FIELDS), replica };
  const { sizeBytes, computedEtag: etag = head.etag, checksum, partsCount } = head;
  const whole = isInParts && partsCount === 0 ? { sizeBytes, etag, checksum } : undefined;
  return deflateRawSync(JSON.stringify({ ...attributes, whole })).toString('base64url');
}

/** Decodes `REPLICA_HEADER`. Any tenant can send it, so a bad or unknown field gives null. */
export function decodeReplicaHeader(text: string): ReplicaAttributes | null {
  const fields = parseFields(text);
  if (!hasOnly(fields, SENT_FIELDS) || fields['replica'] === undefined) return null;
  const checks = Object.entries(ATTRIBUTE_CHECKS);
  if (!checks.every(([name, check]) => check(lookUp(fields, name)))) return null;
  return attributesOf(fields as unknown as VersionAttributes) as ReplicaAttributes;
}

/** Parses the source object's size, ETag and checksum from a replication header, or gives null. */
export function decodeWholeBody(text: string): WholeBody | null {
  const fields = parseFields(text);
  const whole = isDictionary(fields) ? fields['whole'] : null;
  if (!hasOnly(whole, ['sizeBytes', 'etag', 'checksum'])) return null;
  const { sizeBytes, etag, checksum = null } = whole;
  const isValid =
    isCount(sizeBytes) && isName(etag) && /^[0-9a-f]{32}$/.test(etag) && isChecksum(checksum);
  return isValid ? ({ sizeBytes, etag, checksum } as WholeBody) : null;
}

function isChecksum(checksum: unknown): boolean {
  if (!hasOnly(checksum, ['algorithm', 'type', 'value'])) return checksum === null;
  const { algorithm, type, value } = checksum;
  return (
    CHECKSUM_ALGORITHMS.some((each) => each === algorithm) &&
    type === 'FULL_OBJECT' &&
    isName(value) &&
    /^[A-Za-z0-9+/]+={0,2}$/.test(value)
  );
}

function parseFields(text: string): unknown {
  try {
    const bytes = inflateRawSync(Buffer.from(text, 'base64url'), {
      maxOutputLength: DECODED_BYTES_MAX,
    });
    return JSON.parse(bytes.toString('utf8'));
  } catch {
    return null;
  }
}
