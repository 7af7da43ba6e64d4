import { findScan } from '@azimuth/cluster-client';
import { getOrAdd } from '@azimuth/common';
import { isFutureDated } from '@azimuth/records';
import type { BucketRecord, BucketScan, LifecycleProgress } from '@azimuth/records';
import { BucketSchedule, takeTurn } from '@azimuth/runtime';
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
import { LifecycleTurn, rulesDigest } from './lifecycle-turn';
import type { LifecyclePurpose } from './lifecycle-turn';

/** The least time between two passes on the same day. */
const PAUSE_MS_MIN = 5_000;
/** Passes beside the daily one take at most this share of the time. */
const EXTRA_SHARE = 0.01;
const RETRY_MS = 60_000;
/** A retry waits for this share of the time since the first pass of the day was due. */
const RETRY_SHARE = 0.25;
/** The buckets of an account that get passes beside the daily one. */
const TRIALS_MAX = 32;

/**
 * Decides when the lifecycle scans of each bucket run. All their progress is in the root group.
 *
 * L1 New rules get a preview before their first action, so that a mass expiry is announced.
 * L2 A pass begins after the preview and after each midnight.
 * L3 While the rules are young, more passes follow at doubling intervals, for owners who try them
 *    out. Only the newest rules of each account get them, so their cost has a bound.
 * L4 A pass that left actions undone is repeated, at growing intervals.
 * L5 Curators share the buckets. A bucket stays due for all but its owner, for a takeover.
 */
export class LifecyclePasses {
  /** Only saves queries. */
  readonly #schedule: BucketSchedule;
  /** By account. */
  readonly #trials = new Map<string, Trials>();
  /** The buckets whose lag this curator may export. */
  readonly #measured = new Set<string>();

  constructor({ lifecycle }: CuratorMetrics) {
    this.#schedule = new BucketSchedule(rulesDigest, (bucket) => {
      this.#measured.delete(bucket);
      lifecycle.lagSeconds.remove({ bucket });
    });
  }

  /** Lists one turn for each bucket with work. */
  due(context: CuratorContext): readonly Partition[] {
    const { view, share, metrics } = context;
    // During a clock jump, a pass would skip what is due and still count as the pass of its day.
    if (isFutureDated(context.leaderNowMs(), context.trustedNowMs())) return [];
    // The owners of 256 parts are cheap to keep, and those of all buckets are not.
    const isOurs = ({ bucketId }: BucketRecord) => share.owns(`lifecycle/${bucketId.slice(-2)}`);
    const due = this.#schedule.due(view, context.leaderNowMs()).filter((bucket) => {
      if (isOurs(bucket)) return true;
      // Our last value would keep an alert firing.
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

/** L3: the buckets of one account with the newest rules. */
class Trials {
  #newest: { readonly bucketId: string; readonly rulesMs: number; readonly fromMs: number }[] = [];

  /**
   * The time from which a bucket may get further passes; Infinity when newer rules have its place.
   * A newcomer waits a moment, because a new curator has not seen all the newer rules yet.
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

/** Takes the next step for a bucket. Returns the time before which no other step is due. */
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
  // The source applies its own rules, and an import would bring back what ours have expired.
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

/** L1. Returns the preview of the present rules; null while it needs more turns. */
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

/** L2, L3, L4. */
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

/** Gives a turn to the running scan, or to a new one. */
async function continueScan(
  context: CuratorContext,
  bucket: BucketRecord,
  purpose: LifecyclePurpose,
): Promise<void> {
  const args = { bucket: bucket.name, bucketId: bucket.bucketId, purpose };
  const scan = await context.metadata.root('BeginBucketScan', args, { signal: context.signal });
  await takeTurn(context, scan as LifecycleScan, new LifecycleTurn(context, bucket));
}
