import { addTo, countEach, groupBy } from '@azimuth/common';

import { kindOfProfile } from './choose-write-group';
import {
  intentKey,
  isDiskReadable,
  isDiskWritable,
  isGroupWhole,
  leavingIntent,
} from './cluster-map';
import type {
  ClusterMap,
  DiskEntry,
  DiskId,
  PlacementGroup,
  StorageNodeEntry,
} from './cluster-map';
import { addLoad, disksInService } from './place-slots';
import type { DiskLoad, DisksByDomain } from './place-slots';
import { nodesBesideDomain, promisedNodesOf, zoneConditionProblem } from './zone-condition';

export interface MoveOptions {
  /** Backfills that run at a time. */
  readonly backfillsMax: number;
  /**
   * True once the set of nodes has settled (no new node for half a minute). Before that, a cluster
   * without normal groups waits for its other nodes instead of opening reduced groups. A cluster
   * with normal groups does not wait. Also, no slot moves only to even out the disks.
   */
  readonly isSettled: boolean;
  /** The cluster's time, on the same clock as `downSinceMs` of nodes. */
  readonly nowMs: number;
  /** After a node is down for this long, its slots move, unless its whole zone is down. */
  readonly nodeGraceMs: number;
  /** Groups whose move keeps failing, as the curator reports. */
  readonly stuckGroups?: ReadonlySet<number>;
}

/**
 * A slot that should move to another disk. The reason explains why it leaves its disk and why it
 * goes to the target.
 */
export interface SlotMove {
  readonly pgId: number;
  readonly slot: number;
  readonly targetDiskId: DiskId;
  readonly reason: string;
}

/** Lower goes first: lost data, then data that may be lost, then slots that only leave. */
interface Leave {
  readonly urgency: 0 | 1 | 2;
  readonly reason: string;
}

/**
 * Plans the slots to move now. At most `backfillsMax` moves run at the same time, including those
 * already started. All progress is in the map, so the next leader can continue. The order is:
 *
 * M1 away from disks that will not return: lost, fenced, in a retired zone, or on a node that is
 *    down for longer than the grace period;
 * M2 away from disks that an operator drains or replaces, or that are in another pool;
 * M3 to disks with which a group survives more, while it survives less than promised;
 * M4 to disks that hold less than their share by capacity, once every group is whole.
 *
 * M5: a move that cannot finish never delays M1. It delays M2 to M4 only if its group was whole,
 * so that failing moves cannot seal all healthy groups.
 *
 * After a move of M2 to M4, a group survives at least as much as before, or as much as promised.
 * Each step of M3 and M4 reduces a bounded sum (the gap to the promise; the load of each slot's
 * disk), so the planning ends.
 */
export function planMoves(
  map: ClusterMap,
  options: MoveOptions,
  load: DiskLoad,
): readonly SlotMove[] {
  const groups = [...map.groups.values()].sort((a, b) => a.pgId - b.pgId);
  const started = groups.filter(
    (group) =>
      group.backfill !== null &&
      isDiskWritable(map, group.backfill.targetDiskId) &&
      hasSources(map, group),
  );
  const stuck = started.filter(({ pgId }) => options.stuckGroups?.has(pgId) === true);
  const running = started.length - stuck.length;
  const stuckWhole = stuck.filter(({ slots }) =>
    slots.every((id) => isDiskReadable(map, id)),
  ).length;
  const disks = disksInService(map);
  const draft: MoveDraft = { map, options, load, disks, running, stuckWhole, moves: [] };
  planLeaving(draft, groups);
  if (draft.moves.length > 0 || running + stuckWhole > 0) return draft.moves;
  const normal = groups.filter(({ isReduced, state }) => !isReduced && state === 'active');
  if (!options.isSettled || normal.some((group) => !isGroupWhole(map, group))) return draft.moves;
  planSpread(draft, normal);
  if (draft.moves.length === 0) planEvenUse(draft, normal);
  return draft.moves;
}

interface MoveDraft {
  readonly map: ClusterMap;
  readonly options: MoveOptions;
  readonly load: DiskLoad;
  readonly disks: DisksByDomain;
  /**
   * Number of active backfills. A backfill that is stuck, or whose target is out, does not count.
   */
  readonly running: number;
  /** Number of stuck backfills in groups that can read all their slots (M5). */
  readonly stuckWhole: number;
  readonly moves: SlotMove[];
}

function hasRoom({ options, moves, running, stuckWhole }: MoveDraft, isUrgent = false): boolean {
  return running + (isUrgent ? 0 : stuckWhole) + moves.length < options.backfillsMax;
}

