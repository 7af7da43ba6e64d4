import { groupBy, lookUp, mapLimited } from '@azimuth/common';
import { REPLICATION_SCANS } from '@azimuth/records';
import type { CopyBacklog, PendingCopy, RuleBacklog, BucketScan } from '@azimuth/records';

import type { CallOptions, MetadataClient } from '../metadata/metadata-client';
import { findScan } from './find-scan';

const PARALLEL_MAX = 8;

/** A summary of a bucket's versions that still await replication to other regions. */
export interface ReplicationBacklog extends CopyBacklog {
  /** Destinations that have versions pending, but for which the oldest one's age is unknown. */
  readonly undated: readonly string[];
  /** The scans that queue existing versions for replication, running or finished. */
  readonly scans: readonly BucketScan<(typeof REPLICATION_SCANS)[number]>[];
  /** The last run of `azimuth replication verify --repair` that found replicas missing. */
  readonly repair: BucketScan<'replication-repair'> | null;
}

interface ReplicatedBucket {
  readonly indexGroups: readonly string[];
  readonly bucketId: string;
  /** The configured replication rules. The result lists them even without a backlog. */
  readonly rules: readonly {
    readonly id: string;
    readonly destination: { readonly bucket: string };
  }[];
}

/**
 * Reads a bucket's replication backlog from the metadata; no replication worker needs to run.
 *
 * @throws StoreError UNAVAILABLE, TIMEOUT when any Raft group does not respond
 */
export async function readReplicationBacklog(
  metadata: Pick<MetadataClient, 'queryIndex' | 'queryRoot'>,
  { indexGroups, bucketId, rules }: ReplicatedBucket,
  options?: CallOptions,
): Promise<ReplicationBacklog> {
  const backlogs = await mapLimited(indexGroups, PARALLEL_MAX, (group) =>
    metadata.queryIndex(group, 'GetCopyBacklog', { bucketId }, options),
  );
  const scans = await Promise.all(
    REPLICATION_SCANS.map((purpose) => findScan(metadata, { bucketId, purpose }, options)),
  );
  const repair = await findScan(metadata, { bucketId, purpose: 'replication-repair' }, options);
  const configured = rules.map(({ id, destination }) => ({
    destination: destination.bucket,
    rule: id,
    pendingVersions: 0,
    pendingBytes: 0,
    failed: {},
  }));
  return {
    rules: sumByRule([...configured, ...backlogs.flatMap((backlog) => backlog.rules)]),
    oldest: oldestOf(backlogs),
    undated: backlogs.flatMap(undatedIn),
    scans: scans.filter((scan) => scan !== null),
    repair,
  };
}

/**
 * Returns the recovery point of a destination: every change acknowledged before this time has
 * arrived there. Null if unknown. `readMs` must be taken before the backlog is read. Pure.
 */
export function recoveryPointOf(
  { rules, oldest, undated, scans, repair }: ReplicationBacklog,
  destination: string,
  readMs: number,
): number | null {
  const hasFailed = rules.some(
    (rule) => rule.destination === destination && Object.keys(rule.failed).length > 0,
  );
  if (hasFailed || undated.includes(destination)) return null;
  const sinceMs = oldest.find((copy) => copy.destination === destination)?.sinceMs;
  // A `verify --repair` has found replicas missing, which can be of any age. So return null if it
  // is still running, or ended after the time that we would return.
  const repairedMs = repair === null ? -Infinity : (repair.finishedMs ?? Infinity);
  if (repairedMs >= Math.min(sinceMs ?? readMs, readMs)) return null;
  if (sinceMs === undefined) return readMs;
  // If a scan for existing versions ran since `sinceMs`, the result is unknown: such a scan dates
  // versions by when it queued them, so they may be much older than they seem.
  const isScanned = scans.some(({ finishedMs }) => (finishedMs ?? Infinity) >= sinceMs);
  return isScanned ? null : Math.min(sinceMs, readMs);
}

function undatedIn({ rules, oldest }: CopyBacklog): readonly string[] {
  return rules
    .filter(({ pendingVersions }) => pendingVersions > 0)
    .map(({ destination }) => destination)
    .filter((name) => !oldest.some(({ destination }) => destination === name));
}

function sumByRule(rules: readonly RuleBacklog[]): readonly RuleBacklog[] {
  const byRule = groupBy(rules, ({ destination, rule }) => JSON.stringify([destination, rule]));
  return [...byRule.values()].map((same) => same.reduce(addBacklogs));
}

function addBacklogs(a: RuleBacklog, b: RuleBacklog): RuleBacklog {
  const failed: Record<string, number> = { ...a.failed };
  for (const [reason, versions] of Object.entries(b.failed)) {
    failed[reason] = (lookUp(failed, reason) ?? 0) + versions;
  }
  return {
    ...a,
    pendingVersions: a.pendingVersions + b.pendingVersions,
    pendingBytes: a.pendingBytes + b.pendingBytes,
    failed,
  };
}

function oldestOf(backlogs: readonly CopyBacklog[]): readonly PendingCopy[] {
  const found = new Map<string, PendingCopy>();
  for (const copy of backlogs.flatMap(({ oldest }) => oldest)) {
    const other = found.get(copy.destination);
    if (other === undefined || copy.sinceMs < other.sinceMs) found.set(copy.destination, copy);
  }
  return [...found.values()];
}
