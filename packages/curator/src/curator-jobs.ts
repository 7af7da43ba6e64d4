import { abandonedConsumersJob, lockEndOfKey, requireRecentView } from '@azimuth/cluster-client';
import { sumOf } from '@azimuth/common';
import { isListenerConsumer, OUTBOX_KIND_NAMES } from '@azimuth/records';
import type { IndexQueries } from '@azimuth/records';
import {
  BucketSchedule,
  isPaused,
  runningScans,
  scanPartitions,
  selectBuckets,
} from '@azimuth/runtime';
import type { Job, Partition } from '@azimuth/runtime';
import { replicationOf, windowMsOf } from '@azimuth/s3-protocol';

import { runBackups } from './backups/run-backups';
import { watchBackups } from './backups/watch-backups';
import { USAGE_SCAN } from './buckets/bucket-usage';
import { ENCRYPTION_JOBS } from './buckets/encryption-scans';
import { finishBucketDeletions } from './buckets/finish-bucket-deletion';
import { measureReplication } from './buckets/measure-replication';
import { meterBuckets } from './buckets/meter-buckets';
import { removeEventLogs } from './buckets/remove-event-logs';
import { COPY_SCAN } from './buckets/request-copies';
import { indexGroups } from './curator-context';
import type { CuratorContext } from './curator-context';
import { collectGarbage } from './garbage/collect-garbage';
import { findOrphans, OrphanCandidates, revisitOrphans } from './garbage/collect-orphans';
import { StraySearch } from './garbage/collect-strays';
import { GarbageAges } from './garbage/garbage-ages';
import { PartialDeletions } from './garbage/partial-deletions';
import { LifecyclePasses } from './lifecycle/lifecycle-passes';
import { OldBodies } from './lifecycle/move-old-bodies';
import { settleRestores } from './lifecycle/settle-restores';
import { Conversion } from './moves/convert-groups';
import { settleDeferredFences } from './moves/deferred-fences';
import { emptyGroups } from './moves/empty-groups';
import { confirmDrainedDisks } from './moves/leaving-disks';
import { reportUsage } from './moves/report-usage';
import { restripeOutbox } from './moves/restripe-outbox';
import { retireGroups, SealedGroups } from './moves/retire-groups';
import { BACKFILL_CONCURRENCY, Backfills } from './moves/run-backfills';
import { reconcileGroups } from './repair/reconcile-groups';
import { readRepairs, repairOutbox } from './repair/repair-outbox';
import { reportFindings } from './repair/report-findings';
import { ProgressReporter } from './repair/report-progress';
import { verifyGroups } from './repair/verify-groups';
import { expireWindows } from './rewind/expire-windows';
import { rewindBucket } from './rewind/rewind-bucket';
import { RetrySchedule } from './schedules/retry-schedule';

const RETRY_DELAY_MS = 5_000;
const FINDING_AGAIN_MS = 10 * 60_000;
const PERIODIC_CHECKS_MS = 30_000;
const SCAN_CONCURRENCY = 4;
const SCAN_TRANQUILITY = 5;
const BACKFILL_BUDGET = { slots: BACKFILL_CONCURRENCY, tranquility: 0 };
const REWIND_BUDGET = { slots: 8, tranquility: 0 };
/** The on-demand bucket scans that only touch metadata, keyed by the request's `purpose` field. */
export const REQUESTED_SCANS = {
  usage: USAGE_SCAN,
  'replication-pending': COPY_SCAN,
  'replication-retry': COPY_SCAN,
  'replication-backfill': COPY_SCAN,
};

/** Jobs whose work may be divided among all curators. Only the leader runs the other jobs. */
export const SHARED_JOBS: readonly string[] = [
  'repair',
  'backfill',
  'convert',
  'restripe',
  'empty',
  'garbage',
  'bodies',
  'lifecycle',
];

type Work<Result> = (context: CuratorContext) => Promise<Result> | Result;

