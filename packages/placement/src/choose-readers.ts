import type { Random } from '@azimuth/common';

import { isDiskReadable } from './cluster-map';
import type { ClusterMap, DiskId, PlacementGroup, StorageNodeEntry, ZoneId } from './cluster-map';
import { isGivenUp } from './plan-one-zone';

export interface ReaderChoice {
  /** The reader's zone, whose shards cost no cross-zone traffic. Null for no preference. */
  readonly zone: ZoneId | null;
  isSuspect(diskId: DiskId): boolean;
  /** Also returns the shards on disks that are marked down, after all others. */
  readonly includesDown?: boolean;
  readonly random: Random;
}

export interface ShardReader {
  readonly shardIndex: number;
  readonly diskId: DiskId;
  readonly node: StorageNodeEntry;
  readonly isOwnZone: boolean;
  readonly isSuspect: boolean;
  /** The disk or its node is marked down. It may respond nevertheless. */
  readonly isDown: boolean;
}

/**
 * Returns all readable shards in order of preference. The first k serve the read; the others are
 * for hedged reads and retries. Data shards come before parity, which avoids decoding and lets a
 * range read touch only its blocks. Then the reader's own zone comes first. Recently failed disks
 * come last, and ties are broken at random. Fewer than k entries mean that the blob is unreadable
 * now. With k = 1 every copy counts as data.
 */
export function chooseReaders(
  map: ClusterMap,
  group: Pick<PlacementGroup, 'slots' | 'profile'>,
  choice: ReaderChoice,
): readonly ShardReader[] {
  const { k } = group.profile;
  const ranked: { readonly rank: number; readonly reader: ShardReader }[] = [];
  group.slots.forEach((diskId, shardIndex) => {
    const node = map.nodes.get(map.disks.get(diskId)?.nodeId ?? '');
    if (node === undefined) return;
    const isDown = !isDiskReadable(map, diskId);
    if (isDown && (choice.includesDown !== true || isGivenUp(map, diskId))) return;
    const isOwnZone = node.zone === choice.zone;
    const isSuspect = choice.isSuspect(diskId);
    const isParity = k > 1 && shardIndex >= k;
    const weight =
      (isDown ? 16 : 0) + (isSuspect ? 8 : 0) + (isParity ? 4 : 0) + (isOwnZone ? 0 : 2);
    ranked.push({
      rank: weight + choice.random.next(),
      reader: { shardIndex, diskId, node, isOwnZone, isSuspect, isDown },
    });
  });
  ranked.sort((a, b) => a.rank - b.rank);
  return ranked.map(({ reader }) => reader);
}
