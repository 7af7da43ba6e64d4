import { VirtualClock } from '@azimuth/testkit';

import type { ClusterAccess } from '../src/cluster-access';
import { waitForUploads } from '../src/topology/zone-uploads';
import type { ZoneUploads } from '../src/topology/zone-uploads';

it.each([
  { count: 1, endMs: 2_000, waitedMs: 2_000, isGivenUp: false },
  { count: null, endMs: 3_000, waitedMs: 3_000, isGivenUp: false },
  { count: 1, endMs: Infinity, waitedMs: 60_000, isGivenUp: true },
])(
  'maintenance waits $waitedMs ms for a node that counts $count uploads until $endMs',
  async (story) => {
    const clock = new VirtualClock();
    const nodes = new Map(['a', 'b'].map((zone) => [zone, { zone, state: 'up' }]));
    const countUploads = ({ zone }: { zone: string }): Promise<number | null> =>
      Promise.resolve(zone === 'b' || clock.monotonicMs() < story.endMs ? story.count : 0);
    const cluster = { clock, view: { map: () => ({ nodes }) }, storage: { countUploads } };
    const steps: ZoneUploads[] = [];
    const report = (step: ZoneUploads): Promise<void> => Promise.resolve(void steps.push(step));
    const waiting = waitForUploads(cluster as unknown as ClusterAccess, 'a', report).then(() =>
      clock.monotonicMs(),
    );
    await clock.runUntil(100_000);
    expect(await waiting).toBe(story.waitedMs);
    expect(steps.at(-1)).toEqual({
      openUploads: story.count ?? 0,
      silentNodes: Number(story.count === null),
      isGivenUp: story.isGivenUp,
    });
  },
);