/** Creates background jobs, such as repair. Jobs with one name share metrics and pause as one. */
export function curatorJobs(shared: Omit<CuratorContext, 'signal'>): readonly Job[] {
  const { clock, share, view } = shared;
  const job = (name: string, intervalMs: number, run: Work<void>): Job => ({
    name,
    intervalMs,
    run: (signal) => run(contextOf(shared, signal)),
  });
  const scans = (name: string, intervalMs: number, list: Work<readonly Partition[]>): Job => ({
    name,
    intervalMs,
    slots: SCAN_CONCURRENCY,
    tranquility: SCAN_TRANQUILITY,
    partitions: (signal) => list(contextOf(shared, signal)),
  });
  const repairs = new RetrySchedule(clock, RETRY_DELAY_MS);
  const restripes = new RetrySchedule(clock, RETRY_DELAY_MS);
  const departures = new RetrySchedule(clock, RETRY_DELAY_MS);
  const findings = new RetrySchedule(clock, FINDING_AGAIN_MS);
  const periodicChecks = new RetrySchedule(clock, PERIODIC_CHECKS_MS);
  const candidates = new OrphanCandidates();
  const [partial, ages] = [new PartialDeletions(), new GarbageAges()];
  const sealed = new SealedGroups();
  const passes = new LifecyclePasses(shared.metrics);
  const unmetered = new BucketSchedule(({ bucketId }) => bucketId);
  const replicated = selectBuckets(view, (bucket) => replicationOf(bucket) !== null);
  const bodies = new OldBodies();
  const backfills = new Backfills();
  const conversion = new Conversion(clock);
  const reporter = new ProgressReporter();
  const strays = new StraySearch();
  const liftedFences = new Map<string, number>();
  const sinceMs = shared.leaderNowMs();
  return [
    job('repair', 1_000, (c) => repairOutbox(c, repairs)),
    job('backlog', 5_000, (c) => countPausedRepairs(c, repairs)),
    job('verify', 2_000, verifyGroups),
    job('progress', 2_000, (c) => reporter.report(c, backfills.stuck(c))),
    { ...scans('backfill', 500, (c) => backfills.due(c)), ...BACKFILL_BUDGET, owner: share },
    job('backfill', 10_000, (c) => backfills.retryStuck(c)),
    job('backfill', 10_000, settleDeferredFences),
    job('convert', 5_000, (c) => conversion.run(c, departures)),
    { ...job('usage', 120_000, reportUsage), isDelayed: true },
    job('drained', 2_000, confirmDrainedDisks),
    job('strays', 60_000, (c) => strays.run(c)),
    { ...job('reconcile', 60_000, (c) => reconcileGroups(c, periodicChecks)), wakesOnChange: true },
    job('restripe', 2_000, (c) => restripeOutbox(c, restripes)),
    job('empty', 2_000, (c) => emptyGroups(c, departures)),
    job('garbage', 5_000, (c) => collectGarbage(c, partial, ages)),
    job('orphans', 60_000, (c) => findOrphans(c, candidates)),
    job('orphans', 60_000, (c) => revisitOrphans(c, candidates)),
    job('findings', 5_000, (c) => reportFindings(c, findings)),
    job('buckets', 30_000, (c) => finishBucketDeletions(c, liftedFences)),
    job('event-logs', 60_000, removeEventLogs),
    listenersSweep(shared),
    scans('scans', 2_000, (c) => runningScans(c, REQUESTED_SCANS)),
    scans('encryption', 3_000, (c) => runningScans(c, ENCRYPTION_JOBS)),
    job('meters', 1_000, (c) => meterBuckets(c, unmetered)),
    job('keys', 60_000, maintainKeys),
    scans('lifecycle', 1_000, (c) => passes.due(c)),
    { ...scans('rewind', 5_000, runningRewinds), ...REWIND_BUDGET, wakesOnChange: true },
    job('windows', 10_000, expireWindows),
    job('restores', 1_000, settleRestores),
    job('bodies', 30_000, (c) => bodies.move(c)),
    job('retire', 5_000, (c) => retireGroups(c, sealed)),
    job('backup', 2_000, (c) => runBackups(c, sinceMs)),
    job('backup-watch', 10_000, (c) => watchBackups(c, sinceMs)),
    job('count', 2_000, countOutboxes),
    job('replication-lag', 5_000, (c) => measureReplication(c, replicated())),
  ];
}

function contextOf(shared: Omit<CuratorContext, 'signal'>, signal: AbortSignal): CuratorContext {
  requireRecentView(shared.view);
  return { ...shared, signal };
}

function listenersSweep(parts: Parameters<typeof abandonedConsumersJob>[0]): Job {
  const run = abandonedConsumersJob(parts, ({ name }) => isListenerConsumer(name));
  // This job removes abandoned event subscriptions. Live clients replace theirs regularly, so one
  // that two consecutive runs see counts as abandoned. An early retry could therefore remove a live
  // one, so `retryMs` equals the interval.
  return { name: 'listeners', intervalMs: 30_000, retryMs: 30_000, run };
}

function runningRewinds(context: CuratorContext): Promise<readonly Partition[]> {
  return scanPartitions(context, ['rewind'], (scan, signal) =>
    rewindBucket({ ...context, signal }, scan),
  );
}

/** Keeps the missing-shard counts up to date while the repair job is paused. */
async function countPausedRepairs(context: CuratorContext, retries: RetrySchedule): Promise<void> {
  if (isPaused(context.view, 'repair', context.clock.wallMs())) await readRepairs(context, retries);
}

async function maintainKeys(context: CuratorContext): Promise<void> {
  const { keys, view } = context;
  // Find the longest time for which any bucket keeps deleted objects recoverable. A deleted KMS key
  // must be kept that long, because those objects may be encrypted with it.
  const windowMs = [{}, ...view.buckets()].reduce<number>(
    (most, bucket) => Math.max(most, windowMsOf(bucket, view)),
    0,
  );
  const destroyed = await keys.kms.keyring.maintain(
    context.trustedNowMs(),
    (arn) => lockEndOfKey(context, arn),
    windowMs,
  );
  for (const keyId of destroyed) context.logger.warn({ keyId }, 'KMS key destroyed');
}

async function countOutboxes(context: CuratorContext): Promise<void> {
  const { metadata, metrics, signal } = context;
  const counts: IndexQueries['CountOutbox']['result'][] = [];
  for (const group of indexGroups(context)) {
    counts.push(await metadata.queryIndex(group, 'CountOutbox', {}, { signal }));
  }
  const sum = (name: keyof (typeof counts)[number]) => sumOf(counts.map((each) => each[name]));
  for (const kind of OUTBOX_KIND_NAMES) metrics.outboxEntries.set({ kind }, sum(`${kind}Entries`));
  metrics.missingShards.set(sum('missingShards'));
}
