import { indexGroupsOf, scanUploads } from '@azimuth/cluster-client';
import { mapLimited, schedulerOf } from '@azimuth/common';
import type { BucketRecord, LifecycleProgress } from '@azimuth/records';
import {
  abortDateOf,
  addToProgress,
  dayMsOf,
  dueAction,
  lifecycleOf,
  LifecyclePlanner,
  mayTransition,
  NO_PROGRESS,
} from '@azimuth/s3-protocol';
import type { PlannedVersion } from '@azimuth/s3-protocol';

import type { Call } from '../operation';
import { bucketNamed, versionPages } from './bucket-records';
import type { ViewedCluster } from './bucket-records';

/** One action that lifecycle would take. */
export interface PreviewLine {
  /** `now`, an ISO 8601 time, `never`, or what the action waits for. */
  readonly when: string;
  readonly action: string;
  readonly key: string;
  /** The id of the version or the upload. */
  readonly id: string;
  /** The id of the lifecycle rule that causes the action; empty if no rule does. */
  readonly rule: string;
}

/**
 * Reports what lifecycle would do to a bucket if nothing else changed, and returns the totals. It
 * changes nothing. Disabled rules count only with `withDisabled`.
 */
export async function previewLifecycle(
  call: ViewedCluster & Pick<Call<PreviewLine>, 'clock' | 'report' | 'signal'>,
  input: { readonly bucket: string; readonly withDisabled: boolean },
): Promise<LifecycleProgress> {
  const { metadata, report } = call;
  const [map, nowMs] = [call.view.map(), call.clock.wallMs()];
  const stored = await bucketNamed(call, input.bucket);
  const bucket = input.withDisabled ? withAllRules(stored) : stored;
  const dayMs = dayMsOf(map.settings);
  const planner = new LifecyclePlanner(bucket, dayMs);
  const task = schedulerOf(call.clock).background(bucket.owner, call.signal);
  let progress = NO_PROGRESS;
  for await (const page of versionPages(call, bucket)) {
    const planned = await task.collect(planner.plan(page, nowMs));
    progress = addToProgress(progress, planned, nowMs);
    const lines = await mapLimited(planned, 1, (version) => task.collect(linesOf(version, nowMs)));
    await report(lines.flat());
  }
  const scan = { indexGroups: indexGroupsOf(map), bucketId: bucket.bucketId };
  for await (const { upload } of scanUploads(metadata, scan)) {
    const abort = await task.run(() => abortDateOf(bucket, upload, dayMs));
    if (abort === null) continue;
    const { key, uploadId: id } = upload;
    await report([
      { when: whenOf(abort.dueMs, nowMs), action: 'abort-upload', key, id, rule: abort.rule },
    ]);
  }
  return progress;
}

function withAllRules(bucket: BucketRecord): BucketRecord {
  const configuration = lifecycleOf(bucket);
  if (configuration === null) return bucket;
  const rules = configuration.rules.map((rule) => ({ ...rule, isEnabled: true }));
  const lifecycle = JSON.stringify({ ...configuration, rules });
  return { ...bucket, configurations: { ...bucket.configurations, lifecycle } };
}

/** Yields a preview line for each lifecycle action that a version will undergo, in time order. */
function* linesOf(
  { head, actions, waitsFromMs }: PlannedVersion,
  nowMs: number,
): Generator<PreviewLine> {
  let left = actions;
  for (;;) {
    const atMs = Math.max(nowMs, Math.min(...left.map(({ dueMs }) => dueMs)));
    const next = dueAction(left, atMs);
    if (next === null) return;
    const { effect, rule } = next;
    const obstacle = waitsFromMs === undefined ? 'after the legal hold' : 'after replication';
    const action =
      effect.kind === 'transition'
        ? `move to ${effect.accessTier ?? effect.storageClass}`
        : effect.kind;
    yield {
      when: atMs === Infinity ? obstacle : whenOf(atMs, nowMs),
      action,
      key: head.key,
      id: head.versionId,
      rule,
    };
    if (effect.kind !== 'transition') return;
    left = left.filter(({ effect: later, dueMs }) => {
      if (later.kind !== 'transition') return true;
      const isNextTier = later.accessTier !== undefined && effect.accessTier !== undefined;
      return dueMs > atMs && (isNextTier || mayTransition(effect, later.storageClass));
    });
  }
}

function whenOf(dueMs: number, nowMs: number): string {
  if (dueMs <= nowMs) return 'now';
  const date = new Date(dueMs);
  return Number.isNaN(date.getTime()) ? 'never' : date.toISOString();
}
