import { addTo, counted } from '@azimuth/common';

import { kindOfProfile, profileOfKind } from './choose-write-group';
import type { GroupKind } from './choose-write-group';
import { groupClasses, mapOfClass } from './class-map';
import {
  countSlots,
  intentKey,
  intentsOf,
  isGroupWritable,
  leavingIntent,
  zonesInService,
} from './cluster-map';
import type { ClusterMap, DiskId, IntentKind, IntentScope, PlacementGroup } from './cluster-map';
import { survivalClasses } from './durability';
import { DEFAULT_GROUP_PLAN_OPTIONS } from './group-plan';
import { FILL_MAX, movesAtOnce } from './move-draft';
import { disksInService } from './place-slots';
import { applyPlan, finishBackfills, isEmptyPlan, planGroups } from './plan-groups';
import { hasSources } from './plan-moves';
import { isLostInZone, isToBeEmptied } from './plan-one-zone';
import { reducedProfile } from './reduced-profile';
import { profileProblem, promisedNodes } from './zone-condition';

/** A request to take a disk, node or zone out of service or, if `kind` is null, to put it back. */
export interface TopologyChange {
  readonly scope: IntentScope;
  readonly name: string;
  readonly kind: IntentKind | null;
}

export interface ForecastMove {
  readonly pgId: number;
  readonly slot: number;
  readonly from: DiskId;
  readonly to: DiskId;
  readonly reason: string;
  /** Estimated bytes to move between the two disks. Null when unknown. */
  readonly sizeBytes: number | null;
}

export type TopologyForecast = ReturnType<typeof forecastTopology>;

/** Most runs of the placement planner in one forecast, in case it does not converge. */
const ROUNDS_MAX = 10_000;

/**
 * Predicts the result of a topology change by running the real planner on a copy of the map until
 * it converges. The result is exact if nothing else changes meanwhile, except in a large cluster.
 * For that, it saves time by starting all moves at once, so the real target disks may differ. Pure.
 */
export function forecastTopology(
  map: ClusterMap,
  change: TopologyChange,
  usedBytes: ReadonlyMap<DiskId, number>,
) {
  const start = withIntent(map, change);
  const run = runToConvergence(start, { isEven: change.kind === null, usedBytes });
  const { after } = run;
  const lost = [...after.groups.values()].filter((group) => isLostInZone(after, group));
  const isOfChange = (diskId: DiskId): boolean =>
    intentsOf(start, diskId).some(
      ({ scope, name }) => scope === change.scope && name === change.name,
    );
  const leaving = new Set(
    [...start.disks.keys()].filter((id) => isOfChange(id) && leavingIntent(start, id) !== null),
  );
  const stuck = [...after.groups.values()]
    .filter((group) => group.slots.some((id) => leaving.has(id)) && !lost.includes(group))
    .flatMap(({ pgId, slots }) =>
      slots.flatMap((from, slot) => (leaving.has(from) ? [{ pgId, slot, from }] : [])),
    );
  return {
    ...run,
    /** The placement group slots that cannot leave their disk, as no other disk can take them. */
    stuck,
    /** One-zone placement groups whose disks will not return. Their blobs are lost. */
    lost: lost.map(({ pgId }) => pgId),
    meanwhile: survivalMeanwhile(start, run.moves),
    /** The reasons to refuse the change; empty when it is allowed. */
    problems: problemsOf(start, change, { ...run, stuck, usedBytes }),
  };
}

function withIntent(map: ClusterMap, change: TopologyChange): ClusterMap {
  const intents = new Map(map.intents);
  const { scope, name, kind } = change;
  if (kind === null) intents.delete(intentKey(scope, name));
  else intents.set(intentKey(scope, name), { scope, name, kind, sinceMs: 0 });
  return { ...map, intents };
}

/**
 * Returns why a change to a zone would leave too few zones to survive the loss of one, or null. The
 * state machine checks this too, so that two concurrent changes cannot bypass it.
 */
