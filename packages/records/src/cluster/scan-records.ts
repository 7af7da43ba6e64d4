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
/** The versions that a scan has queued for replication. */
const copyRequests = z.strictObject({ versions: count, bytes: count });
/** Progress, in object versions, of an encryption or rewrap scan. `reason` is the last error. */
const encryption = z.strictObject({
  seen: count,
  changed: count,
  failed: count,
  reason: name.optional(),
});
const lifecycle = z.strictObject({
  /** Digest of the bucket's lifecycle rules when the scan began. */
  rules: text,
  versions: count,
  bytes: count,
  /** Total size of the scanned versions that are due to expire under the lifecycle rules. */
  expiringBytes: count,
  /** Boyer-Moore vote for the rule that expires most bytes: the candidate and its counter. */
  leadingRule: z.strictObject({ id: text, leadBytes: count }),
  /**
   * Lifecycle action counts, by kind (such as `delete`) or by why they were not done: `failed`,
   * `overtaken` (version or rules changed), `awaits-copy` (unreplicated, L-20). Empty in a dry run.
   */
  actions: dictionaryOf(name, count, 32),
});

/** The maximum number of keys listed in the report of a bucket's point-in-time rollback. */
export const NAMED_KEYS_MAX = 1_000;
export const NAMED_BYTES_MAX = 64 * 1024;
/** The parameters of a bucket's point-in-time rollback, and its key counts by outcome. */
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
  /** Why the bucket's point-in-time restore ended before the last key. */
  stopped: z.enum(['cancelled', 'window-removed']).optional(),
});

/** The result schema of each kind of bucket scan. */
export const SCAN_RESULTS = {
  usage,
  /** Requeues PENDING versions, when replication has just been set up or has missed changes. */
  'replication-pending': copyRequests,
  /** Requeues versions whose replication FAILED, if a rule still names their destination. */
  'replication-retry': copyRequests,
  /** Queues existing versions that match a replication rule but were never queued for it. */
  'replication-backfill': copyRequests,
  /** Scans nothing. It only records the replication destinations whose repair is unfinished. */
  'replication-repair': z.array(name).max(1_000),
  /** A dry run of new lifecycle rules: counts what they would expire, and deletes nothing. */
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

/** Returns the initial progress record for reverting the keys under `prefix` to time `toMs`. */
export function newRewind(toMs: number, prefix: string): RewindProgress {
  const counts = { keep: 0, restore: 0, remove: 0, gone: 0, written: 0, restoredBytes: 0 };
  return { toMs, prefix, ...counts, named: [] };
}

/** The stored progress of a background scan of a bucket's versions. Deleted with the bucket. */
export interface BucketScan<Purpose extends ScanPurpose = ScanPurpose> {
  readonly bucketId: string;
  readonly bucket: string;
  readonly purpose: Purpose;
  readonly startedMs: number;
  /** Null while the scan runs. */
  readonly finishedMs: number | null;
  /** The root Raft log index at which this record was last written. */
  readonly revision: number;
  /** The scan has finished every key up to this one; null at the start. */
  readonly afterKey: string | null;
  /** The result so far; null at the start. */
  readonly result: ScanResult<Purpose> | null;
  /** True when the scan was requested again while it ran, and so restarts after it ends. */
  readonly isRepeated?: boolean;
}
