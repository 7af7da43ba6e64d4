/** Which region takes the writes. */
import * as z from 'zod';

import { reads, text, timeLimitSeconds, withoutQuorum, writes } from '../operation';
import type { Call } from '../operation';
import { ClusterRegion } from './cluster-region';
import { failOver, switchOver } from './region-switch';
import type { AwaitedCopies, RegionAccess } from './region-switch';

/** One region, and what it has not copied. */
export type RegionStatus = Awaited<ReturnType<typeof statusOf>>;

export const REGION_OPERATIONS = {
  ListRegions: withoutQuorum(
    reads({}, (call) => {
      const regions = regionsOf(call);
      return Promise.all(regions.map((region) => statusOf(region, regions)));
    }),
  ),
  FailOver: withoutQuorum(writes({ to: text }, (call, { to }) => failOver(regionsOf(call), to))),
  SwitchOver: withoutQuorum(
    writes({ to: text, timeLimitSeconds }, (call: Call<AwaitedCopies>, input) =>
      switchOver(regionsOf(call), { ...input, timeLimitMs: 1_000 * input.timeLimitSeconds }, call),
    ),
  ),
  /** Changes this region, without access to the others. */
  SetRegionMode: writes({ mode: z.enum(['active', 'passive']) }, async (call, { mode }) => {
    const region = ownRegion(call);
    await region.setMode(mode);
    return { region: region.name };
  }),
  ListRecoveryPoints: reads({ from: text }, (call, { from }) =>
    ownRegion(call).recoveryPoints(from),
  ),
};

function regionsOf({ regions }: Call): readonly RegionAccess[] {
  return regions.map((cluster) => new ClusterRegion(cluster));
}

function ownRegion(call: Call): RegionAccess {
  return new ClusterRegion({ ...call, region: call.view.map().settings.region });
}

/** `state` is null when the region does not answer. `backlogs` has what each other region lacks. */
async function statusOf(region: RegionAccess, regions: readonly RegionAccess[]) {
  const { name } = region;
  const state = await region.state();
  const others = state === null ? [] : regions.filter((other) => other !== region);
  const backlogs = await Promise.all(
    others.map(async ({ name: to }) => ({ to, backlog: await region.backlog(to) })),
  );
  return { name, state, backlogs };
}
