import { createHash } from 'node:crypto';

import { scanUploads, WATCH_AGE_MAX_MS } from '@azimuth/cluster-client';
import { groupBy, hasCode, lookUp, mapLimited, schedulerOf, StoreError } from '@azimuth/common';
import type { BackgroundTask } from '@azimuth/common';
import { indexGroupOfKey, isFutureDated } from '@azimuth/records';
import type { BucketRecord, VersionHead } from '@azimuth/records';
import type { ScanJob } from '@azimuth/runtime';
import {
  abandonedCopies,
  abortDateOf,
  addToProgress,
  dayMsOf,
  dueAction,
  isImporting,
  lifecycleOf,
  LifecyclePlanner,
  lifecycleStamp,
  NO_PROGRESS,
  replicationOf,
  tierRulesOf,
  trackingOf,
} from '@azimuth/s3-protocol';
import type { LifecycleAction, PlannedVersion } from '@azimuth/s3-protocol';

import { indexGroups } from '../curator-context';
import type { CuratorContext } from '../curator-context';
import { transitionCopy } from './transition-copy';

/** Concurrent lifecycle actions per index group. Raft commits them in one batch. */
const ACTIONS_IN_PARALLEL = 8;

export type LifecyclePurpose = 'lifecycle' | 'lifecycle-preview';
type LifecycleJob = ScanJob<LifecyclePurpose, CuratorContext>;

const digests = new WeakMap<BucketRecord, string>();

/** A digest of everything about a bucket that lifecycle actions depend on. */
export function rulesDigest(bucket: BucketRecord): string {
  const known = digests.get(bucket);
  if (known !== undefined) return known;
  const { bucketId, versioning } = bucket;
  const copies = replicationOf(bucket)?.rules;
  const rules = [bucketId, versioning, lifecycleOf(bucket), tierRulesOf(bucket), copies];
  if (isImporting(bucket)) rules.push('importing');
  const digest = createHash('sha256').update(JSON.stringify(rules)).digest('base64url');
  digests.set(bucket, digest);
  return digest;
}

/**
 * One batch of a scan that previews or applies a bucket's lifecycle rules. Each action is a
 * compare-and-set, so the next curator can repeat the batch after a crash.
 */
export class LifecycleBatch implements LifecycleJob {
  readonly #context: CuratorContext;
  readonly #bucket: BucketRecord;
  readonly #dayMs: number;
  readonly #planner: LifecyclePlanner;
  readonly #task: BackgroundTask;

  constructor(context: CuratorContext, bucket: BucketRecord) {
    this.#context = context;
    this.#bucket = bucket;
    this.#dayMs = dayMsOf(context.view.map().settings);
    this.#planner = new LifecyclePlanner(bucket, this.#dayMs);
    this.#task = schedulerOf(context.clock).background(bucket.owner, context.signal);
  }

