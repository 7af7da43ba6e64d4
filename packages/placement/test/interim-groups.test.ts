import { seededRandom } from '@azimuth/common';

import { chooseWriteGroup, isZoneSafe } from '../src/choose-write-group';
import type { ClusterMap } from '../src/cluster-map';
import { DEFAULT_GROUP_PLAN_OPTIONS } from '../src/group-plan';
import { applyPlan, finishBackfills, planGroups } from '../src/plan-groups';
import { buildMap } from './map-builder';
import type { NodeSketch } from './map-builder';

const OPTIONS = {
  ...DEFAULT_GROUP_PLAN_OPTIONS,
  isSettled: true,
  nowMs: 0,
  drainedGroups: new Set<number>(),
};

/** Adds one node with one disk for each letter, which is its zone, and carries out all plans. */
function grow(zones: string): ClusterMap {
  let map = buildMap([]);
  const nodes: NodeSketch[] = [];
  for (const zone of zones) {
    nodes.push({ zone });
    const names = [...new Set(nodes.map((node) => node.zone))];
    map = buildMap(nodes, {
      zones: names,
      erasureProfile: { k: 2, m: 1 },
      groups: [...map.groups.values()],
    });
    map = { ...map, settings: { ...map.settings, canGrow: true } };
    for (let round = 0; round < 20; round += 1)
      map = finishBackfills(applyPlan(map, planGroups(map, OPTIONS)));
  }
  return map;
}

it.each([
  ['a', { k: 1, m: 0 }, true],
  ['aa', { k: 1, m: 1 }, true],
  ['aaa', { k: 2, m: 1 }, true],
  ['ab', { k: 1, m: 1 }, false],
  ['abc', { k: 2, m: 1 }, false],
])(
  'Z4: a cluster that has grown to the nodes %s writes large blobs as %j',
  (zones, profile, isInterim) => {
    const map = grow(zones);
    const group = chooseWriteGroup(map, {
      kind: 'erasure',
      isSuspect: () => false,
      random: seededRandom(1),
    });
    expect(group?.profile).toEqual(profile);
    expect(isZoneSafe(map, group!, [])).toBe(false);
    const active = [...map.groups.values()].filter(({ state }) => state === 'active');
    expect(active.some(({ interim }) => interim !== undefined)).toBe(isInterim);
    expect(active.some((each) => each.profile.m === 0)).toBe(zones === 'a');
  },
);
