import { RegionSimulation } from '../region-simulation';

/** Run more histories with `SEEDS=1000`, or replay one with `SEED=7`. */
const { SEED, SEEDS = '3' } = process.env;
const seeds = SEED === undefined ? range(1, 1 + Number(SEEDS)) : [Number(SEED)];

function range(from: number, to: number): number[] {
  return Array.from({ length: to - from }, (_, position) => from + position);
}

describe('regions that all take writes', () => {
  it.each([2, 3])(
    'R-17, P5: %s regions end with the same versions, and nothing deleted comes back',
    async (regionCount) => {
      for (const seed of seeds) {
        try {
          await new RegionSimulation(seed).run(regionCount);
        } catch (error) {
          throw new Error(`SEED=${seed} with ${regionCount} regions`, { cause: error });
        }
      }
    },
  );
});
