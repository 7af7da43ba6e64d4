import { getEventListeners } from 'node:events';

import { offAbort, onAbort, systemClock, withAnySignal } from '@azimuth/common';

describe('onAbort', () => {
  it('has one listener on the signal, however many wait for it, and none when nobody does', () => {
    const { signal } = new AbortController();
    const listeners = Array.from({ length: 1_000 }, () => (): void => undefined);
    for (const listener of listeners) onAbort(signal, listener);
    expect(getEventListeners(signal, 'abort')).toHaveLength(1);
    for (const listener of listeners) offAbort(signal, listener);
    expect(getEventListeners(signal, 'abort')).toHaveLength(0);
  });

  it('calls each once, in order, but not who gave up before', () => {
    const abort = new AbortController();
    const called: string[] = [];
    const second = (): void => void called.push('second');
    onAbort(abort.signal, () => {
      called.push('first');
      offAbort(abort.signal, second);
    });
    onAbort(abort.signal, second);
    onAbort(abort.signal, () => called.push('third'));
    abort.abort();
    abort.abort();
    expect(called).toEqual(['first', 'third']);
    onAbort(abort.signal, () => called.push('late'));
    expect(called).toEqual(['first', 'third', 'late']);
  });

  it('serves the sleeps of a clock, which end at once', async () => {
    const abort = new AbortController();
    const sleeps = Array.from({ length: 20 }, () => systemClock.sleep(60_000, abort.signal));
    expect(getEventListeners(abort.signal, 'abort')).toHaveLength(1);
    abort.abort();
    const outcomes = await Promise.allSettled(sleeps);
    expect(outcomes.every(({ status }) => status === 'rejected')).toBe(true);
  });
});

it('withAnySignal passes on the first reason, and leaves no listener behind', async () => {
  const [idle, first] = [new AbortController(), new AbortController()];
  const slept = withAnySignal([idle.signal, first.signal], (signal) =>
    systemClock.sleep(60_000, signal),
  );
  first.abort(new Error('stopped'));
  await expect(slept).rejects.toThrow('stopped');
  expect(getEventListeners(idle.signal, 'abort')).toHaveLength(0);
});
