import { exploreRaft } from './raft/explore-raft';
import { QUICK_INSTANCES } from './raft/raft-instances';

const STATES_MAX = 100_000;
/** Lower bound on the explored states. Fewer would mean that the exploration misses some. */
const STATES_MIN = 60_000;

describe('the core of raft keeps figure 3 of the paper, and reads are linearizable', () => {
  let states = 0;

  it.each(QUICK_INSTANCES)('in every state of: $name', ({ name, bounds }) => {
    const found = exploreRaft(bounds, STATES_MAX);
    process.stdout.write(`states of raft, ${name}: ${JSON.stringify(found)}\n`);
    states += found.states;
    expect(found).toMatchObject({ isComplete: true });
    expect(found.committedMax).toBeGreaterThan(1);
  });

  it('explores at least the known number of states', () => {
    expect(states).toBeGreaterThan(STATES_MIN);
  });
});
