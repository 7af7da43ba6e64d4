import { systemClock } from '@azimuth/common';
import type { Clock } from '@azimuth/common';

import { keepEndingStuckRequests } from '../../../src/http/connections/stuck-requests';
import { isStuckOnMetadata } from '../../../src/http/limits/is-stuck-on-metadata';

function start() {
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
  let calls = { ends: 0, closes: 0 };
  const pipeline = {
    ...{ requestsInFlight: 1, isCutOff: false, hasStuck: false },
    endRevokedRequests: () => undefined,
    endStuckRequests(): boolean {
      calls.ends += 1;
      return this.hasStuck;
    },
  };
  const load = { isBusy: (): boolean => false };
  const servers = [{ closeIdle: () => (calls.closes += 1) }];
  const stop = keepEndingStuckRequests(pipeline, servers, clock, load);
  /** Advances the clock `turns` times by `turnMs`, and counts the stuck-request checks. */
  const callsOf = (turns: number, turnMs = 260) => {
    calls = { ends: 0, closes: 0 };
    for (let turn = 0; turn < turns; turn += 1) {
      nowMs += turnMs;
      tick?.();
    }
    return calls;
  };
  return { pipeline, load, callsOf, stop };
}

describe('stuck requests', () => {
  it('are ended by a gateway that is on time, not by one that comes late itself', () => {
    const { callsOf, stop } = start();
    expect(callsOf(4).ends).toBe(1);
    expect(callsOf(4).ends).toBe(4);
    expect(callsOf(10, 600).ends).toBe(0);
    expect(callsOf(3).ends).toBe(0);
    expect(callsOf(2).ends).toBe(2);
    stop();
    expect(callsOf(4).ends).toBe(0);
  });

  it('are not ended by a saturated gateway, whose own queues delay every response', () => {
    const { load, callsOf } = start();
    load.isBusy = () => true;
    expect(callsOf(40).ends).toBe(0);
    load.isBusy = () => false;
    expect(callsOf(4).ends).toBe(1);
  });

  it('close the idle connections once in each outage, so that pools move elsewhere (P3)', () => {
    const { pipeline, callsOf } = start();
    const closesWith = (isCutOff: boolean, hasStuck: boolean): number => {
      Object.assign(pipeline, { isCutOff, hasStuck });
      return callsOf(8).closes;
    };
    expect(closesWith(true, false)).toBe(0);
    expect(closesWith(true, true)).toBe(1);
    expect(closesWith(true, false) + closesWith(true, true)).toBe(0);
    expect(closesWith(false, false)).toBe(0);
    expect(closesWith(true, true)).toBe(1);
  });
});

it.each([
  ['GET', 1_100, 3_100, true],
  ['PUT', 4_100, 4_500, true],
  ['GET', 30_000, 3_900, false],
  ['GET', 30_000, 4_100, true],
  ['PUT', 30_000, 6_900, false],
  ['PUT', 30_000, 7_100, true],
])(
  'a %s that waited %d ms is stuck after %d ms of silence: %s',
  (method, waitedMs, unresponsiveMs, isStuck) => {
    expect(isStuckOnMetadata({ method }, waitedMs, unresponsiveMs)).toBe(isStuck);
  },
);
