import {
  DAY_MS,
  dayMsOf,
  isMassExpiry,
  lifecycleLagSeconds,
  lifecycleOf,
  parseLifecycleProgress,
} from '@azimuth/bucket-rules';
import type { ClusterView, MetadataClient } from '@azimuth/clients';
import { mapLimited } from '@azimuth/common';
import type { LifecycleProgress, WalkRecord } from '@azimuth/records';

import { PARALLEL_MAX } from '../cluster-access';

/** The lifecycle passes of a bucket that has rules. */
export interface LifecycleStatus {
  readonly bucket: string;
  readonly state: 'waiting' | 'surveying' | 'running' | 'done';
  /** Of the running walk, or of the last pass. */
  readonly progress: LifecycleProgress;
  readonly lagSeconds: number;
  /** The survey of new rules that expire most of the bucket, for a week after it. */
  readonly massExpiry: LifecycleProgress | null;
}

const MASS_EXPIRY_SHOWN_MS = 7 * DAY_MS;

/** @throws StoreError UNAVAILABLE, TIMEOUT */
export async function collectLifecycle(
  { metadata, view }: { readonly metadata: MetadataClient; readonly view: ClusterView },
  nowMs: number,
): Promise<readonly LifecycleStatus[]> {
  const dayMs = dayMsOf(view.map().settings);
  const buckets = [...view.buckets()].filter((bucket) => lifecycleOf(bucket) !== null);
  return mapLimited(buckets, PARALLEL_MAX, async ({ name, bucketId }) => {
    const survey = await metadata.queryRoot('GetWalk', { bucketId, purpose: 'lifecycle-survey' });
    const isSurveying = survey?.finishedMs === null;
    const walk = isSurveying
      ? survey
      : await metadata.queryRoot('GetWalk', { bucketId, purpose: 'lifecycle' });
    const surveyed = parseLifecycleProgress(survey?.result);
    const isRecent = nowMs - (survey?.finishedMs ?? 0) < MASS_EXPIRY_SHOWN_MS;
    return {
      bucket: name,
      state: isSurveying ? 'surveying' : stateOf(walk),
      progress: parseLifecycleProgress(walk?.result),
      lagSeconds: walk === null ? 0 : lifecycleLagSeconds(walk, nowMs, dayMs),
      massExpiry: isRecent && isMassExpiry(surveyed) ? surveyed : null,
    };
  });
}

function stateOf(pass: WalkRecord | null): LifecycleStatus['state'] {
  if (pass === null) return 'waiting';
  return pass.finishedMs === null ? 'running' : 'done';
}