/** False when too few slots of the group can be read to move any of them. */
export function hasSources(map: ClusterMap, { slots, profile }: PlacementGroup): boolean {
  return slots.filter((diskId) => isDiskReadable(map, diskId)).length >= profile.k;
}

function addMove(draft: MoveDraft, group: PlacementGroup, slot: number, to: Target): void {
  addLoad(draft.load, draft.map, to.disk.diskId);
  const { pgId } = group;
  draft.moves.push({ pgId, slot, targetDiskId: to.disk.diskId, reason: to.reason });
}

/**
 * True for a disk on which a backfill cannot be finished. The backfill may then go to another disk.
 */
export function isUnfitTarget(map: ClusterMap, diskId: DiskId): boolean {
  // A full disk may stay full. The shards that it already received become strays and are deleted.
  const disk = map.disks.get(diskId);
  if (disk?.state !== 'online' || disk.pool !== map.pool) return true;
  return !isDiskReadable(map, diskId) || leavingIntent(map, diskId) !== null;
}

/**
 * True for a group with a slot that moves or will move, without regard to the grace periods of
 * nodes.
 */
export function hasSlotToMove(map: ClusterMap, group: PlacementGroup): boolean {
  if (group.backfill !== null) return true;
  return group.slots.some((diskId) => reasonToLeave(map, diskId, NO_GRACE) !== null);
}

const NO_GRACE = { nowMs: 0, nodeGraceMs: Number.POSITIVE_INFINITY };

/** M1 and M2. */
function planLeaving(draft: MoveDraft, groups: readonly PlacementGroup[]): void {
  const { map, options } = draft;
  const leaving = groups.flatMap((group) => {
    const target = group.backfill?.targetDiskId ?? null;
    if (target !== null && mayArrive(map, target, options)) return [];
    const slots = group.backfill === null ? [...group.slots.keys()] : [group.backfill.slot];
    return slots.flatMap((slot) => {
      const diskId = group.slots[slot] ?? '';
      const leave = reasonToLeave(map, diskId, options);
      if (leave !== null) return [{ group, slot, ...leave }];
      if (group.backfill === null) return [];
      // The old disk is healthy again, but the group stays sealed until the slot has reached a new
      // disk.
      return [{ group, slot, urgency: 2 as const, reason: 'the target disk of its move is lost' }];
    });
  });
  leaving.sort((a, b) => a.urgency - b.urgency || a.group.pgId - b.group.pgId || a.slot - b.slot);
  const planned = new Set<number>();
  for (const { group, slot, urgency, reason } of leaving) {
    if (!hasRoom(draft, urgency < 2)) return;
    if (planned.has(group.pgId) || !hasSources(map, group)) continue;
    const floor = urgency === 2 ? keptNodes(map, group) : 0;
    const target = chooseTarget(draft, group, slot, { floor, reason });
    if (target === null) continue;
    planned.add(group.pgId);
    addMove(draft, group, slot, target);
  }
}

/**
 * Returns the groups in one zone with a slot that must leave its disk but fits on no other disk of
 * the zone, with the reason. The blobs of these groups must be copied instead.
 */
export function stuckInZone(
  map: ClusterMap,
  options: MoveOptions,
  load: DiskLoad,
): ReadonlyMap<number, string> {
  const stuck = new Map<number, string>();
  const choices = { map, load, disks: disksInService(map) };
  for (const group of map.groups.values()) {
    const { pgId, zone, backfill } = group;
    if (zone === undefined || backfill !== null) continue;
    for (const [slot, diskId] of group.slots.entries()) {
      const reason = reasonToLeave(map, diskId, options)?.reason ?? null;
      if (reason === null) continue;
      if (chooseTarget(choices, group, slot, { floor: 0, reason }) !== null) continue;
      stuck.set(pgId, `${reason}; no other disk of zone ${zone} can take slot ${slot}`);
      break;
    }
  }
  return stuck;
}

/**
 * True while a backfill should wait for its target: the disk accepts data, or will do so again
 * soon.
 */
function mayArrive(map: ClusterMap, target: DiskId, options: MoveOptions): boolean {
  return map.disks.get(target)?.state !== 'full' && reasonToLeave(map, target, options) === null;
}

