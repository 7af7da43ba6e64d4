import type { Profile } from './cluster-map';
import type { GroupKind } from './choose-write-group';
import type { DisksByDomain } from './place-slots';

/**
 * Returns the profile for new writes while the normal profile cannot be placed. It keeps m as large
 * as possible. k is then the largest value with which every zone has at most m shards, each on its
 * own node. Null when no profile survives the loss of one more zone.
 *
 * With six nodes and 4+2, the loss of a node gives 3+2 (2, 2 and 1 slots), the loss of a zone gives
 * 2+2. With nine nodes and 5+4, the loss of a node gives 4+4, the loss of a zone gives 2+4, and the
 * loss of both gives 2+3.
 *
 * Two disks of the same node count separately only when too few nodes are left.
 */
export function reducedProfile(
  disks: DisksByDomain,
  normal: Profile,
  kind: GroupKind,
): Profile | null {
  const domains = [...disks.values()];
  const nodes = domains.map((each) => new Set(each.map(({ nodeId }) => nodeId)).size);
  return profileForCounts({ nodes, disks: domains.map((each) => each.length) }, normal, kind);
}

/** Like `reducedProfile`, but takes only the number of nodes and disks in each failure domain. */
export function profileForCounts(
  { nodes, disks }: { readonly nodes: readonly number[]; readonly disks: readonly number[] },
  normal: Profile,
  kind: GroupKind,
): Profile | null {
  const kMin = kind === 'erasure' ? 2 : 1;
  for (const counts of [nodes, disks]) {
    for (let m = normal.m; m >= 1; m -= 1) {
      const slots = counts.reduce((sum, count) => sum + Math.min(count, m), 0);
      const k = Math.min(normal.k, slots - m);
      if (k >= Math.min(kMin, normal.k)) return { k, m };
    }
  }
  return null;
}
