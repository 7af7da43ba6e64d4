import { isDeepStrictEqual } from 'node:util';

import { measureUsage } from '@azimuth/cluster-client';
import { invalidArgument } from '@azimuth/common';
import {
  conversionObstacle,
  forecastProfile,
  isSameProfile,
  unconvertedGroups,
} from '@azimuth/placement';
import type { ClusterMap, Profile } from '@azimuth/placement';
import { isPaused } from '@azimuth/runtime';
import * as z from 'zod';

import { flag, reads, writes } from '../operation';
import type { Call, Fields } from '../operation';

const POLL_MS = 500;

const profile = z.strictObject({ k: z.int().positive(), m: z.int().positive() });
const CHANGE = { profile, wait: flag };

/** Conversion progress: how many placement groups still have another erasure profile. */
export interface ConversionStep {
  readonly groupsLeft: number;
  /** Describes the lack of free space that blocks re-encoding; null if space suffices. */
  readonly obstacle: string | null;
}

export const PROFILE_OPERATIONS = {
  /** The erasure profile of large objects, and the conversion work left from its last change. */
  GetProfile: reads({}, async (call) => {
    const { groupsLeft, objectBytes, from } = await preview(
      call,
      call.view.map().settings.erasureProfile,
    );
    const paused = isPaused(call.view, 'convert', call.clock.wallMs());
    const { obstacle } = stepOf(call.view.map());
    return { profile: from, groupsLeft, objectBytes, isPaused: paused, obstacle };
  }),
  PreviewProfileChange: reads({ profile }, (call, input) => preview(call, input.profile)),
  /** Changes the erasure profile. With `wait`, reports progress until all objects are converted. */
  ChangeProfile: writes(CHANGE, changeProfile),
};

async function preview({ view, storage }: Pick<Call, 'view' | 'storage'>, to: Profile) {
  const map = view.map();
  const usage = await measureUsage(map, (node, diskId) => storage.usageOf(node, diskId));
  return { from: map.settings.erasureProfile, to, ...forecastProfile(map, to, usage) };
}

/** @throws StoreError INVALID_ARGUMENT with `detail.reason` when the change is refused */
async function changeProfile(call: Call<ConversionStep>, input: Fields<typeof CHANGE>) {
  const forecast = await preview(call, input.profile);
  const isNew = !isSameProfile(forecast.from, forecast.to);
  if (isNew && forecast.problems.length > 0) throw invalidArgument(forecast.problems.join('; '));
  await call.metadata.root('SetErasureProfile', { profile: input.profile });
  if (input.wait) await followConversion(call, input.profile);
  return forecast;
}

/** Reports re-encoding progress. @throws StoreError INVALID_ARGUMENT on another profile change */
async function followConversion(call: Call<ConversionStep>, to: Profile): Promise<void> {
  /** The progress last reported. Null until our cluster map shows the new erasure profile. */
  let last: ConversionStep | null = null;
  for (;;) {
    const map = call.view.map();
    if (isSameProfile(map.settings.erasureProfile, to)) {
      const step = stepOf(map);
      if (!isDeepStrictEqual(step, last)) await call.report(step);
      if (step.groupsLeft === 0) return;
      last = step;
    } else if (last !== null) {
      throw invalidArgument('somebody has changed the profile again');
    }
    await call.clock.sleep(POLL_MS, call.signal);
  }
}

function stepOf(map: ClusterMap): ConversionStep {
  const groupsLeft = unconvertedGroups(map).length;
  return { groupsLeft, obstacle: groupsLeft === 0 ? null : conversionObstacle(map) };
}
