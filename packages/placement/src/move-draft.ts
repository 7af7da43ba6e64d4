import { addTo, countEach, groupBy } from '@azimuth/common';

import type { ClusterMap, DiskEntry, DiskId, NodeId, PlacementGroup } from './cluster-map';
import { disksInService } from './place-slots';
import { nodesBesideDomain, promisedNodesOf, zoneConditionProblem } from './zone-condition';

/** Backfills fill a disk only to this fraction of its capacity, unless no other has free space. */
export const FILL_MAX = 0.9;
/** A cluster may run `backfillsMax` concurrent backfills for every this many disks. */
const DISKS_PER_BUDGET = 16;
/**
 * The size that the planner assumes for an empty placement group on each of its disks, as a
 * fraction of the smallest disk. It stands for future writes, so empty groups are spread too.
 */
const EMPTY_SLOT_SHARE = 1 / 5_000;

/** A planned move of one shard position (`slot`) of a placement group to another disk. */
export interface SlotMove {
  readonly pgId: number;
  readonly slot: number;
  readonly targetDiskId: DiskId;
  readonly reason: string;
}

/** Move priority. An `urgent` move restores lost shards and never waits for a `voluntary` one. */
export type MoveKind = 'urgent' | 'voluntary';

interface TargetRules {
  /** The placement group must survive this many node losses in addition to a zone. */
  readonly floor: number;
  readonly reason: string;
  /** Restricts the move to this target disk. */
  readonly only?: DiskEntry;
}

interface Target {
  readonly disk: DiskEntry;
  readonly rank: readonly number[];
}

/** The limit on concurrent backfills in a cluster of `disks` disks. Urgent ones count apart. */
export function movesAtOnce(disks: number, backfillsMax: number): number {
  return backfillsMax * Math.max(1, Math.floor(disks / DISKS_PER_BUDGET));
}