export function zoneIntentProblem(map: ClusterMap, change: TopologyChange): string | null {
  const { scope, name, kind } = change;
  if (scope !== 'zone' || kind === null) return null;
  const after = withIntent(map, change);
  if (kind === 'maintenance') {
    const other = map.settings.zones.find(
      (zone) => zone !== name && map.intents?.get(intentKey('zone', zone)) !== undefined,
    );
    return other === undefined ? null : `zone ${other} is already out of service`;
  }
  const zones = zonesInService(after);
  const erasure = groupClasses(map).map((name) => mapOfClass(map, name).settings.erasureProfile);
  for (const profile of [...erasure, map.settings.replicaProfile]) {
    const problem =
      zones.length < 2
        ? 'with one zone nothing survives its loss'
        : profileProblem(profile, zones.length, promisedNodes(map));
    if (problem !== null) return `too few zones would remain: ${problem}`;
  }
  return null;
}

type StuckSlots = readonly { readonly pgId: number; readonly slot: number }[];

interface Run {
  readonly moves: readonly ForecastMove[];
  /** Number of placement groups that the topology change creates. */
  readonly opened: number;
  /** Ids of the placement groups that the topology change removes, after moving their blobs. */
  readonly emptied: readonly number[];
  /** The cluster map after all planned shard slot moves have finished. */
  readonly after: ClusterMap;
}

function runToConvergence(
  start: ClusterMap,
  options: { readonly isEven: boolean; readonly usedBytes: ReadonlyMap<DiskId, number> },
): Run {
  const moves: ForecastMove[] = [];
  const emptied: number[] = [];
  let opened = 0;
  const sizeOf = slotBytesOf(start, options.usedBytes);
  let map = start;
  const { backfillsMax } = DEFAULT_GROUP_PLAN_OPTIONS;
  const isLarge = movesAtOnce(map.disks.size, backfillsMax) > backfillsMax;
  for (let round = 0; round < ROUNDS_MAX; round += 1) {
    const plan = planGroups(map, {
      ...DEFAULT_GROUP_PLAN_OPTIONS,
      backfillsMax: isLarge ? Number.MAX_SAFE_INTEGER : backfillsMax,
      isSettled: options.isEven,
      nowMs: 0,
      drainedGroups: groupsToEmpty(map),
    });
    if (isEmptyPlan(plan) && ![...map.groups.values()].some((group) => group.backfill !== null)) {
      break;
    }
    for (const { pgId, slot, targetDiskId: to, reason } of plan.backfill) {
      const from = map.groups.get(pgId)?.slots[slot] ?? '';
      moves.push({ pgId, slot, from, to, reason, sizeBytes: sizeOf(pgId, slot) });
    }
    opened += plan.open.length;
    emptied.push(...plan.remove.map(({ pgId }) => pgId));
    map = finishBackfills(applyPlan(map, plan));
  }
  return { moves, opened, emptied, after: map };
}

/** The placement groups that must be evacuated and have enough readable disks for that. */
function groupsToEmpty(map: ClusterMap): ReadonlySet<number> {
  const groups = [...map.groups.values()].filter(
    (group) => isToBeEmptied(group) && hasSources(map, group),
  );
  return new Set(groups.map(({ pgId }) => pgId));
}

/**
 * Returns a lookup of the bytes that a placement group stores on its disk number `slot`. Without
 * measurements, it divides the disk's used bytes evenly among its placement groups.
 */
function slotBytesOf(
  map: ClusterMap,
  usedBytes: ReadonlyMap<DiskId, number>,
): (pgId: number, slot: number) => number | null {
  const { usage, groups } = map;
  if (usage !== undefined) return (pgId) => usage.slotBytes.get(pgId) ?? 0;
  const counts = countSlots(groups.values());
  return (pgId, slot) => {
    const diskId = groups.get(pgId)?.slots[slot] ?? '';
    const used = usedBytes.get(diskId);
    return used === undefined ? null : Math.ceil(used / (counts.get(diskId) ?? 1));
  };
}

