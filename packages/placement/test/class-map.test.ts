import { seededRandom } from '@azimuth/common';

import { chooseWriteGroup } from '../src/choose-write-group';
import { classProblem, mapOfClass } from '../src/class-map';
import type { ClassSettings, ClusterMap } from '../src/cluster-map';
import { DEFAULT_GROUP_PLAN_OPTIONS } from '../src/group-plan';
import { applyPlan, finishBackfills, isEmptyPlan, planGroups } from '../src/plan-groups';
import { buildMap, withStates } from './map-builder';

const OPTIONS = {
  ...DEFAULT_GROUP_PLAN_OPTIONS,
  isSettled: true,
  nowMs: 0,
  drainedGroups: new Set<number>(),
};
const WIDE = { k: 6, m: 3 };

/** Nine nodes. The second disk of each is in the pool `cold`. */
function cluster(): ClusterMap {
  const map = buildMap(
    ['a', 'b', 'c'].flatMap((zone) =>
      [1, 2, 3].map(() => ({ zone, disks: ['online', 'online'] as const })),
    ),
  );
  const disks = [...map.disks].map(
    ([id, disk]) => [id, id.endsWith('d1') ? { ...disk, pool: 'cold' } : disk] as const,
  );
  return { ...map, disks: new Map(disks) };
}

function withGlacier(map: ClusterMap, placement: ClassSettings['placement']): ClusterMap {
  return { ...map, settings: { ...map.settings, classes: { GLACIER: { placement } } } };
}

function settled(map: ClusterMap, rounds = 200): ClusterMap {
  const plan = planGroups(map, OPTIONS);
  expect(rounds).toBeGreaterThan(0);
  return isEmptyPlan(plan) ? map : settled(finishBackfills(applyPlan(map, plan)), rounds - 1);
}

/** The profiles and pools that large objects of a class get. */
function placementsOf(map: ClusterMap, storageClass: string): readonly string[] {
  const choice = { kind: 'erasure', isSuspect: () => false, random: seededRandom(1) } as const;
  const groups = Array.from({ length: 50 }, () =>
    chooseWriteGroup(mapOfClass(map, storageClass), choice)!,
  );
  return [
    ...new Set(
      groups.flatMap(({ profile: { k, m }, slots }) =>
        slots.map((id) => `${k}+${m} ${map.disks.get(id)?.pool ?? 'default'}`),
      ),
    ),
  ];
}

describe('a storage class with a placement', () => {
  const map = settled(withGlacier(cluster(), { profile: WIDE, pool: 'cold' }));

  it('has its profile and its pool to itself', () => {
    expect(placementsOf(map, 'GLACIER')).toEqual(['6+3 cold']);
    expect(placementsOf(map, 'STANDARD')).toEqual(['4+2 default']);
  });

  it('stays in its pool while a zone is out', () => {
    const out = settled(withStates(map, { nodes: { n0: 'down', n1: 'down', n2: 'down' } }));
    expect(placementsOf(out, 'GLACIER')).toEqual(['3+3 cold']);
  });

  it('writes with a new profile, and moves all its slots to a new pool', () => {
    const changed = settled(withGlacier(map, { profile: { k: 2, m: 1 } }));
    expect(placementsOf(changed, 'GLACIER')).toEqual(['2+1 default']);
    expect(
      [...changed.groups.values()].flatMap(({ slots }) => slots).filter((id) => id.endsWith('d1')),
    ).toEqual([]);
  });

  it.each([
    [{ profile: WIDE, pool: 'tape' }, 'too few disks'],
    [{ profile: { k: 8, m: 4 } }, 'too few disks'],
    [{ profile: { k: 7, m: 2 } }, 'the loss of a zone'],
    [{ profile: { k: 1, m: 1 } }, 'plain copies'],
  ])('cannot have %j', (placement, problem) => {
    expect(classProblem(withGlacier(map, placement), 'GLACIER')).toContain(problem);
  });
});
