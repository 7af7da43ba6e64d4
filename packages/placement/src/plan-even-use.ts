import { groupBy } from '@azimuth/common';

import { kindOfProfile } from './choose-write-group';
import type { ClusterMap, DiskEntry, DiskId, PlacementGroup, ZoneId } from './cluster-map';
import { keptNodes } from './move-draft';
import type { MoveDraft } from './move-draft';

/** Relative fill difference that the rebalancer ignores, so random writes cause no moves. */
const TOLERANCE = 0.02;

interface HeldSlot {
  readonly group: PlacementGroup;
  readonly slot: number;
  readonly bytes: number;
}

/** What one disk stores of the placement groups that are being rebalanced. */
interface Share {
  readonly disk: DiskEntry;
  readonly slots: HeldSlot[];
  bytes: number;
}

/**
 * Rebalances (M4): moves placement groups' shards from the fullest disks to the emptiest. Fullness
 * counts assigned bytes, not used bytes, because moved shards stay on their old disk for a while.
 * Replicated, erasure-coded and one-zone groups grow at different rates, so each kind is balanced
 * separately.
 *
 * After a move, the target is still emptier than the source was, so planning terminates.
 */
export function planEvenUse(draft: MoveDraft, groups: readonly PlacementGroup[]): void {
  const families = groupBy(
    groups,
    ({ profile, zone }) => `${kindOfProfile(profile)}/${zone ?? ''}`,
  );
  for (const family of families.values()) {
    const shares = sharesOf(draft, family);
    for (let hasMoved = true; hasMoved;) {
      const emptiestFirst = [...shares.values()].sort((a, b) => fillOf(a) - fillOf(b));
      const targets = groupBy(
        emptiestFirst.filter(({ disk }) => draft.mayTake(disk.diskId)),
        ({ disk }) => disk.zone,
      );
      hasMoved = false;
      for (const source of emptiestFirst.reverse()) {
        if (!draft.hasCapacity('voluntary')) return;
        if (draft.isBusy('voluntary', source.disk.diskId)) continue;
        if (relieve(draft, source, targets)) hasMoved = true;
      }
    }
  }
}

function sharesOf(draft: MoveDraft, family: readonly PlacementGroup[]): Map<DiskId, Share> {
  const shares = new Map<DiskId, Share>();
  const inZone = family[0]?.zone;
  for (const disk of draft.map.disks.values()) {
    if (inZone === undefined || disk.zone === inZone)
      shares.set(disk.diskId, { disk, slots: [], bytes: 0 });
  }
  for (const group of family) {
    const bytes = draft.slotBytes(group);
    group.slots.forEach((diskId, slot) => {
      const share = shares.get(diskId);
      if (share === undefined) return;
      share.slots.push({ group, slot, bytes });
      share.bytes += bytes;
    });
  }
  return shares;
}

function fillOf({ bytes, disk }: Share, addedBytes = 0): number {
  return (bytes + addedBytes) / Math.max(1, disk.capacityBytes);
}

/** Plans to move one placement group's shards from `source` to an emptier disk, if possible. */
function relieve(draft: MoveDraft, source: Share, targets: ReadonlyMap<ZoneId, Share[]>): boolean {
  // Skip placement groups with under half the average bytes on this disk: they free too little.
  const bytesMin = source.bytes / source.slots.length / 2;
  const slots = source.slots.filter(
    ({ group, bytes }) => bytes >= bytesMin && !draft.isMoving(group),
  );
  const zones = new Set([source.disk.zone, ...targets.keys()]);
  for (const held of slots.sort((a, b) => b.bytes - a.bytes)) {
    for (const zone of zones) {
      const inZone = targets.get(zone) ?? [];
      const target = moveToOneOf(draft, source, held, inZone);
      if (target === null) continue;
      source.slots.splice(source.slots.indexOf(held), 1);
      source.bytes -= held.bytes;
      target.bytes += held.bytes;
      // Drop the target from the candidates, so that the next moves go to other disks.
      inZone.splice(inZone.indexOf(target), 1);
      return true;
    }
  }
  return false;
}

/** Plans a move to the first suitable of `targets`: the disks of one zone, emptiest first. */
function moveToOneOf(
  draft: MoveDraft,
  source: Share,
  { group, slot, bytes }: HeldSlot,
  targets: readonly Share[],
): Share | null {
  const { map, largestBytes } = draft;
  const { disk: from } = source;
  const fill = fillOf(source);
  // The highest fill ratio that the target may reach, given the larger disk's capacity. It is a
  // margin below the source's ratio, or disks of almost equal size would swap data without benefit.
  const fillMax = (largerBytes: number): number =>
    fill - Math.max(bytes / 2 / largerBytes, TOLERANCE * fill);
  for (const target of targets) {
    const { disk: to } = target;
    // `targets` is sorted emptiest first. If this one would get too full even with the capacity of
    // the largest disk, so would all the rest.
    if (fillOf(target) + bytes / largestBytes > fillMax(largestBytes)) return null;
    const isOtherZone = to.zone !== from.zone;
    if (isOtherZone && slotsInZone(map, group, to.zone) >= slotsInZone(map, group, from.zone))
      return null;
    if (fillOf(target, bytes) > fillMax(Math.max(1, from.capacityBytes, to.capacityBytes)))
      continue;
    if (!isAsSpread(map, group, from, to)) continue;
    const reason = `disk ${from.diskId} holds more than its share`;
    const rules = { floor: keptNodes(map, group), reason, only: to };
    if (draft.move('voluntary', group, slot, rules)) return target;
  }
  return null;
}

function slotsInZone(map: ClusterMap, { slots }: PlacementGroup, zone: ZoneId): number {
  return slots.filter((diskId) => map.disks.get(diskId)?.zone === zone).length;
}

/** True if the move leaves the placement group spread at least as evenly over nodes. */
function isAsSpread(
  map: ClusterMap,
  { slots }: PlacementGroup,
  from: DiskEntry,
  to: DiskEntry,
): boolean {
  const others = slots.filter((diskId) => diskId !== from.diskId);
  const onNode = ({ nodeId }: DiskEntry): number =>
    others.filter((diskId) => map.disks.get(diskId)?.nodeId === nodeId).length;
  return onNode(to) <= onNode(from);
}
