import type { ShardSumTerm, SumNode } from '@azimuth/cluster-client';
import { groupBy } from '@azimuth/common';

/** A source shard of a rebuild: its location, and its coefficient in the linear combination. */
export interface RebuildTerm extends ShardSumTerm {
  readonly zone: string;
}

/** One input of a rebuild: a shard, or a linear combination of one zone's shards from `helper`. */
export type RebuildStream =
  | { readonly kind: 'shard'; readonly term: RebuildTerm }
  | {
      readonly kind: 'sum';
      readonly zone: string;
      readonly helper: SumNode;
      readonly terms: readonly RebuildTerm[];
    };

/**
 * Plans the transfers for a shard rebuild, which is a weighted sum of source shards (`terms`). To
 * save cross-zone traffic, one node per remote zone adds up that zone's terms and sends only the
 * result. `rotation` selects that node, to spread the load. Pure.
 */
export function planStreams(
  ownZone: string,
  terms: readonly RebuildTerm[],
  rotation: number,
): readonly RebuildStream[] {
  const needed = terms.filter(({ coefficient }) => coefficient !== 0);
  return [...groupBy(needed, ({ zone }) => zone)].flatMap(([zone, ofZone]): RebuildStream[] => {
    const helper = ofZone[rotation % ofZone.length]?.node ?? null;
    if (zone === ownZone || ofZone.length === 1 || helper === null) return directly(ofZone);
    return [{ kind: 'sum', zone, helper, terms: ofZone }];
  });
}

/** Plans to read each source shard separately, and to do all decoding on this node. */
export function directly(terms: readonly RebuildTerm[]): RebuildStream[] {
  return terms.map((term) => ({ kind: 'shard', term }));
}

/**
 * Lists the shards that the node `helper` must multiply by their coefficients and add up, as its
 * part of an erasure code rebuild. `node: null` marks a shard on `helper` itself.
 */
export function termsFor(helper: SumNode, terms: readonly RebuildTerm[]): readonly ShardSumTerm[] {
  return terms.map(({ coefficient, shardIndex, diskId, node }) => ({
    coefficient,
    shardIndex,
    diskId,
    node: node?.nodeId === helper.nodeId ? null : node,
  }));
}
