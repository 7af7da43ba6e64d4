import type { ShardAddress } from '@azimuth/cluster-client';
import { countEach } from '@azimuth/common';
import type { ClusterMap, DiskId, PlacementGroup, ZoneId } from '@azimuth/placement';

import { readableNodeOf } from './blob-shards';

type RebuildSource = Omit<ShardAddress, 'blobId'>;

/**
 * Chooses k source shards for a rebuild in `zone`, or fewer if there are not enough. Prefers local
 * shards, then the zones with the most shards: a remote zone combines its shards into one stream,
 * so fewer zones mean less traffic. Suspect disks come last. Pure.
 */
export function chooseSources(
  map: ClusterMap,
  group: Pick<PlacementGroup, 'slots' | 'profile'>,
  zone: ZoneId,
  choice: {
    readonly excluded: ReadonlySet<number>;
    readonly isSuspect: (diskId: DiskId) => boolean;
  },
): readonly RebuildSource[] {
  const candidates = group.slots.flatMap((diskId, shardIndex) => {
    const node = readableNodeOf(map, diskId);
    return node === null || choice.excluded.has(shardIndex) ? [] : [{ shardIndex, diskId, node }];
  });
  const trusted = candidates.filter(({ diskId }) => !choice.isSuspect(diskId));
  const perZone = countEach(trusted.map(({ node }) => node.zone));
  const rank = (source: RebuildSource): readonly number[] => [
    choice.isSuspect(source.diskId) ? 1 : 0,
    source.node.zone === zone ? 0 : 1,
    -(perZone.get(source.node.zone) ?? 0),
    // Break ties by zone, so that the sources come from as few zones as possible.
    map.settings.zones.indexOf(source.node.zone),
    source.shardIndex,
  ];
  return candidates
    .map((source) => ({ source, rank: rank(source) }))
    .sort((a, b) => compare(a.rank, b.rank))
    .slice(0, group.profile.k)
    .map(({ source }) => source);
}

function compare(a: readonly number[], b: readonly number[]): number {
  const at = a.findIndex((value, index) => value !== b[index]);
  return at === -1 ? 0 : (a[at] as number) - (b[at] as number);
}
