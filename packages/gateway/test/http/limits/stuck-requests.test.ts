import { systemClock } from '@azimuth/common';
import type { Clock } from '@azimuth/common';

import { keepEndingStuckRequests } from '../../../src/http/connections/stuck-requests';

describe('stuck requests', () => {
  it('are ended by a gateway that is on time, not by one that comes late itself', () => {
    let nowMs = 0;
    let tick: (() => void) | null = null;
    const clock: Clock = {
      ...systemClock,
      monotonicMs: () => nowMs,
      schedule: (_delayMs, callback) => {
        tick = callback;
        return () => (tick = null);
      },
    };
    let calls = 0;
    const stop = keepEndingStuckRequests(
      { endStuckRequests: () => (calls += 1), requestsInFlight: 1 },
      clock,
    );
    /** Counts how often requests were ended, in a number of turns of the given length. */
    const callsOf = (turns: number, turnMs: number): number => {
      calls = 0;
      for (let turn = 0; turn < turns; turn += 1) {
        nowMs += turnMs;
        tick?.();
      }
      return calls;
    };
    expect(callsOf(4, 260)).toBe(1);
    expect(callsOf(4, 260)).toBe(4);
    expect(callsOf(10, 600)).toBe(0);
    expect(callsOf(3, 260)).toBe(0);
    expect(callsOf(2, 260)).toBe(2);
    stop();
    expect(tick).toBeNull();
  });
});
