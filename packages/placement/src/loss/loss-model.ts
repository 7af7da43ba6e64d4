import { addTo, getOrAdd, invalidArgument } from '@azimuth/common';

import { absorptionOf } from './absorbing-chain';
import type { AbsorbingChain } from './absorbing-chain';
import type { Profile } from '../cluster-map';

/** How many shards of one object each zone and node holds. */
export interface ObjectLayout {
  readonly profile: Profile;
  /** Number of shards in each zone that has any. */
  readonly shardsPerZone: readonly number[];
  /** The most shards of one object that share a node. 1 when there are enough nodes. */
  readonly shardsPerNode: number;
}

/**
 * Rates per year. Times between events are exponentially distributed. For the sources and the
 * limits of these numbers, see docs/durability-model.md.
 */
export interface LossRates {
  /** Permanent failures per disk and year. */
  readonly diskFailures: number;
  /** Losses of a node with all its disks, per node and year. */
  readonly nodeLosses: number;
  /** Permanent losses per zone and year. */
  readonly zoneLosses: number;
  /** Outages per zone and year. After an outage, each disk either returns or is lost. */
  readonly zoneOutages: number;
  /** Probability that a disk does not come back from an outage of its zone. */
  readonly lostInOutage: number;
  /** Silent page corruptions (bit rot) per shard of the object and year. */
  readonly rot: number;
  /** Shard rebuilds per year (1 / mean time). A placement group rebuilds one at a time. */
  readonly repairs: number;
  /** Rate per year (1 / mean duration) at which an entire lost zone is rebuilt elsewhere. */
  readonly zoneRebuilds: number;
  /** Rate per year at which a corrupt page is found and repaired: 1 / (half a scrub period). */
  readonly rotRepairs: number;
}

/** The cause of a loss. `zone loss` involves a lost zone, and `rot` a silently corrupt page. */
export type LossCause = 'disks' | 'zone outage' | 'rot' | 'zone loss' | 'zone loss and rot';

const STATES_MAX = 4_000;

/**
 * Computes the risk that an object loses more than m shards, with a Markov chain over each zone's
 * lost and corrupt shards. To model a whole placement group, set the corruption rate to 0.
 * `rateByCause` has losses per year, and `lossPerYear` is a probability.
 *
 * @throws StoreError INVALID_ARGUMENT for a layout with too many states.
 */
export function forecastLoss(layout: ObjectLayout, rates: LossRates) {
  const { meanTime, rateByCause } = absorptionOf(lossChain(layout, rates));
  return { meanYearsToLoss: meanTime, rateByCause, lossPerYear: -Math.expm1(-1 / meanTime) };
}

/** A zone with the numbers of its shards, lost shards and corrupt shards. */
interface ZoneState {
  readonly shards: number;
  readonly lost: number;
  readonly corrupt: number;
  /** True when the entire zone is lost and must be rebuilt as one unit. */
  readonly isGone: boolean;
}

type GroupState = readonly ZoneState[];

interface Transition {
  readonly rate: number;
  readonly to: GroupState;
  readonly event: 'disk' | 'outage' | 'zone' | 'rot' | 'repair';
}

function lossChain(
  { profile, ...layout }: ObjectLayout,
  rates: LossRates,
): AbsorbingChain<LossCause> {
  const start = layout.shardsPerZone.map((shards) => ({
    shards,
    lost: 0,
    corrupt: 0,
    isGone: false,
  }));
  const states: GroupState[] = [start];
  const numberOf = new Map([[keyOf(start), 0]]);
  const rows: Map<number, number>[] = [];
  const endings: Map<LossCause, number>[] = [];
  for (let from = 0; from < states.length; from += 1) {
    const state = states[from] as GroupState;
    const row = new Map<number, number>();
    const ends = new Map<LossCause, number>();
    for (const { rate, to, event } of transitions(state, layout.shardsPerNode, rates)) {
      if (rate === 0) continue;
      if (badShards(to) > profile.m) {
        addTo(ends, causeOf(state, event), rate);
        continue;
      }
      const key = keyOf(to);
      const number = getOrAdd(numberOf, key, () => states.push(to) - 1);
      addTo(row, number, rate);
    }
    if (states.length > STATES_MAX) {
      throw invalidArgument('layout too large for the model');
    }
    rows.push(row);
    endings.push(ends);
  }
  return { rates: rows, endings };
}

