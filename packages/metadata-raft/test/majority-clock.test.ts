import { systemClock } from '@azimuth/common';
import { VirtualClock } from '@azimuth/testkit';

import { MajorityClock } from '../src/majority-clock';

const YEAR_MS = 365 * 86_400_000;

/** Returns the error of the first node's time in years. A node with the error null is down. */
function errorOfMajority(errors: readonly (number | null)[]): number {
  const real = new VirtualClock();
  const wallOf = (node: number): number => real.wallMs() + errors[node]! * YEAR_MS;
  const voters = errors.map((_, node) => `m${node}`);
  const time = new MajorityClock({
    nodeId: 'm0',
    voters: () => voters,
    clock: { ...systemClock, wallMs: () => wallOf(0), monotonicMs: () => real.monotonicMs() },
    peerList: { peers: [] },
    client: {
      queryLeaders(listener) {
        voters.forEach((nodeId, node) => {
          if (errors[node] === null) return;
          listener(nodeId, [{ group: 'root', term: 1, leader: null, wallMs: wallOf(node) }]);
        });
        return voters;
      },
    },
  });
  time.start();
  time.close();
  return Math.round((time.wallMs() - real.wallMs()) / YEAR_MS);
}

describe('O-26: the time of log entries', () => {
  it.each([
    ['ignores a leader that is ahead', [1, 0, 0], 0],
    ['ignores a leader that is behind', [-1, 0, 0], 0],
    ['ignores a follower that is ahead', [0, 1, 0], 0],
    ['ignores a leader that is ahead while a node is down', [1, 0, null], 0],
    ['ignores a follower that is ahead while a node is down', [0, 1, null], 0],
    ['ignores two of five', [1, 1, 0, 0, 0], 0],
    ['follows a majority', [0, 1, 1], 1],
    ['follows the only node', [1], 1],
  ])('%s', (_, errors, expected) => {
    expect(errorOfMajority(errors)).toBe(expected);
  });

  it('is unknown until a majority has responded', () => {
    expect(() => errorOfMajority([1, null, null])).toThrow('UNAVAILABLE');
  });
});
