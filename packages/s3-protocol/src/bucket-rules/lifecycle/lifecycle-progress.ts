import type { LifecycleProgress, BucketScan } from '@azimuth/records';

import { midnightAfter } from './days';
import type { PlannedVersion } from './lifecycle-plan';

export const NO_PROGRESS: LifecycleProgress = {
  rules: '',
  versions: 0,
  bytes: 0,
  expiringBytes: 0,
  leadingRule: { id: '', leadBytes: 0 },
  actions: {},
};

/**
 * Adds a page of versions to a lifecycle scan's statistics. Estimates which rule expires the most
 * bytes by a weighted majority vote, in constant memory (Boyer and Moore, "MJRTY", 1991).
 */
export function addToProgress(
  progress: LifecycleProgress,
  planned: readonly PlannedVersion[],
  nowMs: number,
): LifecycleProgress {
  let { bytes, expiringBytes, leadingRule } = progress;
  for (const { head, actions } of planned) {
    bytes += head.sizeBytes;
    const expiry = actions.find(
      ({ effect, dueMs }) => effect.kind !== 'transition' && dueMs <= nowMs,
    );
    if (expiry === undefined) continue;
    expiringBytes += head.sizeBytes;
    const lead = leadingRule.leadBytes + (expiry.rule === leadingRule.id ? 1 : -1) * head.sizeBytes;
    leadingRule = { id: lead < 0 ? expiry.rule : leadingRule.id, leadBytes: Math.abs(lead) };
  }
  return {
    ...progress,
    versions: progress.versions + planned.length,
    bytes,
    expiringBytes,
    leadingRule,
  };
}

/** True when the rules expire more than half of the bucket at once, which is often a mistake. */
export function isMassExpiry({ bytes, expiringBytes }: LifecycleProgress): boolean {
  return 2 * expiringBytes > bytes;
}

/** Returns by how many seconds the daily lifecycle scan is overdue, or 0 if today's is done. */
export function lifecycleLagSeconds(
  { startedMs, finishedMs }: BucketScan,
  nowMs: number,
  dayMs: number,
): number {
  const dueMs = finishedMs === null ? startedMs : midnightAfter(startedMs + 1, 0, dayMs);
  return Math.max(0, nowMs - dueMs) / 1_000;
}