/** Returns why a slot should leave a disk; null when it may stay. */
export function reasonToLeave(
  map: ClusterMap,
  diskId: DiskId,
  { nowMs, nodeGraceMs }: Pick<MoveOptions, 'nowMs' | 'nodeGraceMs'>,
): Leave | null {
  const disk = map.disks.get(diskId);
  if (disk === undefined || disk.state === 'lost') {
    return { urgency: 0, reason: `disk ${diskId} is lost` };
  }
  if (disk.state === 'fenced') return { urgency: 0, reason: `disk ${diskId} is fenced` };
  const intent = leavingIntent(map, diskId);
  const node = map.nodes.get(disk.nodeId);
  if (intent !== null) {
    const urgency = intent.kind === 'retire' || node?.state !== 'up' ? 0 : 2;
    return { urgency, reason: `${intent.scope} ${intent.name}: ${intent.kind}` };
  }
  const downMs = node === undefined ? null : downForMs(map, node, nowMs);
  if (downMs !== null && downMs > nodeGraceMs) {
    return { urgency: 1, reason: `node ${disk.nodeId} is down for ${minutes(downMs)}` };
  }
  return disk.pool === map.pool
    ? null
    : { urgency: 2, reason: `disk ${diskId} is in another pool` };
}

/**
 * Returns how long a node is down. Null while it is up, and while its whole zone is down: the
 * reboot of a zone must not start a repair storm, and only an operator knows whether the zone is
 * lost for good.
 */
function downForMs(map: ClusterMap, node: StorageNodeEntry, nowMs: number): number | null {
  if (node.state === 'up' || node.downSinceMs === undefined) return null;
  if (map.intents?.get(intentKey('zone', node.zone))?.kind === 'maintenance') return null;
  const isZoneUp = [...map.nodes.values()].some(
    ({ zone, state }) => zone === node.zone && state === 'up',
  );
  return isZoneUp || map.settings.zones.length === 1 ? nowMs - node.downSinceMs : null;
}

/**
 * Returns how much longer the slots of a node that is down wait for its return; 0 when they move.
 * Null while the node is up, and while only its return or an operator can end the wait.
 */
export function graceLeftMs(
  map: ClusterMap,
  node: StorageNodeEntry,
  { nowMs, nodeGraceMs }: Pick<MoveOptions, 'nowMs' | 'nodeGraceMs'>,
): number | null {
  const downMs = downForMs(map, node, nowMs);
  return downMs === null ? null : Math.max(0, nodeGraceMs - downMs);
}

function minutes(durationMs: number): string {
  return `${Math.floor(durationMs / 60_000)} min`;
}

/**
 * Returns how many nodes a group must still survive in addition to a zone after a voluntary move:
 * as many as now, but not more than promised.
 */
function keptNodes(map: ClusterMap, group: PlacementGroup): number {
  const now = nodesBesideDomain(map, group.profile, group.slots, group.zone);
  return Math.max(0, Math.min(promisedNodesOf(map, group), now));
}

interface Target {
  readonly disk: DiskEntry;
  readonly reason: string;
}

/**
 * Returns the best disk for a slot. The order of preference is: the group survives what is
 * promised, the disk is in the same zone, its node has the fewest other slots of the group, the
 * disk has the least load. Null when every disk would violate the zone condition or let the group
 * survive fewer than `floor` nodes in addition to a zone.
 */
function chooseTarget(
  { map, load, disks }: Pick<MoveDraft, 'map' | 'load' | 'disks'>,
  group: PlacementGroup,
  slot: number,
  rules: {
    readonly floor: number;
    readonly reason: string;
    readonly isWanted?: (disk: DiskEntry) => boolean;
  },
): Target | null {
  const zone = map.disks.get(group.slots[slot] ?? '')?.zone;
  const others = group.slots.filter((_, index) => index !== slot);
  const promised = promisedNodesOf(map, group);
  let best: DiskEntry | null = null;
  let bestRank: readonly number[] = [];
  for (const disk of [...disks.values()].flat()) {
    if (rules.isWanted?.(disk) === false) continue;
    const slots = group.slots.with(slot, disk.diskId);
    if (zoneConditionProblem(map, group.profile, slots, group.zone) !== null) continue;
    const survived = nodesBesideDomain(map, group.profile, slots, group.zone);
    if (survived < rules.floor) continue;
    const rank = [
      Math.max(0, promised - survived),
      disk.zone === zone ? 0 : 1,
      others.filter((diskId) => map.disks.get(diskId)?.nodeId === disk.nodeId).length,
      load.get(disk.diskId) ?? 0,
    ];
    if (best !== null && !isBetter(rank, bestRank)) continue;
    best = disk;
    bestRank = rank;
  }
  if (best === null) return null;
  return { disk: best, reason: `${rules.reason}; ${describeTarget(best, bestRank)}` };
}

function isBetter(rank: readonly number[], than: readonly number[]): boolean {
  for (const [index, value] of rank.entries()) {
    const other = than[index] ?? 0;
    if (value !== other) return value < other;
  }
  return false;
}

