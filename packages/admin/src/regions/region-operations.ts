/** Operations that show and change which region accepts writes. */
import * as z from 'zod';

import { reads, text, timeLimitSeconds, withoutQuorum, writes } from '../operation';
import type { Call } from '../operation';
import { ClusterRegion } from './cluster-region';
import { describeRegions, failOver, switchOver } from './region-switch';
import type { AwaitedCopies, RegionAccess } from './region-switch';

export const REGION_OPERATIONS = {
  /** Returns this region's name, `state` (null without a quorum) and replication `peers`. */
  GetRegion: withoutQuorum(
    reads({}, async (call) => {
      const region = new ClusterRegion(call);
      const state = await region.state();
      return { name: region.name, state, peers: state === null ? [] : await region.peers() };
    }),
  ),
  GetRegionBacklog: reads({ to: text }, (call, { to }) => ownRegion(call).backlog(to)),
  // ListRegions, FailOver and SwitchOver exist for release 1.0 clients, and see only this region.
  // Newer clients call each region themselves, as no server has every region's credentials.
  ListRegions: withoutQuorum(reads({}, (call) => describeRegions(regionsOf(call)))),
  FailOver: withoutQuorum(writes({ to: text }, (call, { to }) => failOver(regionsOf(call), to))),
  SwitchOver: withoutQuorum(
    writes({ to: text, timeLimitSeconds }, (call: Call<AwaitedCopies>, input) =>
      switchOver(regionsOf(call), { ...input, timeLimitMs: 1_000 * input.timeLimitSeconds }, call),
    ),
  ),
  /** Makes this region active or passive, without contacting the others. */
  SetRegionMode: writes({ mode: z.enum(['active', 'passive']) }, async (call, { mode }) => {
    const region = ownRegion(call);
    await region.setMode(mode);
    return { region: region.name };
  }),
  ListRecoveryPoints: reads({ from: text }, (call, { from }) =>
    ownRegion(call).recoveryPoints(from),
  ),
};

function regionsOf(call: Call): readonly RegionAccess[] {
  return [new ClusterRegion(call)];
}

function ownRegion(call: Call): RegionAccess {
  return new ClusterRegion({ ...call, region: call.view.map().settings.region });
}
