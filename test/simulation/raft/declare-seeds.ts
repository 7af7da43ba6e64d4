import { runRaftSimulation } from './raft-simulation';

const SEEDS_PER_TEST = 20;

/** The number of seeds that `npm test` runs. Use `npm run simulate:raft` for a long run. */
export const SEEDS = Number(process.env['AZIMUTH_SIMULATION_SEEDS'] ?? '60');

/**
 * Declares the tests for the seeds from `first` to `last`. Jest runs each file on its own
 * processor.
 */
export function declareSeeds(first: number, last: number): void {
  for (let from = first; from <= last; from += SEEDS_PER_TEST) {
    const to = Math.min(from + SEEDS_PER_TEST - 1, last);
    it(`is safe and recovers: seeds ${String(from)} to ${String(to)}`, async () => {
      let cores = 0;
      for (let seed = from; seed <= to; seed += 1) {
        const report = await runRaftSimulation({ seed });
        expect(report.writes).toBeGreaterThan(0);
        if (report.ending === 'core') cores += 1;
      }
      // These seeds end with only a bare quorum, which committed within the time limit.
      expect(cores).toBe(Math.floor((to + 1) / 4) - Math.floor(from / 4));
    });
  }
}
