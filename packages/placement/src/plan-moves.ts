import { getOrAdd } from '@azimuth/common';

import { isLossAccepted } from './accepted-loss';
import { intentKey, intentsOf, isDiskReadable, isDiskWritable, leavingIntent } from './cluster-map';
import type {
  ClusterMap,
  DiskEntry,
  DiskId,
  PlacementGroup,
  StorageNodeEntry,
} from './cluster-map';
import { keptNodes, MoveDraft } from './move-draft';
import type { MoveKind, SlotMove } from './move-draft';
import { planEvenUse } from './plan-even-use';
import { nodesBesideDomain, promisedNodesOf } from './zone-condition';

export interface MoveOptions {
  /** Backfills that one disk takes part in at a time. See also `movesAtOnce`. */
  readonly backfillsMax: number;
  /**
   * True once no node has joined for half a minute. Until then nothing is rebalanced, and a cluster
   * too small for its k+m waits for more nodes instead of using a code with fewer shards.
   */
  readonly isSettled: boolean;
  /** The cluster's time, on the same clock as `downSinceMs` of nodes. */
  readonly nowMs: number;
  /** After a node is down this long, its shards are rebuilt elsewhere, except in a zone outage. */
  readonly nodeGraceMs: number;
  /** Placement groups whose backfill keeps failing, as reported by the curator. */
  readonly stuckGroups?: ReadonlySet<number>;
}

/** Why shards must leave a disk. Urgency 0 is lost data, 1 is data at risk, 2 is a planned move. */
interface Leave {
  readonly urgency: 0 | 1 | 2;
  readonly reason: string;
}

/**
 * Plans which shard slots (positions in placement groups) move to other disks now. All progress is
 * in the map, so the next leader can continue. In order of priority, slots move:
 *
 * M1 away from disks that will not return: lost, fenced, in a retired zone, or on a node that is
 *    down past the grace period. M1 has its own concurrency limits, so it never waits for the rest;
 * M2 away from disks that an operator drains or replaces, or that are in the wrong pool;
 * M3 to disks that raise a group's fault tolerance, while that is below the configured target;
 * M4 to disks that hold less than their share by capacity, unless a disk has an outage.
 *
 * M5: a move that keeps failing never delays M1. If its group's disks are all readable, it counts
 * against the concurrency limits of M2 to M4. A group takes no writes during a move, so an
 * unlimited number of stuck moves could leave no healthy group to write to.
 *
 * After a move of M2 to M4, a group's fault tolerance is no lower than before, or meets the target.
 * Each step of M3 gets closer to the target, so planning terminates.
 *
 * `isAtRest` is true if no slot moves, and no disk outage holds up planning.
 */
export function planMoves(
  map: ClusterMap,
  options: MoveOptions,
): { readonly moves: readonly SlotMove[]; readonly isAtRest: boolean } {
  const groups = [...map.groups.values()].sort((a, b) => a.pgId - b.pgId);
  const draft = new MoveDraft(map, options.backfillsMax);
  const { moves } = draft;
  for (const group of groups) countStarted(draft, group, options);
  planLeaving(draft, groups, options);
  const normal = groups.filter(({ isReduced, state }) => !isReduced && state === 'active');
  const out = new Set([...map.disks.keys()].filter((diskId) => isOut(map, diskId)));
  if (!draft.isAtRest || normal.some(({ slots }) => slots.some((diskId) => out.has(diskId))))
    return { moves, isAtRest: false };
  if (options.isSettled) planSpread(draft, normal);
  if (options.isSettled && moves.length === 0) planEvenUse(draft, normal);
  return { moves, isAtRest: moves.length === 0 };
}

/** True for an unwritable disk, which pauses rebalancing. Full disks need it, so are exempt. */
function isOut(map: ClusterMap, diskId: DiskId): boolean {
  const isFull = map.disks.get(diskId)?.state === 'full' && isDiskReadable(map, diskId);
  return !isFull && !isDiskWritable(map, diskId);
}

/**
 * Counts `group`'s running backfill against the concurrency limits, unless it would only block
 * other moves (M5): it cannot proceed, or it keeps failing while a disk of `group` is unreadable.
 */
function countStarted(draft: MoveDraft, group: PlacementGroup, options: MoveOptions): void {
  const { map } = draft;
  const { pgId, slots, backfill } = group;
  if (backfill === null) return;
  if (!isDiskWritable(map, backfill.targetDiskId) || !canMove(map, group)) return;
  const from = slots[backfill.slot] ?? '';
  if (options.stuckGroups?.has(pgId) !== true) {
    draft.count(kindOf(reasonToLeave(map, from, options)), from, backfill.targetDiskId);
  } else if (slots.every((diskId) => isDiskReadable(map, diskId))) {
    draft.count('voluntary', from, backfill.targetDiskId);
  }
}

