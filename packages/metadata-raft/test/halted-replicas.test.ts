import { majorityPast, requireMajorityHalted } from '../src/integrity/halted-replicas';

const HALTED = { lastApplied: 6, failedEntry: { index: 7, term: 1, command: '', error: '' } };
const STATES = { halted: HALTED, past: { lastApplied: 7 }, behind: { lastApplied: 3 } };

describe('an entry at which a replica of three has halted', () => {
  it.each<[(keyof typeof STATES)[], string]>([
    [['halted', 'halted'], 'skip'],
    [['halted', 'halted', 'past'], 'skip'],
    [['halted', 'past', 'past'], 'rebuild'],
    [['halted', 'past', 'behind'], 'wait'],
    [['halted', 'past'], 'wait'],
    [['halted'], 'wait'],
  ])('with the responses %j: %s', (states, remedy) => {
    const replicas = new Map(states.map((state, index) => [`n${index}`, STATES[state]]));
    expect(majorityPast(7, replicas, 3).length > 0).toBe(remedy === 'rebuild');
    const skip = expect(() => requireMajorityHalted(7, replicas, 3));
    (remedy === 'skip' ? skip.not : skip).toThrow('PRECONDITION_FAILED');
  });
});
