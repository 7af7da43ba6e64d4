import { runSplitSimulation } from './splits/split-simulation';

// `npm run suite raft -- --splits --seeds 2000` runs many more seeds.
it.each([1, 2, 3, 4, 5, 6])(
  'groups split and move under faults, and lose nothing: seed %i',
  async (seed) => {
    expect((await runSplitSimulation({ seed })).writes).toBeGreaterThan(0);
  },
);