function kindOf(leave: Leave | null): MoveKind {
  return leave !== null && leave.urgency < 2 ? 'urgent' : 'voluntary';
}

/** True if a placement group's shards can be rebuilt, or an operator has accepted their loss. */
export function canMove(map: ClusterMap, group: PlacementGroup): boolean {
  return hasSources(map, group) || isLossAccepted(map, group);
}

/** True if at least k disks of the placement group are readable, enough for a rebuild. */
export function hasSources(map: ClusterMap, { slots, profile }: PlacementGroup): boolean {
  return slots.filter((diskId) => isDiskReadable(map, diskId)).length >= profile.k;
}

/** True if a backfill to this disk cannot finish, and so may be given another target disk. */
export function isUnfitTarget(map: ClusterMap, diskId: DiskId): boolean {
  // A full disk is not `online`, so it counts as unfit: it may never have room again.
  const disk = map.disks.get(diskId);
  if (disk?.state !== 'online' || disk.pool !== map.pool) return true;
  return !isDiskReadable(map, diskId) || leavingIntent(map, diskId) !== null;
}

/** True if one of these placement groups is backfilling, or has a lost, fenced or leaving disk. */
export function hasSlotToMove(map: ClusterMap, groups: readonly PlacementGroup[]): boolean {
  const leaveOf = leavesOf(map, NO_GRACE);
  return groups.some(
    ({ backfill, slots }) => backfill !== null || slots.some((diskId) => leaveOf(diskId) !== null),
  );
}

function leavesOf(map: ClusterMap, grace: Grace): (diskId: DiskId) => Leave | null {
  const leaves = new Map<DiskId, Leave | null>();
  return (diskId) => getOrAdd(leaves, diskId, () => reasonToLeave(map, diskId, grace));
}

type Grace = Pick<MoveOptions, 'nowMs' | 'nodeGraceMs'>;

const NO_GRACE = { nowMs: 0, nodeGraceMs: Number.POSITIVE_INFINITY };

/** Plans the moves away from failed disks (M1) and draining disks (M2). */
function planLeaving(
  draft: MoveDraft,
  groups: readonly PlacementGroup[],
  options: MoveOptions,
): void {
  const { map } = draft;
  const leaveOf = leavesOf(map, options);
  const staying = new Set([...map.disks.keys()].filter((diskId) => leaveOf(diskId) === null));
  const mayMove = groups.filter(
    ({ backfill, slots }) => backfill !== null || !slots.every((id) => staying.has(id)),
  );
  const leaving = mayMove.flatMap((group) => {
    const target = group.backfill?.targetDiskId ?? null;
    if (target !== null && mayArrive(map, target, options)) return [];
    const slots = group.backfill === null ? [...group.slots.keys()] : [group.backfill.slot];
    return slots.flatMap((slot) => {
      const diskId = group.slots[slot] ?? '';
      const leave = leaveOf(diskId);
      if (leave !== null) return [{ group, slot, ...leave }];
      if (group.backfill === null) return [];
      // The backfill lost its target. Pick another, as the group takes no writes until it ends.
      return [{ group, slot, urgency: 2 as const, reason: 'the target disk of its move is lost' }];
    });
  });
  leaving.sort((a, b) => a.urgency - b.urgency || a.group.pgId - b.group.pgId || a.slot - b.slot);
  for (const { group, slot, ...leave } of leaving) {
    const kind = kindOf(leave);
    if (!draft.hasCapacity(kind) || !canMove(map, group)) continue;
    const floor = kind === 'urgent' ? 0 : keptNodes(map, group);
    draft.move(kind, group, slot, { floor, reason: leave.reason });
  }
}

/**
 * Finds the one-zone placement groups that must leave a disk, but have no replacement disk in their
 * zone. Their blobs must be copied to other groups instead. Returns the reason by group id.
 */
export function stuckInZone(map: ClusterMap, options: MoveOptions): ReadonlyMap<number, string> {
  const stuck = new Map<number, string>();
  const leaveOf = leavesOf(map, options);
  let draft: MoveDraft | undefined;
  for (const group of map.groups.values()) {
    const { pgId, zone, backfill } = group;
    if (zone === undefined || backfill !== null) continue;
    for (const [slot, diskId] of group.slots.entries()) {
      const reason = leaveOf(diskId)?.reason ?? null;
      if (reason === null) continue;
      draft ??= new MoveDraft(map, options.backfillsMax);
      if (draft.hasTarget(group, slot)) continue;
      stuck.set(pgId, `${reason}; no other disk of zone ${zone} can take slot ${slot}`);
      break;
    }
  }
  return stuck;
}

