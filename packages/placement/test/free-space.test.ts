import { countEach, seededRandom } from '@azimuth/common';

import {
  applyPlan,
  chooseWriteGroup,
  DEFAULT_GROUP_PLAN_OPTIONS,
  finishBackfills,
  isEmptyPlan,
  planGroups,
} from '../src/index';
import type { ClusterMap } from '../src/index';
import { buildMap, withIntentOf, withStates } from './map-builder';

const options = {
  ...DEFAULT_GROUP_PLAN_OPTIONS,
  oneZoneGroupsPerKind: 0,
  isSettled: true,
  nowMs: 0,
  drainedGroups: new Set<number>(),
};

function rest(map: ClusterMap): ClusterMap {
  const plan = planGroups(map, options);
  return isEmptyPlan(plan) ? map : rest(finishBackfills(applyPlan(map, plan)));
}

const erasureProfile = { k: 2, m: 1 };
const build = (zones: string): ClusterMap =>
  buildMap(
    Array.from(zones, (zone) => ({ zone })),
    { erasureProfile },
  );
const nine = rest(build('aaabbbccc'));

function withUsed(map: ClusterMap, diskBytes: Record<string, number>): ClusterMap {
  return { ...map, usage: { slotBytes: new Map(), diskBytes: new Map(Object.entries(diskBytes)) } };
}

describe('writes', () => {
  const random = seededRandom(1);
  const writesOf = (map: ClusterMap, isSuspect = (_diskId: string) => false) =>
    countEach(
      Array.from(
        { length: 3_000 },
        () => chooseWriteGroup(map, { kind: 'erasure', isSuspect, random })!.slots,
      ).flat(),
    );

  it('go to the disks by their free space', () => {
    const writes = writesOf(withUsed(nine, { n0d0: 0.75e12 }));
    expect(writes.get('n0d0')! / writes.get('n1d0')!).toBeCloseTo(0.25, 1);
  });

  it('follow each change of the map, though the candidates are cached', () => {
    expect(writesOf(nine).has('n0d0')).toBe(true);
    expect(writesOf(withStates(nine, { nodes: { n0: 'down' } })).has('n0d0')).toBe(false);
    expect(writesOf(nine).has('n0d0')).toBe(true);
    expect(writesOf(withIntentOf(nine, 'disk', 'n0d0', 'drain')).has('n0d0')).toBe(false);
    expect(writesOf(nine, (diskId) => diskId === 'n0d0').has('n0d0')).toBe(false);
  });
});

describe('moves', () => {
  it('rebuild on a disk that is nearly full only when no other has free space', () => {
    const lost = withStates(nine, { disks: { n0d0: 'lost' } });
    const targetsOf = (map: ClusterMap): Set<string> =>
      new Set(planGroups(map, options).backfill.map(({ targetDiskId }) => targetDiskId));
    expect(targetsOf(withUsed(lost, { n1d0: 0.95e12 }))).toEqual(new Set(['n2d0']));
    expect(targetsOf(withUsed(lost, { n1d0: 0.95e12, n2d0: 0.95e12 })).size).toBe(2);
  });

  it('relieve a full disk by the bytes of its slots, not by their number', () => {
    const held = [...nine.groups.values()].filter(
      ({ slots, profile }) => profile.k === 2 && slots.includes('n0d0'),
    );
    const slotBytes = new Map(held.map(({ pgId }) => [pgId, 0.2e12]));
    const full = withStates(nine, { disks: { n0d0: 'full' } });
    const { groups } = rest({ ...full, usage: { slotBytes, diskBytes: new Map() } });
    const left = held.filter(({ pgId }) => groups.get(pgId)!.slots.includes('n0d0'));
    expect([held.length, left.length]).toEqual([4, 2]);
  });

  it('of a lost disk begin while voluntary ones take up their entire limit', () => {
    const draining = withIntentOf(nine, 'node', 'n0', 'drain');
    const busy = applyPlan(draining, planGroups(draining, options));
    expect(planGroups(busy, options).backfill).toEqual([]);
    const lost = withStates(busy, { disks: { n8d0: 'lost' } });
    expect(planGroups(lost, options).backfill).toHaveLength(options.backfillsMax);
  });
});