  /** False once the lifecycle rules have changed, or our cache is too stale to tell (L-18). */
  readonly mayContinue = async (): Promise<boolean> => {
    const { view, signal } = this.#context;
    const latest = await view.bucket(this.#bucket.name, signal);
    return (
      latest !== null &&
      rulesDigest(latest) === rulesDigest(this.#bucket) &&
      view.ageMs() <= WATCH_AGE_MAX_MS
    );
  };

  readonly add: LifecycleJob['add'] = async (result, page, context, { purpose, startedMs }) => {
    // `trustedNowMs` is cached and may still show yesterday, which would miss today's actions. So
    // use the scan's start time if that is later, unless it is implausibly far ahead.
    const trustedMs = context.trustedNowMs();
    const nowMs = isFutureDated(startedMs, trustedMs) ? trustedMs : Math.max(trustedMs, startedMs);
    const planned = await this.#task.collect(this.#planner.plan(page, nowMs));
    const progress = addToProgress(result ?? NO_PROGRESS, planned, nowMs);
    const actions = { ...progress.actions };
    const count = (outcome: string): void => {
      actions[outcome] = (lookUp(actions, outcome) ?? 0) + 1;
      context.metrics.lifecycle.actions.inc({ outcome });
    };
    if (purpose === 'lifecycle') {
      if (result === null) await this.#abortUploads(nowMs, count);
      await this.#applyAll(planned, nowMs, count);
      context.metrics.lifecycle.versions.inc(planned.length);
    }
    return { ...progress, actions, rules: progress.rules || rulesDigest(this.#bucket) };
  };

  async #applyAll(
    planned: readonly PlannedVersion[],
    nowMs: number,
    count: (outcome: string) => void,
  ): Promise<void> {
    const due: (readonly [VersionHead, LifecycleAction])[] = [];
    for (const { head, actions, waitsFromMs = Infinity } of planned) {
      if (waitsFromMs <= nowMs) count('awaits-copy');
      const action = dueAction(actions, nowMs);
      if (action !== null) due.push([head, action]);
    }
    // Oldest first: deleting a newer version resets the noncurrent age of the one before it (L-7).
    due.reverse();
    // Use one queue per index group, for parallelism. But storage class transitions buffer object
    // data in this process, so a batch with any uses a single queue to bound memory.
    const movesBytes = due.some(([, { effect }]) => effect.kind === 'transition');
    const queues = movesBytes ? [due] : [...groupBy(due, ([head]) => this.#groupOf(head)).values()];
    await mapLimited(queues, queues.length, (queue) =>
      mapLimited(queue, ACTIONS_IN_PARALLEL, async ([head, action]) => {
        count(await this.#attempt(action.effect.kind, head.key, () => this.#apply(head, action)));
      }),
    );
  }

  #groupOf({ key }: VersionHead): string {
    const { bucketId } = this.#bucket;
    return indexGroupOfKey({ bucketId, key }, this.#context.view.map().settings.indexGroups);
  }

  async #apply(head: VersionHead, { effect, condition, dueMs }: LifecycleAction): Promise<void> {
    const { metadata, view, dataPath, signal } = this.#context;
    const data =
      effect.kind === 'transition'
        ? await transitionCopy(this.#context, this.#bucket, head, effect)
        : null;
    if (data !== null && !(await this.mayContinue())) {
      dataPath.discard(data.blobs);
      throw new StoreError('PRECONDITION_FAILED', { condition: 'lifecycle rules' });
    }
    const { bucketId, owner, versioning } = this.#bucket;
    const version = {
      bucketId,
      key: head.key,
      versionId: head.versionId,
      stamp: lifecycleStamp(head),
      abandoned: abandonedCopies(this.#bucket, head),
    };
    // Reread the bucket: how long it keeps deleted versions may have changed since the batch began.
    const latest = view.knownBucket(this.#bucket.name) ?? this.#bucket;
    const tracking = trackingOf(latest, 'lifecycle', view.documents());
    const args = { ...version, ...tracking, owner, versioning, effect, condition, dueMs, data };
    await metadata.index(this.#groupOf(head), 'ApplyLifecycle', args, { signal });
  }

  /** Aborts the multipart uploads that are due under AbortIncompleteMultipartUpload (L-9). */
  async #abortUploads(nowMs: number, count: (outcome: string) => void): Promise<void> {
    if (lifecycleOf(this.#bucket)?.rules.some(({ abortDays }) => abortDays !== undefined) !== true)
      return;
    const { metadata, signal } = this.#context;
    const { bucketId } = this.#bucket;
    const scan = { indexGroups: indexGroups(this.#context), bucketId };
    for await (const { group, upload } of scanUploads(metadata, scan, { signal })) {
      const date = await this.#task.run(() => abortDateOf(this.#bucket, upload, this.#dayMs));
      if ((date?.dueMs ?? Infinity) > nowMs) continue;
      const { key, uploadId } = upload;
      const abort = () =>
        metadata.index(group, 'AbortUpload', { bucketId, key, uploadId }, { signal });
      count(await this.#attempt('abort-upload', key, abort));
    }
  }

  /** Runs a lifecycle action. Returns `kind` on success, 'overtaken' if obsolete, or 'failed'. */
  async #attempt(kind: string, key: string, act: () => Promise<unknown>): Promise<string> {
    const { throttle, logger, signal } = this.#context;
    try {
      if (!(await this.mayContinue())) return 'overtaken';
      await throttle.run(act, signal);
      return kind;
    } catch (error) {
      if (!(error instanceof StoreError) || signal.aborted) throw error;
      if (hasCode(error, 'PRECONDITION_FAILED', 'OBJECT_LOCKED', 'UPLOAD_NOT_FOUND'))
        return 'overtaken';
      logger.warn(
        { bucket: this.#bucket.name, key, action: kind, error },
        'lifecycle action failed; will retry',
      );
      return 'failed';
    }
  }
}
