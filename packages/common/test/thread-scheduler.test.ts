import { systemClock } from '../src/adapters/system-clock';
import type { Clock } from '../src/clock';
import { schedulerOf } from '../src/limits/thread-scheduler';

/** The real event loop, with a time that only `advance` moves. */
function makeClock(): Clock & { advance(byMs: number): void } {
  let nowMs = 0;
  const timers = new Map<() => void, number>();
  return {
    ...systemClock,
    monotonicMs: () => nowMs,
    schedule(delayMs, callback) {
      timers.set(callback, nowMs + delayMs);
      return () => timers.delete(callback);
    },
    advance(byMs) {
      nowMs += byMs;
      for (const [callback, dueMs] of timers)
        if (dueMs <= nowMs && timers.delete(callback)) callback();
    },
  };
}

async function runRounds(count: number): Promise<void> {
  for (let round = 0; round < count; round += 1) await new Promise(setImmediate);
}

describe('slices of the thread', () => {
  const open = (): {
    clock: ReturnType<typeof makeClock>;
    done: string[];
    work: (sender: string, ms: number) => void;
  } => {
    const clock = makeClock();
    const scheduler = schedulerOf(clock);
    const done: string[] = [];
    const work = (sender: string, ms: number): void =>
      void scheduler.yield(sender).then(() => {
        clock.advance(ms);
        done.push(sender);
      });
    return { clock, done, work };
  };

  it('T2: a sender pauses after a long slice, and others go first', async () => {
    const { clock, done, work } = open();
    work('greedy', 50);
    work('greedy', 50);
    work('modest', 1);
    await runRounds(5);
    expect(done).toEqual(['greedy', 'modest']);
    clock.advance(50);
    await runRounds(5);
    expect(done).toEqual(['greedy', 'modest', 'greedy']);
  });

  it('T3: a long queue of one sender does not delay another', async () => {
    const { done, work } = open();
    for (let count = 0; count < 1_000; count += 1) work('greedy', 0);
    work('modest', 0);
    await runRounds(20);
    expect(done.indexOf('modest')).toBe(1);
    expect(done).toHaveLength(1_001);
  });

  it('T1: many short slices are spread over rounds of the event loop', async () => {
    const { done, work } = open();
    for (let count = 0; count < 20; count += 1) work('greedy', 4);
    while (done.length === 0) await runRounds(1);
    expect(done.length).toBeLessThanOrEqual(10);
    await runRounds(10);
    expect(done).toHaveLength(20);
  });
});

it('T4: never holds the thread for more than a slice and a step, also with two jobs of an account', async () => {
  let [nowMs, heldMs, longestMs, restedMs] = [0, 0, 0, 0];
  const clock: Clock = {
    ...systemClock,
    wallMs: () => nowMs,
    monotonicMs: () => nowMs,
    schedule(delayMs, callback) {
      setImmediate(() => {
        [nowMs, heldMs, restedMs] = [nowMs + delayMs, 0, restedMs + delayMs];
        callback();
      });
      return () => undefined;
    },
  };
  const job = () => schedulerOf(clock).background('account').collect(costly());
  function* costly(): Generator<number> {
    for (let item = 0; item < 50; item += 1) {
      [nowMs, heldMs] = [nowMs + 3, heldMs + 3];
      longestMs = Math.max(longestMs, heldMs);
      yield item;
    }
  }
  const results = await Promise.all([job(), job()]);
  expect(results.map(({ length }) => length)).toEqual([50, 50]);
  expect([longestMs, restedMs]).toEqual([6, 600]);
});

it('T4: a paused task delays no request of its account, and ends with its signal', async () => {
  const [clock, abort] = [makeClock(), new AbortController()];
  const task = schedulerOf(clock).background('a', abort.signal);
  await task.run(() => clock.advance(10));
  const paused = task.run(() => 'done');
  expect(schedulerOf(clock).maybeYield('a')).toBeUndefined();
  abort.abort(new Error('stopped'));
  clock.advance(20);
  await expect(paused).rejects.toThrow('stopped');
});

it('T5: lets eight callers pass in each round of the event loop, in order', async () => {
  const scheduler = schedulerOf(makeClock());
  const passed: number[] = [];
  const callers = [...Array(28).keys()];
  for (const caller of callers)
    void Promise.resolve(scheduler.step('a')).then(() => passed.push(caller));
  expect(scheduler.step('b')).toBeUndefined();
  for (const count of [16, 24, 28]) {
    await runRounds(1);
    expect(passed).toEqual(callers.slice(0, count));
  }
  expect(scheduler.step('a')).toBeUndefined();
});

it('T5: slow steps keep no request from starting, and a long round stops no step', () => {
  const clock = makeClock();
  const scheduler = schedulerOf(clock);
  expect(scheduler.step('transfer')).toBeUndefined();
  clock.advance(50);
  expect(scheduler.maybeYield('request')).toBeUndefined();
  clock.advance(50);
  expect(scheduler.maybeYield('request')).toBeDefined();
  expect(scheduler.step('transfer')).toBeUndefined();
});
