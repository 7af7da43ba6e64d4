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
/** An encryption scan's progress, in versions. `reason` is the last failure's error code. */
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
  /** The rule that expires most of `expiringBytes`, if one does (Boyer-Moore majority vote). */
  leadingRule: z.strictObject({ id: text, leadBytes: count }),
  /**
   * Lifecycle action counts, by effect or as `abort-upload`, `overtaken` (the version or rules
   * changed first), `failed`, or `awaits-copy` (not yet replicated, L-20). Empty in a preview.
   */
  actions: dictionaryOf(name, count, 32),
});

/** Limits on the keys that a rewind report names, in number and bytes. Others are only counted. */
export const NAMED_KEYS_MAX = 1_000;
export const NAMED_BYTES_MAX = 64 * 1024;
/** A bucket rewind's parameters, and its key counts by outcome. See `RewindStep`. */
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
  /** Why the rewind ended before the last key. */
  stopped: z.enum(['cancelled', 'window-removed']).optional(),
});

/** The result schema of each kind of bucket scan. Replication scans queue oldest versions first. */
export const SCAN_RESULTS = {
  usage,
  /** Requeues PENDING copies, after an event consumer was registered or has missed events. */
  'replication-pending': copyRequests,
  /** Requeues FAILED copies, for destinations that still have a rule. */
  'replication-retry': copyRequests,
  /** Queues the versions that match a rule but have no replication state for its destination. */
  'replication-backfill': copyRequests,
  /** Marks a `verify --repair` run, not a curator scan. It lists the unfinished destinations. */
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
  /** True when the scan was requested again while it ran, and so restarts after it ends. */
  readonly isRepeated?: boolean;
}
