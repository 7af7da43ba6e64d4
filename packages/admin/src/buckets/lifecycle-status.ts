import { findScans } from '@azimuth/cluster-client';
import type { BucketScan } from '@azimuth/records';
import {
  DAY_MS,
  dayMsOf,
  isMassExpiry,
  lifecycleLagSeconds,
  NO_PROGRESS,
} from '@azimuth/s3-protocol';

import type { ViewedCluster } from './bucket-records';

export type LifecycleStatus = Awaited<ReturnType<typeof collectLifecycle>>[number];

const MASS_EXPIRY_SHOWN_MS = 7 * DAY_MS;

/** Returns each bucket's lifecycle status. @throws StoreError UNAVAILABLE, TIMEOUT */
export async function collectLifecycle({ metadata, view }: ViewedCluster, nowMs: number) {
  const dayMs = dayMsOf(view.map().settings);
  const buckets = [...view.buckets()].filter(({ configurations }) => 'lifecycle' in configurations);
  const bucketIds = buckets.map(({ bucketId }) => bucketId);
  const previews = await findScans(metadata, { bucketIds, purpose: 'lifecycle-preview' });
  const passes = await findScans(metadata, { bucketIds, purpose: 'lifecycle' });
  return buckets.map(({ name }, at) => {
    const preview = previews[at];
    const isPreviewing = preview?.finishedMs === null;
    const scan = (isPreviewing ? preview : passes[at]) ?? null;
    const previewed = preview?.result ?? NO_PROGRESS;
    const isRecent = nowMs - (preview?.finishedMs ?? 0) < MASS_EXPIRY_SHOWN_MS;
    return {
      bucket: name,
      state: isPreviewing ? 'previewing' : stateOf(scan),
      /** Progress of the running scan, or else of the last one. */
      progress: scan?.result ?? NO_PROGRESS,
      lagSeconds: scan === null ? 0 : lifecycleLagSeconds(scan, nowMs, dayMs),
      /** The dry-run result of new lifecycle rules, if they would expire most of the bucket. */
      massExpiry: isRecent && isMassExpiry(previewed) ? previewed : null,
    };
  });
}

function stateOf(pass: BucketScan | null): 'waiting' | 'running' | 'done' {
  if (pass === null) return 'waiting';
  return pass.finishedMs === null ? 'running' : 'done';
}
