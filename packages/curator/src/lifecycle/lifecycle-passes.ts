import { findScan } from '@azimuth/cluster-client';
import { getOrAdd } from '@azimuth/common';
import { isFutureDated } from '@azimuth/records';
import type { BucketRecord, BucketScan, LifecycleProgress } from '@azimuth/records';
import { BucketSchedule, runTimeSlice } from '@azimuth/runtime';
import type { Partition } from '@azimuth/runtime';
import {
  dayMsOf,
  isImporting,
  isMassExpiry,
  lifecycleLagSeconds,
  lifecycleOf,
  midnightAfter,
} from '@azimuth/s3-protocol';

import { indexGroups } from '../curator-context';
import type { CuratorContext } from '../curator-context';
import type { CuratorMetrics } from '../curator-metrics';
import { LifecycleBatch, rulesDigest } from './lifecycle-batch';
import type { LifecyclePurpose } from './lifecycle-batch';

/** Minimum time between two lifecycle passes of a bucket on the same day. */
const PAUSE_MS_MIN = 5_000;
/** Lifecycle scans run daily. Extra scans of a bucket take at most this fraction of the time. */
const EXTRA_SHARE = 0.01;
const RETRY_MS = 60_000;
/** Retry delay of an incomplete lifecycle pass, as a fraction of how long its work is overdue. */
const RETRY_SHARE = 0.25;
/** Most buckets per account whose new lifecycle rules run more than daily, for quick feedback. */
const TRIALS_MAX = 32;

/**
 * Schedules passes: scans that apply a bucket's lifecycle rules. The root group stores progress.
 *
 * L1 New rules first get a preview (a dry run), so that a mass expiry is announced.
 * L2 A pass begins after the preview and after each midnight.
 * L3 New rules get extra passes at doubling intervals, for owners who try them out. Only each
 *    account's newest rules get them, which bounds the cost.
 * L4 A pass that left actions undone is retried with backoff.
 * L5 One curator scans each bucket. The others keep it scheduled, so that they can take over.
 */
export class LifecyclePasses {
  /** When each bucket's lifecycle rules must run next. Only a cache of the stored progress. */
  readonly #schedule: BucketSchedule;
  /** By account, the buckets with new rules. They get extra scans, so that owners can test them. */
  readonly #trials = new Map<string, Trials>();
  /** The buckets whose `lifecycle.lagSeconds` gauge we must remove when we stop scanning them. */
  readonly #measured = new Set<string>();

  constructor({ lifecycle }: CuratorMetrics) {
    this.#schedule = new BucketSchedule(rulesDigest, (bucket) => {
      this.#measured.delete(bucket);
      lifecycle.lagSeconds.remove({ bucket });
    });
  }

  /** Returns one task for each bucket assigned to this curator that has lifecycle work due. */
  due(context: CuratorContext): readonly Partition[] {
    const { view, share, metrics } = context;
    // After the leader's clock jumps forward, rules still use the old time (`trustedNowMs`) until
    // the jump is accepted as correct. Wait for that, or the new day's scan would miss that day's
    // actions, yet count as done.
    if (isFutureDated(context.leaderNowMs(), context.trustedNowMs())) return [];
    // Buckets are assigned to curators in 256 partitions, by the last byte of their hex id.
    const isOurs = ({ bucketId }: BucketRecord) => share.owns(`lifecycle/${bucketId.slice(-2)}`);
    const due = this.#schedule.due(view, context.leaderNowMs()).filter((bucket) => {
      if (isOurs(bucket)) return true;
      // Remove our lag gauge for a bucket that another curator took over, or it keeps alerting.
      if (this.#measured.delete(bucket.name))
        metrics.lifecycle.lagSeconds.remove({ bucket: bucket.name });
      return false;
    });
    return due.map(({ name, owner }) => ({
      id: name,
      account: owner,
      run: async (signal) => {
        const bucket = view.knownBucket(name);
        if (bucket === null || !isOurs(bucket)) return;
        const trials = getOrAdd(this.#trials, bucket.owner, () => new Trials());
        try {
          this.#schedule.postpone(bucket, await advance({ ...context, signal }, bucket, trials));
        } finally {
          this.#measured.add(name);
        }
      },
    }));
  }
}

/** Picks which of an owner's buckets get extra lifecycle scans to try out new rules (L3). */
class Trials {
  #newest: { readonly bucketId: string; readonly rulesMs: number; readonly fromMs: number }[] = [];

  /**
   * Returns when a bucket may start the extra lifecycle scans that let its owner test new rules.
   * Only the `TRIALS_MAX` buckets with the latest rule change (`rulesMs`) may; others get Infinity.
   * A newly seen bucket waits briefly, because buckets not yet visited may displace it.
   */
  fromMs(bucketId: string, rulesMs: number, nowMs: number): number {
    const isOwn = (trial: { readonly bucketId: string }): boolean => trial.bucketId === bucketId;
    const fromMs = this.#newest.find(isOwn)?.fromMs ?? nowMs + PAUSE_MS_MIN;
    this.#newest = [...this.#newest.filter((each) => !isOwn(each)), { bucketId, rulesMs, fromMs }]
      .sort((a, b) => a.rulesMs - b.rulesMs || a.bucketId.localeCompare(b.bucketId))
      .slice(-TRIALS_MAX);
    return this.#newest.some(isOwn) ? fromMs : Infinity;
  }
}

