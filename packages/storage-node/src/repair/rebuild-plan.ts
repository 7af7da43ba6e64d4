import type { ShardSumTerm, SumNode } from '@azimuth/cluster-client';
import { groupBy } from '@azimuth/common';

/** A source shard of a rebuild: its location, and its coefficient in the linear combination. */
export interface RebuildTerm extends ShardSumTerm {
  readonly zone: string;
}

/** One input of a rebuild: a single shard, or a zone's partial sum from the node `helper`. */
export type RebuildStream =
  | { readonly kind: 'shard'; readonly term: RebuildTerm }
  | {
      readonly kind: 'sum';
      readonly zone: string;
      readonly helper: SumNode;
      readonly terms: readonly RebuildTerm[];
    };

/**
 * Plans one stream per remote zone, even if several of its shards are needed, because only
 * cross-zone traffic costs money. Omits terms with coefficient 0. `rotation` selects the helper
 * node, which spreads many rebuilds over the nodes. Pure.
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

/** Plans one stream per source shard, with no remote node computing partial sums. */
export function directly(terms: readonly RebuildTerm[]): RebuildStream[] {
  return terms.map((term) => ({ kind: 'shard', term }));
}

/** Builds the terms of a partial sum request to `helper`. Its own shards get `node: null`. */
export function termsFor(helper: SumNode, terms: readonly RebuildTerm[]): readonly ShardSumTerm[] {
  return terms.map(({ coefficient, shardIndex, diskId, node }) => ({
    coefficient,
    shardIndex,
    diskId,
    node: node?.nodeId === helper.nodeId ? null : node,
  }));
}