/** Builds a plan of backfills, choosing their target disks within the concurrency limits. */
export class MoveDraft {
  readonly map: ClusterMap;
  readonly moves: SlotMove[] = [];
  /** The capacity of the largest disk in service. */
  readonly largestBytes: number;
  readonly #backfillsMax: number;
  readonly #emptySlotBytes: number;
  /** The disks that shards may be moved to: all disks in service. */
  readonly #targets: ReadonlyMap<DiskId, DiskEntry>;
  readonly #targetsOfNodes: readonly (readonly DiskEntry[])[];
  /** The bytes on each disk, with those that are on their way to it. */
  readonly #bytes = new Map<DiskId, number>();
  readonly #moving = new Set<number>();
  readonly #running = {
    urgent: { count: 0, onDisk: new Map<DiskId, number>() },
    voluntary: { count: 0, onDisk: new Map<DiskId, number>() },
  };

  /** @param backfillsMax the maximum number of concurrent moves per disk */
  constructor(map: ClusterMap, backfillsMax: number) {
    this.map = map;
    this.#backfillsMax = backfillsMax;
    const targets = [...disksInService(map).values()].flat();
    this.#targets = new Map(targets.map((disk) => [disk.diskId, disk]));
    this.#targetsOfNodes = [...groupBy(targets, ({ nodeId }) => nodeId).values()];
    const capacities = targets.map(({ capacityBytes }) => capacityBytes);
    this.largestBytes = Math.max(1, ...capacities);
    const smallestBytes = Math.max(1, Math.min(this.largestBytes, ...capacities));
    this.#emptySlotBytes = Math.ceil(smallestBytes * EMPTY_SLOT_SHARE);
    for (const group of map.groups.values()) {
      const bytes = this.slotBytes(group);
      for (const diskId of group.slots) addTo(this.#bytes, diskId, bytes);
      if (group.backfill !== null) addTo(this.#bytes, group.backfill.targetDiskId, bytes);
    }
    // Use a disk's reported usage if higher: it may hold data outside these placement groups.
    for (const [diskId, usedBytes] of map.usage?.diskBytes ?? []) {
      this.#bytes.set(diskId, Math.max(usedBytes, this.#bytes.get(diskId) ?? 0));
    }
  }

  /** Estimated bytes that a placement group takes on each of its disks, padded to never be 0. */
  slotBytes({ pgId }: PlacementGroup): number {
    return (this.map.usage?.slotBytes.get(pgId) ?? 0) + this.#emptySlotBytes;
  }

  /** Counts a backfill against the concurrency limit of disk `to`, and of `from` if `voluntary`. */
  count(kind: MoveKind, from: DiskId, to: DiskId): void {
    const { urgent, voluntary } = this.#running;
    for (const running of kind === 'urgent' ? [urgent, voluntary] : [voluntary]) {
      running.count += 1;
      addTo(running.onDisk, to);
    }
    if (kind === 'voluntary') addTo(voluntary.onDisk, from);
  }

  /** True while no backfill is running or planned. */
  get isAtRest(): boolean {
    return this.#running.voluntary.count === 0;
  }

  hasCapacity(kind: MoveKind): boolean {
    return this.#running[kind].count < movesAtOnce(this.#targets.size, this.#backfillsMax);
  }

  isBusy(kind: MoveKind, diskId: DiskId): boolean {
    return (this.#running[kind].onDisk.get(diskId) ?? 0) >= this.#backfillsMax;
  }

  /** True for a disk in service that can be the target of one more non-urgent backfill. */
  mayTake(diskId: DiskId): boolean {
    return this.#targets.has(diskId) && !this.isBusy('voluntary', diskId);
  }

  /** True when this plan moves a shard slot of the placement group. */
  isMoving({ pgId }: PlacementGroup): boolean {
    return this.#moving.has(pgId);
  }

  /** Plans to move shard `slot` of `group`. False if no disk fits or too many moves are active. */
  move(kind: MoveKind, group: PlacementGroup, slot: number, rules: TargetRules): boolean {
    const from = group.slots[slot] ?? '';
    if (this.isMoving(group) || !this.hasCapacity(kind)) return false;
    if (kind === 'voluntary' && this.isBusy(kind, from)) return false;
    const target = this.#chooseTarget(kind, group, slot, rules);
    if (target === null || this.isBusy(kind, target.disk.diskId)) return false;
    const { diskId: targetDiskId } = target.disk;
    const bytes = this.slotBytes(group);
    // A rebalancing move (`rules.only`) is optional, so skip it if it would overfill its target.
    if (rules.only !== undefined && this.#fillOf(target.disk, bytes) > FILL_MAX) return false;
    this.count(kind, from, targetDiskId);
    this.#moving.add(group.pgId);
    addTo(this.#bytes, targetDiskId, bytes);
    const reason = `${rules.reason}; ${describeTarget(target)}`;
    this.moves.push({ pgId: group.pgId, slot, targetDiskId, reason });
    return true;
  }

  /** True if the shard slot can move to some disk, now or once other moves have finished. */
  hasTarget(group: PlacementGroup, slot: number): boolean {
    return this.#chooseTarget('urgent', group, slot, { floor: 0 }) !== null;
  }

  /**
   * Returns the best disk to move a placement group's shard `slot` to. Prefers, in this order, one
   * that keeps the promised fault tolerance, is in the shard's zone, is on the node with the fewest
   * of the group's shards, has room, is not busy with other moves, and is emptiest. Null if no disk
   * lets the group survive losing a zone plus `floor` nodes.
   */
  #chooseTarget(
    kind: MoveKind,
    group: PlacementGroup,
    slot: number,
    { floor, only }: Omit<TargetRules, 'reason'>,
  ): Target | null {
    const { map } = this;
    const { profile, slots, zone } = group;
    const ownZone = map.disks.get(slots[slot] ?? '')?.zone;
    const others = slots.filter((_, index) => index !== slot);
    const onNode = countEach<NodeId | undefined>(others.map((id) => map.disks.get(id)?.nodeId));
    let best: DiskEntry | null = null;
    let bestRank = [Number.POSITIVE_INFINITY];
    for (const disks of only === undefined ? this.#targetsOfNodes : [[only]]) {
      const first = disks[0] as DiskEntry;
      const locality = [first.zone === ownZone ? 0 : 1, onNode.get(first.nodeId) ?? 0];
      if (isBetter(bestRank.slice(0, 3), [0, ...locality])) continue;
      // Try only the node's best disk: the costly fault tolerance checks are the same for all.
      const free = this.#bestOfNode(kind, group, disks, others);
      if (free === null) continue;
      if (!isBetter([0, ...locality, ...free.rank], bestRank)) continue;
      const moved = slots.with(slot, free.disk.diskId);
      if (zoneConditionProblem(map, profile, moved, zone) !== null) continue;
      const survived = nodesBesideDomain(map, profile, moved, zone);
      if (survived < floor) continue;
      const rank = [Math.max(0, promisedNodesOf(map, group) - survived), ...locality, ...free.rank];
      if (isBetter(rank, bestRank)) [best, bestRank] = [free.disk, rank];
    }
    return best === null ? null : { disk: best, rank: bestRank };
  }

  #bestOfNode(
    kind: MoveKind,
    group: PlacementGroup,
    disks: readonly DiskEntry[],
    taken: readonly DiskId[],
  ): Target | null {
    const { onDisk } = this.#running[kind];
    const bytes = this.slotBytes(group);
    let best: Target | null = null;
    for (const disk of disks) {
      if (taken.includes(disk.diskId)) continue;
      const moves = onDisk.get(disk.diskId) ?? 0;
      const fill = this.#fillOf(disk, bytes);
      const busy = moves >= this.#backfillsMax ? 2 : Math.min(1, moves);
      const rank = [fill > FILL_MAX ? 1 : 0, busy, fill];
      if (best === null || isBetter(rank, best.rank)) best = { disk, rank };
    }
    return best;
  }

  #fillOf({ diskId, capacityBytes }: DiskEntry, addedBytes: number): number {
    return ((this.#bytes.get(diskId) ?? 0) + addedBytes) / Math.max(1, capacityBytes);
  }
}

/**
 * How many node losses, on top of a zone loss, a placement group must still survive after a
 * non-urgent move of shards to another disk: as many as now, capped at the configured number.
 */
export function keptNodes(map: ClusterMap, group: PlacementGroup): number {
  const promised = promisedNodesOf(map, group);
  if (promised === 0) return 0;
  const now = nodesBesideDomain(map, group.profile, group.slots, group.zone);
  return Math.max(0, Math.min(promised, now));
}

function isBetter(rank: readonly number[], than: readonly number[]): boolean {
  const at = rank.findIndex((value, index) => value !== than[index]);
  return at !== -1 && (rank[at] ?? 0) < (than[at] ?? 0);
}

function describeTarget({ disk, rank }: Target): string {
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