/** True if a backfill to `target` may go on: that disk is neither full nor to be evacuated. */
function mayArrive(map: ClusterMap, target: DiskId, options: MoveOptions): boolean {
  return map.disks.get(target)?.state !== 'full' && reasonToLeave(map, target, options) === null;
}

/** Returns why shard slots should move off a disk, and how urgently; null if they may stay. */
export function reasonToLeave(
  map: ClusterMap,
  diskId: DiskId,
  { nowMs, nodeGraceMs }: Grace,
): Leave | null {
  const disk = map.disks.get(diskId);
  if (disk === undefined || disk.state === 'lost') {
    return { urgency: 0, reason: `disk ${diskId} is lost` };
  }
  if (disk.state === 'fenced') return { urgency: 0, reason: `disk ${diskId} is fenced` };
  const intent = leavingIntent(map, diskId);
  const node = map.nodes.get(disk.nodeId);
  if (intent !== null) {
    const urgency = intent.kind === 'retire' || !isDiskReadable(map, diskId) ? 0 : 2;
    return { urgency, reason: `${intent.scope} ${intent.name}: ${intent.kind}` };
  }
  const downMs = node === undefined ? null : downForMs(map, node, nowMs);
  if (downMs !== null && downMs > nodeGraceMs) {
    return { urgency: 1, reason: `node ${disk.nodeId} is down for ${minutes(downMs)}` };
  }
  const diskDownMs = diskDownForMs(map, disk, nowMs);
  if (diskDownMs > nodeGraceMs) {
    return { urgency: 1, reason: `disk ${diskId} is down for ${minutes(diskDownMs)}` };
  }
  return disk.pool === map.pool
    ? null
    : { urgency: 2, reason: `disk ${diskId} is in another pool` };
}

/**
 * Returns how long a node has been down. Null while it is up or its whole zone is down: a zone's
 * reboot must not start a repair storm, and only an operator knows whether a zone is lost.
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
 * Returns the time left until a down node's shards are rebuilt elsewhere; 0 once that is due. Null
 * if no timer runs: the node is up, or its whole zone is down or in maintenance.
 */
export function graceLeftMs(
  map: ClusterMap,
  node: StorageNodeEntry,
  { nowMs, nodeGraceMs }: Grace,
): number | null {
  const downMs = downForMs(map, node, nowMs);
  return downMs === null ? null : Math.max(0, nodeGraceMs - downMs);
}

/** Nodes and disks down for over `nodeGraceMs`. Time affects a plan only through this list. */
export function pastGrace(map: ClusterMap, { nowMs, nodeGraceMs }: Grace): readonly string[] {
  const nodes = [...map.nodes.values()].filter(
    (node) => (downForMs(map, node, nowMs) ?? 0) > nodeGraceMs,
  );
  const disks = [...map.disks.values()].filter(
    (disk) => diskDownForMs(map, disk, nowMs) > nodeGraceMs,
  );
  return [...nodes.map(({ nodeId }) => nodeId), ...disks.map(({ diskId }) => diskId)];
}

/** Returns how long a disk has been down; 0 if it is not, and during maintenance. */
function diskDownForMs(map: ClusterMap, { diskId, downSinceMs }: DiskEntry, nowMs: number): number {
  if (downSinceMs === undefined) return 0;
  return intentsOf(map, diskId).some(({ kind }) => kind === 'maintenance')
    ? 0
    : nowMs - downSinceMs;
}

function minutes(durationMs: number): string {
  return `${Math.floor(durationMs / 60_000)} min`;
}

/** Plans moves that raise a placement group's fault tolerance towards the promised level (M3). */
function planSpread(draft: MoveDraft, groups: readonly PlacementGroup[]): void {
  const { map } = draft;
  for (const group of groups) {
    if (!draft.hasCapacity('voluntary')) return;
    const promised = promisedNodesOf(map, group);
    // `promised` counts the node losses to survive on top of losing one failure domain. A
    // multi-zone group always meets 0. A one-zone group may not: when its zone gains a second node,
    // its failure domain changes from a disk to a node.
    if (promised === 0 && group.zone === undefined) continue;
    const now = nodesBesideDomain(map, group.profile, group.slots, group.zone);
    if (now >= promised) continue;
    const rules = { floor: now + 1, reason: `group ${group.pgId} survives less than is promised` };
    for (const slot of group.slots.keys()) if (draft.move('voluntary', group, slot, rules)) break;
  }
}