/** Counts the placement groups that are being moved, by their fault tolerance during the move. */
function survivalMeanwhile(map: ClusterMap, moves: readonly ForecastMove[]) {
  const moving = [...new Set(moves.map(({ pgId }) => pgId))].flatMap(
    (pgId) => map.groups.get(pgId) ?? [],
  );
  const counts = new Map<string, number>();
  for (const { groups, survival } of survivalClasses(map, moving))
    addTo(counts, survival.text, groups.length);
  return [...counts].map(([text, groups]) => ({ text, groups }));
}

function problemsOf(
  map: ClusterMap,
  change: TopologyChange,
  run: Run & { readonly stuck: StuckSlots; readonly usedBytes: ReadonlyMap<DiskId, number> },
): readonly string[] {
  if (change.kind === null) return [];
  const problems: string[] = [];
  const zoneProblem = zoneIntentProblem(map, change);
  if (zoneProblem !== null) problems.push(zoneProblem);
  // With `replace`, the data need not fit on the remaining disks: new hardware will take it.
  if (change.kind !== 'replace') problems.push(...stuckProblems(run.stuck), ...fullDisks(map, run));
  for (const kind of ['erasure', 'replica'] as const) {
    const [problem = null] = groupClasses(map).flatMap(
      (name) =>
        writeProblem(mapOfClass(map, name), mapOfClass(run.after, name), { kind, change }) ?? [],
    );
    if (problem !== null) problems.push(problem);
  }
  return problems;
}

function stuckProblems(stuck: StuckSlots): readonly string[] {
  const [first] = stuck;
  if (first === undefined) return [];
  const groups = new Set(stuck.map(({ pgId }) => pgId)).size;
  return [
    `no disk can take ${counted(stuck.length, 'slot')} of ${counted(groups, 'placement group')} ` +
      'without violating the zone condition or the setting `survive`, ' +
      `for example slot ${first.slot} of group ${first.pgId}`,
  ];
}

function fullDisks(
  map: ClusterMap,
  run: Run & { readonly usedBytes: ReadonlyMap<DiskId, number> },
): readonly string[] {
  const filled = new Map(run.usedBytes);
  for (const { to, sizeBytes } of run.moves) {
    if (sizeBytes !== null) addTo(filled, to, sizeBytes);
  }
  const targets = new Set(run.moves.map(({ to }) => to));
  return [...targets].flatMap((diskId) => {
    const capacityBytes = map.disks.get(diskId)?.capacityBytes ?? 0;
    const bytes = filled.get(diskId);
    if (bytes === undefined || bytes <= FILL_MAX * capacityBytes) return [];
    const percent = Math.round((100 * bytes) / Math.max(1, capacityBytes));
    return [`not enough capacity: disk ${diskId} would be ${percent} % full`];
  });
}

/**
 * Returns why a topology change would stop erasure-coded or replicated (`kind`) writes, or null.
 * Only for a `maintenance` change is it enough that writes can go on with reduced redundancy.
 */
function writeProblem(
  before: ClusterMap,
  after: ClusterMap,
  { kind, change }: { readonly kind: GroupKind; readonly change: TopologyChange },
): string | null {
  const { replicaProfile } = before.settings;
  if (kindOfProfile(profileOfKind(before, kind)) !== kind) return null;
  if (change.kind === 'maintenance') {
    // Whatever `kind` is, writes can go on if replication is possible: they fall back to it.
    if (reducedProfile(disksInService(after), replicaProfile, 'replica') !== null) return null;
    return `${kind} writes could not survive a zone loss with the remaining zones`;
  }
  const isNormal = ({ isReduced, zone, profile: shape }: PlacementGroup): boolean =>
    !isReduced && zone === undefined && kindOfProfile(shape) === kind;
  const ofKind = [...after.groups.values()].filter(isNormal);
  const had = [...before.groups.values()].some(isNormal);
  if (!had || change.kind === 'replace') return null;
  if (ofKind.some((group) => group.state === 'active' && isGroupWritable(after, group)))
    return null;
  return `no fully writable ${kind} group would remain for writes`;
}
