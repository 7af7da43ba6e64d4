import { dictionaryOf } from '@azimuth/common';
import * as z from 'zod';

import { count, name, text } from '../field-schemas';
import type { Infer } from '../field-schemas';

const usage = z.strictObject({
  /** Current versions, without delete markers. */
  objects: count,
  objectBytes: count,
  /** Noncurrent versions, without delete markers. */
  olderVersions: count,
  olderBytes: count,
  deleteMarkers: count,
});
/** The versions for which a scan has asked for copies. */
const copyRequests = z.strictObject({ versions: count, bytes: count });
/** In versions. `reason` is the error code of the last failure. */
const encryption = z.strictObject({
  seen: count,
  changed: count,
  failed: count,
  reason: name.optional(),
});
const lifecycle = z.strictObject({
  /** Digest of the rules with which the scan began. */
  rules: text,
  versions: count,
  bytes: count,
  /** The size of the versions that were due to be deleted or hidden. */
  expiringBytes: count,
  /** A rule that expires some of these bytes. A rule that expires most of them is always named. */
  leadingRule: z.strictObject({ id: text, leadBytes: count }),
  /**
   * By outcome: a kind of effect, `abort-upload`, `overtaken`, `failed`, or `awaits-copy` (L-20).
   * Empty in a preview.
   */
  actions: dictionaryOf(name, count, 32),
});

/** A report names at most so many keys, with so many bytes together. It counts all. */
export const NAMED_KEYS_MAX = 1_000;
export const NAMED_BYTES_MAX = 64 * 1024;
/** The order of a rewind, and its keys by outcome. See `RewindStep`. */
const rewind = z.strictObject({
  toMs: count,
  prefix: text,
  keep: count,
  restore: count,
  remove: count,
  gone: count,
  written: count,
  restoredBytes: count,
  named: z
    .array(z.strictObject({ key: text, action: z.enum(['gone', 'written']) }))
    .max(NAMED_KEYS_MAX),
  /** Why it ended before the last key. */
  stopped: z.enum(['cancelled', 'window-removed']).optional(),
});

/**
 * What all versions of a bucket can be scanned for, with the schema of the result. Scans for
 * replication ask for the oldest version of a key first.
 */
export const SCAN_RESULTS = {
  usage,
  /** Copies that are PENDING: after a consumer of events was registered, or has missed events. */
  'replication-pending': copyRequests,
  /** Copies that are FAILED, for destinations that still have a rule. */
  'replication-retry': copyRequests,
  /** Versions that match a rule and have no state for its destination. */
  'replication-backfill': copyRequests,
  /** `verify --repair` runs it, and not the curator. It lists the destinations that are open. */
  'replication-repair': z.array(name).max(1_000),
  /** Only counts what new rules will expire. */
  'lifecycle-preview': lifecycle,
  lifecycle,
  encrypt: encryption,
  rewrap: encryption,
  rewind,
};
export const SCAN_PURPOSES = Object.keys(SCAN_RESULTS) as ScanPurpose[];
export const SCANS_PER_QUERY_MAX = 500;
export const REPLICATION_SCANS = [
  'replication-pending',
  'replication-retry',
  'replication-backfill',
] as const;

export type ScanPurpose = keyof typeof SCAN_RESULTS;
export type ScanResult<Purpose extends ScanPurpose> = Infer<(typeof SCAN_RESULTS)[Purpose]>;
export type BucketUsage = ScanResult<'usage'>;
export type CopyRequests = ScanResult<'replication-retry'>;
export type EncryptionProgress = ScanResult<'encrypt'>;
export type RewindProgress = ScanResult<'rewind'>;
export type LifecycleProgress = ScanResult<'lifecycle'>;

/** The progress of a rewind before its first key. */
export function newRewind(toMs: number, prefix: string): RewindProgress {
  const counts = { keep: 0, restore: 0, remove: 0, gone: 0, written: 0, restoredBytes: 0 };
  return { toMs, prefix, ...counts, named: [] };
}

/** The progress of a scan, in the root group. It is removed with its bucket. */
export interface BucketScan<Purpose extends ScanPurpose = ScanPurpose> {
  readonly bucketId: string;
  /** Name of the bucket. */
  readonly bucket: string;
  readonly purpose: Purpose;
  readonly startedMs: number;
  /** Null while the scan runs. */
  readonly finishedMs: number | null;
  /** Root log index of the last change. */
  readonly revision: number;
  /** The scan has finished every key up to this one; null at the start. */
  readonly afterKey: string | null;
  /** The result so far; null at the start. */
  readonly result: ScanResult<Purpose> | null;
  /** True when the scan begins again after its end, because it was asked for while it ran. */
  readonly isRepeated?: boolean;
}
