/** Pure predicates for data loss beyond parity. See docs/decisions/0044-accepting-a-loss.md. */
import { intentsOf, isDiskReadable } from './cluster-map';
import type { ClusterMap, DiskId, PlacementGroup } from './cluster-map';

/** True for a disk that is lost or removed, or is unreachable and being replaced or retired. */
export function isDiskGone(map: ClusterMap, diskId: DiskId): boolean {
  if (isDiskReadable(map, diskId)) return false;
  if ((map.disks.get(diskId)?.state ?? 'lost') === 'lost') return true;
  return intentsOf(map, diskId).some(({ kind }) => kind === 'replace' || kind === 'retire');
}

/** True when more than m shards are `missing` or on permanently lost disks. */
export function isBeyondParity(
  map: ClusterMap,
  { slots, profile }: Pick<PlacementGroup, 'slots' | 'profile'>,
  missing: readonly number[] = [],
): boolean {
  const gone = slots.flatMap((diskId, slot) => (isDiskGone(map, diskId) ? [slot] : []));
  return new Set([...missing, ...gone]).size > profile.m;
}

/**
 * True if a placement group has lost more than m disks, and an operator has accepted each loss.
 * Those disks may then be replaced, although too few shards remain to rebuild their contents.
 */
export function isLossAccepted(map: ClusterMap, group: PlacementGroup): boolean {
  const { slots, acceptedLoss } = group;
  if (acceptedLoss === undefined || !isBeyondParity(map, group)) return false;
  return slots.every((diskId) => !isDiskGone(map, diskId) || acceptedLoss.includes(diskId));
}

/**
 * True for a one-zone placement group that was emptied, or whose loss an operator has accepted.
 * Health reports omit it: it protects no data, and may stay degraded if its zone never returns.
 */
export function isVacant(map: ClusterMap, group: PlacementGroup): boolean {
  const { interim, zone, state, backfill } = group;
  if (interim === 'emptied') return true;
  return (
    zone !== undefined && state === 'sealed' && backfill === null && isLossAccepted(map, group)
  );
}
