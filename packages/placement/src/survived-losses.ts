import { countEach, groupBy, sumOf } from '@azimuth/common';

import type { NodeId, ZoneId } from './cluster-map';

/** A present shard, copy or voter, with the zone and node whose loss would remove it. */
export interface PlacedReplica {
  readonly zone: ZoneId;
  readonly nodeId: NodeId;
}

/**
 * Entry z is the number of nodes that may be lost in addition to z zones. This holds for every
 * choice of z zones and of nodes in the other zones. The list ends before the first z for which the
 * loss of some z zones is too much. It is empty when nothing can be read now. `[2, 0]` means: any
 * two nodes, or any one zone and no further node.
 */
export type SurvivedLosses = readonly number[];

/**
 * Computes exactly how many zone and node losses the replicas survive in the worst case. `needed`
 * of them must remain: k shards to decode, or a majority of voters to elect a leader.
 */
export function survivedLosses(replicas: readonly PlacedReplica[], needed: number): SurvivedLosses {
  if (replicas.length < needed) return [];
  const zones = zoneShapes(replicas);
  const worst: number[] = [];
  const visit = (index: number, lost: number, left: readonly number[]): void => {
    const shape = zones[index];
    if (shape === undefined) {
      const spare = sumOf(left) - needed;
      worst[lost] = Math.min(worst[lost] ?? Number.POSITIVE_INFINITY, worstNodes(left, spare));
      return;
    }
    for (let kept = 0; kept <= shape.zones; kept += 1) {
      const survivors = Array.from({ length: kept }, () => shape.perNode).flat();
      visit(index + 1, lost + shape.zones - kept, [...left, ...survivors]);
    }
  };
  visit(0, 0, []);
  const end = worst.findIndex((nodes) => nodes < 0);
  return end === -1 ? worst : worst.slice(0, end);
}

/** Returns the combinations of zone and node losses that every entry of `all` survives. */
export function weakestLosses(all: readonly SurvivedLosses[]): SurvivedLosses {
  const [first = [], ...others] = all;
  return others.reduce(
    (weakest, losses) =>
      weakest.slice(0, losses.length).map((nodes, zones) => Math.min(nodes, losses[zones] ?? 0)),
    first,
  );
}

/**
 * Describes the losses in words, as in "survives any one zone and one more node, or any four
 * nodes". Omits implied parts: any two zones imply a zone and a node, and two nodes.
 */
export function describeLosses(losses: SurvivedLosses): string {
  const parts = losses
    .map((nodes, zones) => ({ zones, nodes }))
    .filter(({ zones, nodes }) => zones + nodes > 0)
    .filter(
      ({ zones, nodes }) =>
        !losses.some((more, moreZones) => moreZones > zones && moreZones + more >= zones + nodes),
    )
    .map(({ zones, nodes }) => {
      if (zones === 0) return `any ${count(nodes, 'node')}`;
      if (nodes === 0) return `any ${count(zones, 'zone')}`;
      return `any ${count(zones, 'zone')} and ${inWords(nodes)} more node${nodes === 1 ? '' : 's'}`;
    });
  return parts.length === 0 ? 'nothing more' : parts.reverse().join(', or ');
}

/** What data survives, as the predicate of a sentence: `can survive the loss of any two nodes`. */
export function describeSurvival(losses: SurvivedLosses): string {
  if (losses.length === 0) return 'cannot be read now';
  const isSafe = losses.some((nodes, zones) => nodes + zones > 0);
  return isSafe
    ? `can survive the loss of ${describeLosses(losses)}`
    : 'cannot survive another failure';
}

interface ZoneShape {
  readonly zones: number;
  /** The number of replicas on each node of one zone, in descending order. */
  readonly perNode: readonly number[];
}

function zoneShapes(replicas: readonly PlacedReplica[]): ZoneShape[] {
  const zones = [...groupBy(replicas, ({ zone }) => zone).values()].map((ofZone) =>
    [...countEach(ofZone.map(({ nodeId }) => nodeId)).values()].sort((a, b) => b - a),
  );
  const alike = [...groupBy(zones, (perNode) => perNode.join()).values()];
  return alike.map((same) => ({ zones: same.length, perNode: same[0] ?? [] }));
}

/** How many nodes can fail, at worst, while losing at most `spare` replicas; -1 if spare < 0. */
export function worstNodes(perNode: readonly number[], spare: number): number {
  let left = spare;
  if (left < 0) return -1;
  let nodes = 0;
  for (const replicas of [...perNode].sort((a, b) => b - a)) {
    left -= replicas;
    if (left < 0) break;
    nodes += 1;
  }
  return nodes;
}

const WORDS = ['no', 'one', 'two', 'three', 'four', 'five', 'six', 'seven', 'eight', 'nine', 'ten'];

function inWords(number: number): string {
  return WORDS[number] ?? String(number);
}

function count(number: number, noun: string): string {
  return `${inWords(number)} ${noun}${number === 1 ? '' : 's'}`;
}