function* transitions(
  state: GroupState,
  shardsPerNode: number,
  rates: LossRates,
): Generator<Transition> {
  for (const [index, zone] of state.entries()) {
    if (zone.isGone) {
      const rebuilt = { ...zone, lost: 0, isGone: false };
      yield { rate: rates.zoneRebuilds, to: state.with(index, rebuilt), event: 'repair' };
      continue;
    }
    const gone = { ...zone, lost: zone.shards, corrupt: 0, isGone: true };
    yield { rate: rates.zoneLosses, to: state.with(index, gone), event: 'zone' };
    for (const [rate, to, event] of zoneTransitions(zone, shardsPerNode, rates)) {
      yield { rate, to: state.with(index, to), event };
    }
  }
  const worst = mostLost(state);
  if (worst === -1) return;
  const zone = state[worst] as ZoneState;
  const repaired = state.with(worst, { ...zone, lost: zone.lost - 1 });
  yield { rate: rates.repairs, to: repaired, event: 'repair' };
}

/** Returns the zone with the most lost shards, which is repaired next; -1 if none needs it. */
function mostLost(state: GroupState): number {
  let worst = -1;
  for (const [index, zone] of state.entries()) {
    if (zone.isGone || zone.lost === 0) continue;
    if (worst === -1 || zone.lost > (state[worst] as ZoneState).lost) worst = index;
  }
  return worst;
}

type ZoneTransition = readonly [rate: number, to: ZoneState, event: Transition['event']];

function* zoneTransitions(
  zone: ZoneState,
  shardsPerNode: number,
  rates: LossRates,
): Generator<ZoneTransition> {
  const { shards, lost, corrupt } = zone;
  const intact = shards - lost - corrupt;
  yield [rates.diskFailures * intact, withLost(zone, 1, 0), 'disk'];
  yield [rates.diskFailures * corrupt, withLost(zone, 0, 1), 'disk'];
  // Assume the worst: a failed node held `shardsPerNode` shards, as many as possible intact.
  const nodes = Math.ceil((intact + corrupt) / shardsPerNode);
  const fromIntact = Math.min(shardsPerNode, intact);
  const fromCorrupt = Math.min(shardsPerNode - fromIntact, corrupt);
  const ofIntact = intact + corrupt === 0 ? 0 : intact / (intact + corrupt);
  if (shardsPerNode === 1) {
    yield [rates.nodeLosses * nodes * ofIntact, withLost(zone, 1, 0), 'disk'];
    yield [rates.nodeLosses * nodes * (1 - ofIntact), withLost(zone, 0, 1), 'disk'];
  } else {
    yield [rates.nodeLosses * nodes, withLost(zone, fromIntact, fromCorrupt), 'disk'];
  }
  for (let a = 0; a <= intact; a += 1) {
    for (let b = a === 0 ? 1 : 0; b <= corrupt; b += 1) {
      const chance =
        binomial(intact, a, rates.lostInOutage) * binomial(corrupt, b, rates.lostInOutage);
      yield [rates.zoneOutages * chance, withLost(zone, a, b), 'outage'];
    }
  }
  yield [rates.rot * intact, { ...zone, corrupt: corrupt + 1 }, 'rot'];
  yield [rates.rotRepairs * corrupt, { ...zone, corrupt: corrupt - 1 }, 'repair'];
}

function withLost(zone: ZoneState, fromIntact: number, fromCorrupt: number): ZoneState {
  return {
    ...zone,
    lost: zone.lost + fromIntact + fromCorrupt,
    corrupt: zone.corrupt - fromCorrupt,
  };
}

/** P(X = `count`) of `trials` with probability `chance` each. */
export function binomial(trials: number, count: number, chance: number): number {
  let ways = 1;
  for (let i = 0; i < count; i += 1) ways = (ways * (trials - i)) / (i + 1);
  return ways * chance ** count * (1 - chance) ** (trials - count);
}

function badShards(state: GroupState): number {
  return state.reduce((sum, { lost, corrupt }) => sum + lost + corrupt, 0);
}

function causeOf(state: GroupState, event: Transition['event']): LossCause {
  const isZone = event === 'zone' || state.some(({ isGone }) => isGone);
  const isRot = event === 'rot' || state.some(({ corrupt }) => corrupt > 0);
  if (isZone) return isRot ? 'zone loss and rot' : 'zone loss';
  if (isRot) return 'rot';
  return event === 'outage' ? 'zone outage' : 'disks';
}

function keyOf(state: GroupState): string {
  return state
    .map(({ shards, lost, corrupt, isGone }) => `${shards}:${isGone ? 'gone' : lost}:${corrupt}`)
    .sort()
    .join(' ');
}