/** Runs a bucket's next lifecycle step. Returns the earliest time of the following step. */
async function advance(
  context: CuratorContext,
  bucket: BucketRecord,
  trials: Trials,
): Promise<number> {
  const { lagSeconds } = context.metrics.lifecycle;
  const dayMs = dayMsOf(context.view.map().settings);
  const nowMs = context.leaderNowMs();
  if (!(await needsPasses(context, bucket))) {
    lagSeconds.remove({ bucket: bucket.name });
    return midnightAfter(nowMs + 1, 0, dayMs);
  }
  const preview = await previewed(context, bucket);
  if (preview === null) return 0;
  const pass = await lastScan(context, bucket, 'lifecycle');
  if (pass !== null)
    lagSeconds.set({ bucket: bucket.name }, lifecycleLagSeconds(pass, nowMs, dayMs));
  const rulesMs = preview.startedMs;
  const trialFromMs = trials.fromMs(bucket.bucketId, rulesMs, nowMs);
  const dueMs = isFinishedFor(bucket, pass) ? nextPassMs(pass, { rulesMs, trialFromMs, dayMs }) : 0;
  if (dueMs <= nowMs) await continueScan(context, bucket, 'lifecycle');
  return dueMs;
}

async function needsPasses(context: CuratorContext, bucket: BucketRecord): Promise<boolean> {
  // Skip a bucket being imported: objects expired here would be copied from the source again.
  if (isImporting(bucket)) return false;
  if (lifecycleOf(bucket) !== null) return true;
  const { metadata, signal } = context;
  const { bucketId } = bucket;
  for (const group of indexGroups(context)) {
    if (await metadata.queryIndex(group, 'HasTieredVersions', { bucketId }, { signal }))
      return true;
  }
  return false;
}

/** Advances the dry run of the bucket's lifecycle rules (L1). Returns null until it is finished. */
async function previewed(
  context: CuratorContext,
  bucket: BucketRecord,
): Promise<LifecycleScan | null> {
  const earlier = await lastScan(context, bucket, 'lifecycle-preview');
  if (isFinishedFor(bucket, earlier)) return earlier;
  await continueScan(context, bucket, 'lifecycle-preview');
  const preview = await lastScan(context, bucket, 'lifecycle-preview');
  if (!isFinishedFor(bucket, preview)) return null;
  const progress = preview.result;
  if (isMassExpiry(progress)) {
    const { bytes, expiringBytes, leadingRule } = progress;
    context.logger.warn(
      { bucket: bucket.name, rule: leadingRule.id, expiringBytes, bytes },
      'lifecycle rules will expire more than half of the bucket',
    );
  }
  return preview;
}

type LifecycleScan = BucketScan<LifecyclePurpose>;
type FinishedScan = LifecycleScan & {
  readonly finishedMs: number;
  readonly result: LifecycleProgress;
};

function isFinishedFor(bucket: BucketRecord, scan: LifecycleScan | null): scan is FinishedScan {
  return scan?.finishedMs != null && scan.result?.rules === rulesDigest(bucket);
}

/** Returns when a bucket's next lifecycle scan is due, by rules L2 to L4 in this file. */
function nextPassMs(
  { startedMs, finishedMs, result }: FinishedScan,
  { rulesMs, trialFromMs, dayMs }: Readonly<Record<'rulesMs' | 'trialFromMs' | 'dayMs', number>>,
): number {
  const { failed = 0, overtaken = 0 } = result.actions;
  const midnightMs = midnightAfter(startedMs + 1, 0, dayMs);
  const tookMs = finishedMs - startedMs;
  const pauseMs = Math.max(PAUSE_MS_MIN, finishedMs - rulesMs, tookMs / EXTRA_SHARE);
  const lateMs = finishedMs - Math.max(rulesMs, midnightMs - dayMs);
  const retryMs =
    failed + overtaken > 0 ? Math.max(RETRY_MS, tookMs, RETRY_SHARE * lateMs) : Infinity;
  return Math.min(midnightMs, Math.max(trialFromMs, finishedMs + pauseMs), finishedMs + retryMs);
}

function lastScan(
  { metadata, signal }: CuratorContext,
  { bucketId }: BucketRecord,
  purpose: LifecyclePurpose,
): Promise<LifecycleScan | null> {
  return findScan(metadata, { bucketId, purpose }, { signal });
}

/** Runs one batch of the bucket's lifecycle scan, starting a scan if none is running. */
async function continueScan(
  context: CuratorContext,
  bucket: BucketRecord,
  purpose: LifecyclePurpose,
): Promise<void> {
  const args = { bucket: bucket.name, bucketId: bucket.bucketId, purpose };
  const scan = await context.metadata.root('BeginBucketScan', args, { signal: context.signal });
  await runTimeSlice(context, scan as LifecycleScan, new LifecycleBatch(context, bucket));
}