function describeTarget(disk: DiskEntry, rank: readonly number[]): string {
  const [deficit = 0, isOtherZone = 0, onNode = 0] = rank;
  const where = isOtherZone === 0 ? 'in the same zone' : `in zone ${disk.zone}`;
  const node =
    onNode === 0
      ? 'on a node with no slot of the group'
      : 'on a node with other slots of the group';
  const less =
    deficit > 0 ? '; the group cannot survive a zone and one more node until a node joins' : '';
  return `the least loaded disk ${where}, ${node}${less}`;
}

/** M3. */
function planSpread(draft: MoveDraft, groups: readonly PlacementGroup[]): void {
  const { map } = draft;
  for (const group of groups) {
    if (!hasRoom(draft)) return;
    const now = nodesBesideDomain(map, group.profile, group.slots, group.zone);
    if (now >= promisedNodesOf(map, group)) continue;
    for (const slot of group.slots.keys()) {
      const reason = `group ${group.pgId} survives less than is promised`;
      const target = chooseTarget(draft, group, slot, { floor: now + 1, reason });
      if (target === null) continue;
      addMove(draft, group, slot, target);
      break;
    }
  }
}

/**
 * M4. Moves a slot from the fullest disk to one that is less full even with this slot. The measure
 * is slots for each byte of capacity, counted among groups of the same kind and zone, because their
 * slots are similar. A move must gain at least half a slot of the larger disk. Otherwise disks of
 * almost equal size would exchange slots without benefit.
 */
function planEvenUse(draft: MoveDraft, groups: readonly PlacementGroup[]): void {
  const { map } = draft;
  const families = groupBy(
    groups,
    ({ profile, zone }) => `${kindOfProfile(profile)}/${zone ?? ''}`,
  );
  for (const ofKind of families.values()) {
    const slots = countEach(ofKind.flatMap((group) => group.slots));
    const loadOf = (diskId: DiskId, added = 0): number =>
      ((slots.get(diskId) ?? 0) + added) / Math.max(1, map.disks.get(diskId)?.capacityBytes ?? 1);
    const moved = new Set<number>();
    while (hasRoom(draft)) {
      const move = bestEvenMove(draft, ofKind, { loadOf, moved });
      if (move === null) break;
      const { group, slot, target } = move;
      moved.add(group.pgId);
      addTo(slots, group.slots[slot] ?? '', -1);
      addTo(slots, target.disk.diskId);
      addMove(draft, group, slot, target);
    }
  }
}

function bestEvenMove(
  draft: MoveDraft,
  groups: readonly PlacementGroup[],
  state: {
    readonly loadOf: (diskId: DiskId, added?: number) => number;
    readonly moved: ReadonlySet<number>;
  },
): { readonly group: PlacementGroup; readonly slot: number; readonly target: Target } | null {
  const { map } = draft;
  const { loadOf, moved } = state;
  const sources = [...map.disks.values()]
    .filter(({ diskId }) => loadOf(diskId) > 0)
    .sort((a, b) => loadOf(b.diskId) - loadOf(a.diskId) || (a.diskId < b.diskId ? -1 : 1));
  for (const source of sources) {
    const gainMin = 0.5 / Math.max(1, source.capacityBytes);
    const isLower = (disk: DiskEntry): boolean =>
      loadOf(source.diskId) - loadOf(disk.diskId, 1) >=
      Math.min(gainMin, 0.5 / Math.max(1, disk.capacityBytes));
    const lower = [...draft.disks.values()].flat().filter(isLower);
    if (lower.length === 0) continue;
    for (const group of groups) {
      const slot = moved.has(group.pgId) ? -1 : group.slots.indexOf(source.diskId);
      if (slot === -1) continue;
      const isWanted = (disk: DiskEntry): boolean =>
        lower.includes(disk) && isAsSpread(map, group, { from: source, to: disk });
      const floor = keptNodes(map, group);
      const reason = `disk ${source.diskId} holds more than its share`;
      const target = chooseTarget(draft, group, slot, { floor, reason, isWanted });
      if (target !== null) return { group, slot, target };
    }
  }
  return null;
}

/**
 * True when the slots of the group are spread at least as evenly over zones and nodes after the
 * move.
 */
function isAsSpread(
  map: ClusterMap,
  group: PlacementGroup,
  { from, to }: { readonly from: DiskEntry; readonly to: DiskEntry },
): boolean {
  const disks = group.slots
    .map((diskId) => map.disks.get(diskId))
    .filter((disk) => disk !== undefined && disk !== from);
  const inZone = (zone: string): number => disks.filter((disk) => disk?.zone === zone).length;
  const onNode = (nodeId: string): number => disks.filter((d) => d?.nodeId === nodeId).length;
  if (onNode(to.nodeId) > onNode(from.nodeId)) return false;
  return to.zone === from.zone || inZone(to.zone) < inZone(from.zone);
}
