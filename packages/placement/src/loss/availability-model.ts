import { addTo, sumOf } from '@azimuth/common';

import { binomial } from './loss-model';

/** The parts of a cluster that serve one object. All zones are alike. */
export interface ServiceLayout {
  readonly profile: { readonly k: number; readonly m: number };
  /** The object's shard count in each zone with storage nodes. Entries may be 0. */
  readonly shardsPerZone: readonly number[];
  readonly shardsPerNode: number;
  readonly nodesPerZone: number;
  readonly disksPerNode: number;
  readonly votersPerZone: readonly number[];
}

/** Downtime fractions and failover durations. Outages of different zones are independent. */
export interface OutageRates {
  readonly nodeDown: number;
  readonly zoneDown: number;
  /** Fraction of time in which a disk has failed and is not rebuilt yet. */
  readonly diskDown: number;
  readonly zoneOutagesPerYear: number;
  /** The longest interruption of reads after the loss of a zone (P3). */
  readonly readFailoverSeconds: number;
  readonly writeFailoverSeconds: number;
}

const SECONDS_PER_YEAR = 365.25 * 86_400;

/**
 * Computes the fractions of time without service exactly, for independent outages of zones and
 * nodes: 1e-5 means an availability of 99.999 %.
 *
 * Every request needs a Raft majority. Reads also need k shards. Ordinary writes need two live
 * failure domains, as they can fall back to two copies. Buckets with the outage policy `strict`
 * forbid that, so their writes need live nodes for all k + m shards. Single-zone objects can be
 * written to any live zone.
 */
export function forecastAvailability(layout: ServiceLayout, rates: OutageRates) {
  const { profile, shardsPerZone, votersPerZone, nodesPerZone, disksPerNode } = layout;
  const majority = Math.floor(sumOf(votersPerZone) / 2) + 1;
  const fraction = (amountOfZone: (zone: number) => Chances, needed: number): number => {
    const zones = shardsPerZone.map((_shards, zone) =>
      zoneOutcomes(amountOfZone(zone), votersPerZone[zone] ?? 0, rates),
    );
    return missProbability(zones, { voters: majority, amount: needed });
  };
  const live = distribution(nodesPerZone, 1 - rates.nodeDown);
  const isOnlyZone = shardsPerZone.length === 1;
  const failovers = (rates.zoneOutagesPerYear * shardsPerZone.length) / SECONDS_PER_YEAR;
  const reads = fraction((zone) => readableShards(layout, zone, rates), profile.k);
  const writes = fraction(
    () => mapped(live, (nodes) => (isOnlyZone ? nodes : Math.min(nodes, 1))),
    2,
  );
  const strict = isInOneZone(layout)
    ? fraction(() => mapped(live, (nodes) => (fitsInZone(layout, nodes) ? 1 : 0)), 1)
    : fraction(
        () => mapped(live, (nodes) => Math.min(nodes * disksPerNode, profile.m)),
        profile.k + profile.m,
      );
  return {
    readsDown: reads + failovers * rates.readFailoverSeconds,
    /** Fraction of time that writes fail in buckets that accept reduced redundancy. */
    writesDown: writes + failovers * rates.writeFailoverSeconds,
    /** Fraction of time that writes fail in buckets that refuse reduced redundancy. */
    strictWritesDown: strict + failovers * rates.writeFailoverSeconds,
  };
}

/** True when only one of several zones has the object's shards (class ONEZONE_IA). */
export function isInOneZone({ shardsPerZone }: Pick<ServiceLayout, 'shardsPerZone'>): boolean {
  return shardsPerZone.length > 1 && shardsPerZone.filter((shards) => shards > 0).length === 1;
}

/**
 * True if `nodes` nodes can hold all k + m shards, one per disk. If zones have several nodes, each
 * node may hold at most m, so that the object survives its loss.
 */
function fitsInZone(
  { profile, nodesPerZone, disksPerNode }: ServiceLayout,
  nodes: number,
): boolean {
  const perNode = nodesPerZone === 1 ? disksPerNode : Math.min(disksPerNode, profile.m);
  return nodes * perNode >= profile.k + profile.m;
}

/** A discrete probability distribution: maps a count, such as live shards, to its probability. */
type Chances = ReadonlyMap<number, number>;

interface Outcome {
  readonly probability: number;
  readonly voters: number;
  readonly amount: number;
}

function zoneOutcomes(amounts: Chances, voters: number, rates: OutageRates): Outcome[] {
  const outcomes: Outcome[] = [{ probability: rates.zoneDown, voters: 0, amount: 0 }];
  for (const [liveVoters, ofVoters] of distribution(voters, 1 - rates.nodeDown)) {
    for (const [amount, ofAmount] of amounts) {
      const probability = (1 - rates.zoneDown) * ofVoters * ofAmount;
      outcomes.push({ probability, voters: liveVoters, amount });
    }
  }
  return outcomes;
}

/**
 * Probability that fewer than `needed.voters` Raft voters, or `needed.amount` shards or nodes, are
 * up. It sums the failing outcomes, because 1 - P(success) would lose floating-point precision.
 */
function missProbability(
  zones: readonly (readonly Outcome[])[],
  needed: { readonly voters: number; readonly amount: number },
): number {
  let joint = new Map<string, Outcome>([['start', { probability: 1, voters: 0, amount: 0 }]]);
  for (const zone of zones) {
    const next = new Map<string, Outcome>();
    for (const before of joint.values()) {
      for (const outcome of zone) {
        const voters = Math.min(needed.voters, before.voters + outcome.voters);
        const amount = Math.min(needed.amount, before.amount + outcome.amount);
        const key = `${voters},${amount}`;
        const known = next.get(key)?.probability ?? 0;
        const probability = known + before.probability * outcome.probability;
        next.set(key, { probability, voters, amount });
      }
    }
    joint = next;
  }
  let missed = 0;
  for (const { probability, voters, amount } of joint.values()) {
    if (voters < needed.voters || amount < needed.amount) missed += probability;
  }
  return missed;
}

/** Probabilities for the number of readable shards in one zone, while the zone is up. */
function readableShards(
  { shardsPerZone, shardsPerNode }: ServiceLayout,
  zone: number,
  rates: OutageRates,
): Chances {
  let total: Chances = new Map([[0, 1]]);
  for (let left = shardsPerZone[zone] ?? 0; left > 0; left -= shardsPerNode) {
    const disks = distribution(Math.min(left, shardsPerNode), 1 - rates.diskDown);
    const node = new Map([...disks].map(([up, chance]) => [up, chance * (1 - rates.nodeDown)]));
    addTo(node, 0, rates.nodeDown);
    total = added(total, node);
  }
  return total;
}

function distribution(count: number, chance: number): Chances {
  return new Map(Array.from({ length: count + 1 }, (_, i) => [i, binomial(count, i, chance)]));
}

function mapped(chances: Chances, amountOf: (value: number) => number): Chances {
  const result = new Map<number, number>();
  for (const [value, chance] of chances) addTo(result, amountOf(value), chance);
  return result;
}

function added(first: Chances, second: Chances): Chances {
  const result = new Map<number, number>();
  for (const [a, chanceA] of first) {
    for (const [b, chanceB] of second) addTo(result, a + b, chanceA * chanceB);
  }
  return result;
}
