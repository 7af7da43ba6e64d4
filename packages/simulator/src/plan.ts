import { seededRandom } from '@azimuth/common';
import type { Random } from '@azimuth/common';

import type { Participant, Step } from './action';
import { chance, logUniform, nextSeed, pick, pickWeighted } from './choice';
import type { Topology } from './deployment';

/** All inputs of a run, as plain data. */
export interface Plan {
  readonly seed: number;
  readonly topology: Topology;
  /** If true, faults hit only one zone at a time, so the cluster must stay available throughout. */
  readonly staysWithinPromise: boolean;
  readonly canWaitHours: boolean;
  /** Length of the fault injection phase, which begins when the setup ends. */
  readonly durationMs: number;
  readonly steps: readonly Step[];
}

/** A busy time span of a simulation. All planned steps start within such a span. */
export interface Period {
  readonly fromMs: number;
  readonly toMs: number;
}

const MINUTE_MS = 60_000;
const HOUR_MS = 60 * MINUTE_MS;
/** Cluster layouts, with one zone letter per server. Small ones are cheaper to simulate. */
const LAYOUTS = [
  { zones: 'a', weight: 30 },
  { zones: 'ab', weight: 3 },
  { zones: 'aaa', weight: 2 },
  { zones: 'abc', weight: 55 },
  { zones: 'abca', weight: 5 },
  { zones: 'abcab', weight: 2 },
  { zones: 'abcabc', weight: 3 },
];
/**
 * Size thresholds that a simulation may lower, with the values to pick from. Megabytes of data then
 * trigger work that normally takes gigabytes, such as Raft snapshots and segment compaction.
 */
const SMALL_SIZES = {
  snapshotLogBytes: [8_192, 65_536],
  keptLogBytes: [0],
  segmentBytesMax: [1_048_576],
  ownSegmentAboveBytes: [4_096, 65_536],
  inlineBytesKept: [0],
};
/** On average, a run enables at least this many kinds each of client, operator and fault action. */
const SWARM_SIZE_MIN = 3;
const TWO_REGIONS_SHARE = 0.15;
/** The fraction of short runs with two bursts of activity instead of one. */
const TWO_PERIODS_SHARE = 0.15;
/** The fraction of runs that span hours. Higher for a single server, which simulates faster. */
const LONG_SEEDS_SHARE = { singleServer: 0.1, others: 0.01 };

/** Derives the topology and the schedule of a simulated run from its seed. */
export function planOf(seed: number, participants: readonly Participant<never>[]): Plan {
  const random = seededRandom(seed);
  const topology = topologyOf(random);
  const isSingle = topology.regions.flatMap(({ zones }) => zones).length === 1;
  const canWaitHours = chance(random, LONG_SEEDS_SHARE[isSingle ? 'singleServer' : 'others']);
  const periods: Period[] = [];
  let durationMs = 0;
  for (let left = canWaitHours || chance(random, TWO_PERIODS_SHARE) ? 2 : 1; left > 0; left -= 1) {
    const toMs = durationMs + logUniform(random, 5_000, MINUTE_MS);
    periods.push({ fromMs: durationMs, toMs });
    const idleMs = canWaitHours
      ? logUniform(random, 15 * MINUTE_MS, 1.5 * HOUR_MS)
      : logUniform(random, 500, MINUTE_MS);
    durationMs = Math.round(toMs + idleMs);
  }
  const staysWithinPromise =
    chance(random, 0.5) && topology.regions.every(({ zones }) => zones.includes('c'));
  const steps = scheduleOf(random, participants, topology, periods);
  return { seed, topology, staysWithinPromise, canWaitHours, durationMs, steps };
}

function topologyOf(random: Random): Topology {
  const names = chance(random, TWO_REGIONS_SHARE) ? ['us-east-1', 'us-west-2'] : ['us-east-1'];
  return {
    regions: names.map((name) => ({ name, zones: pickWeighted(random, LAYOUTS).zones.split('') })),
    disksPerServer: pick(random, [1, 1, 2]),
    settings: {
      indexGroups: pick(random, [1, 1, 2, 3]),
      // Shorten the lifecycle day, because no run lasts long enough for rules in real days to fire.
      ...(chance(random, 0.3) && { lifecycleDaySeconds: pick(random, [60, 120, 600]) }),
      ...Object.fromEntries(
        Object.entries(SMALL_SIZES)
          .filter(() => chance(random, 0.6))
          .map(([name, sizes]) => [name, pick(random, sizes)]),
      ),
    },
  };
}

/**
 * Draws steps from a random subset of the actions, with random weights. Leaving actions out lets
 * the others reach states that a uniform mix would never build up.
 *
 * @see Groce et al., "Swarm Testing", ISSTA 2012
 */
export function scheduleOf(
  random: Random,
  participants: readonly Participant<never>[],
  topology: Topology,
  periods: readonly Period[],
): Step[] {
  return participants
    .flatMap((participant) =>
      stepsOf(seededRandom(nextSeed(random)), participant, topology, periods),
    )
    .sort((a, b) => a.atMs - b.atMs);
}

function stepsOf(
  random: Random,
  { actions, meanGapMs }: Participant<never>,
  topology: Topology,
  periods: readonly Period[],
): Step[] {
  const share = Math.max(logUniform(random, 0.2, 1), SWARM_SIZE_MIN / actions.length);
  const gapMs = meanGapMs * logUniform(random, 0.5, 2);
  const swarm = actions
    .filter((action) => chance(random, share) && action.fits?.(topology) !== false)
    .map(({ name, weight }) => ({ name, weight: weight * logUniform(random, 0.25, 4) }));
  if (swarm.length === 0) return [];
  const nextGapMs = (): number => -gapMs * Math.log(1 - random.next());
  const steps: Step[] = [];
  for (const { fromMs, toMs } of periods) {
    for (let atMs = fromMs + nextGapMs(); atMs < toMs; atMs += nextGapMs()) {
      steps.push({
        atMs: Math.round(atMs),
        action: pickWeighted(random, swarm).name,
        seed: nextSeed(random),
      });
    }
  }
  return steps;
}
