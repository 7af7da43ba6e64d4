/** Which region takes the writes. */
import * as z from 'zod';

import { reads, text, timeLimitSeconds, withoutQuorum, writes } from '../operation';
import type { Call } from '../operation';
import { ClusterRegion } from './cluster-region';
import { describeRegions, failOver, switchOver } from './region-switch';
import type { AwaitedCopies, RegionAccess } from './region-switch';

export const REGION_OPERATIONS = {
  /** `state` is null without a quorum. `peers` are the regions that this one replicates to. */
  GetRegion: withoutQuorum(
    reads({}, async (call) => {
      const region = new ClusterRegion(call);
      const state = await region.state();
      return { name: region.name, state, peers: state === null ? [] : await region.peers() };
    }),
  ),
  GetRegionBacklog: reads({ to: text }, (call, { to }) => ownRegion(call).backlog(to)),
  // These three remain for API clients of release 1.0, and see only this region. A switch among
  // several regions runs in the client, which alone has the credentials for all of them.
  ListRegions: withoutQuorum(reads({}, (call) => describeRegions(regionsOf(call)))),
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

function regionsOf(call: Call): readonly RegionAccess[] {
  return [new ClusterRegion(call)];
}

function ownRegion(call: Call): RegionAccess {
  return new ClusterRegion({ ...call, region: call.view.map().settings.region });
}
