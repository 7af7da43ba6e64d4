import { setImmediate } from 'node:timers/promises';

import { FairSemaphore } from '../src/limits/fair-semaphore';
import type { FairSemaphoreOptions } from '../src/limits/fair-semaphore';
import { memberOf } from '../src/limits/share-tree';

/** Creates a semaphore for named callers. A name's first letter is its account. */
function open(options: FairSemaphoreOptions) {
  const semaphore = new FairSemaphore(options);
  const begun: string[] = [];
  const take = async (caller: string, permits = 1, signal?: AbortSignal): Promise<() => void> => {
    const release = await semaphore.acquire(caller.charAt(0), permits, signal);
    begun.push(caller);
    return release;
  };
  return { begun, take };
}

describe('a fair semaphore', () => {
  it('F1: serves accounts round-robin, however many callers each has', async () => {
    const { begun, take } = open({ permits: 1 });
    const callers = ['a1', 'a2', 'a3', 'a4', 'b1', 'b2', 'c1'];
    await Promise.all(callers.map(async (caller) => (await take(caller))()));
    expect(begun).toEqual(['a1', 'a2', 'b1', 'c1', 'a3', 'b2', 'a4']);
  });

  it('F2: keeps permits for others while work never ends', async () => {
    const { begun, take } = open({ permits: 8 });
    for (const account of 'abcd') for (let n = 0; n < 9; n += 1) void take(account);
    await setImmediate();
    expect(begun.join('')).toBe('aaaabbcd');
  });

  it('lets a caller that is too large run alone, and nobody overtake it', async () => {
    const { begun, take } = open({ permits: 10 });
    const first = await take('a', 4);
    const waiting = [take('b', 99), take('c', 1)];
    await setImmediate();
    expect(begun).toEqual(['a']);
    first();
    for (const each of waiting) (await each)();
    expect(begun).toEqual(['a', 'b', 'c']);
  });

  it('goes on to the next caller when one gives up', async () => {
    const { take } = open({ permits: 10 });
    const giving = new AbortController();
    await take('a', 5);
    const [large, small] = [take('b', 10, giving.signal), take('c', 5)];
    giving.abort();
    await expect(large).rejects.toThrow('CANCELLED');
    (await small)();
  });

  it('refuses only the account whose queue is full', async () => {
    const { take } = open({ permits: 1, waitingMax: 1 });
    const first = await take('a1');
    const waiting = [take('a2'), take('b1')];
    await expect(take('a3')).rejects.toThrow('OVERLOADED');
    first();
    for (const each of waiting) (await each)();
  });
});

it('work of the system takes all permits, and a second release gives nothing back', async () => {
  const semaphore = new FairSemaphore({ permits: 2, waitingMax: 1 });
  const release = await semaphore.acquire();
  await semaphore.acquire();
  release();
  release();
  await semaphore.acquire();
  void semaphore.acquire();
  await expect(semaphore.acquire()).rejects.toMatchObject({ code: 'OVERLOADED' });
});

it('run holds the permits during the work, and gives them back when it fails', async () => {
  const semaphore = new FairSemaphore({ permits: 1 });
  const steps: string[] = [];
  const work = async (): Promise<void> => {
    steps.push('begins');
    await setImmediate();
    steps.push('fails');
    throw new Error('failed');
  };
  const outcomes = await Promise.allSettled([semaphore.run(work), semaphore.run(work)]);
  expect(outcomes.map(({ status }) => status)).toEqual(['rejected', 'rejected']);
  expect(steps).toEqual(['begins', 'fails', 'begins', 'fails']);
});

describe('F3: the members of an account', () => {
  /** `a/1` is the member 1 of the account a. */
  const holderOf = (caller: string): string => caller.split('/').reduce(memberOf);

  it('are served round-robin within their account', async () => {
    const semaphore = new FairSemaphore({ permits: 1 });
    const begun: string[] = [];
    const run = (caller: string) =>
      semaphore.run(() => Promise.resolve(begun.push(caller)), holderOf(caller));
    await Promise.all(['x', 'a/1', 'a/1', 'a/1', 'a/2', 'a/3', 'b/1', 'b/1'].map(run));
    expect(begun).toEqual(['x', 'a/1', 'b/1', 'a/2', 'b/1', 'a/3', 'a/1', 'a/1']);
    expect(semaphore.waitingCount).toBe(0);
  });

  it.each([
    ['leave permits for each other', ['a/1', 'a/2', 'a/3'], [480, 30, 2]],
    ['get no more than their account', ['a/1', 'a/2', 'a/3', 'a/4', 'b'], [480, 30, 2, 0, 256]],
    ['get no more through own members', ['a/1/x', 'a/1/y', 'a/1/z', 'a/2'], [450, 28, 2, 30]],
  ])('%s', async (_, callers, expected) => {
    const semaphore = new FairSemaphore({ permits: 1_024 });
    const held = callers.map(() => 0);
    for (const [at, caller] of callers.entries()) {
      for (let count = 0; count < 600; count += 1)
        void semaphore.acquire(holderOf(caller)).then(() => (held[at]! += 1));
    }
    await setImmediate();
    expect(held).toEqual(expected);
  });

  it('have a bounded queue each, and a bounded one together', async () => {
    const semaphore = new FairSemaphore({ permits: 1, waitingMax: 1 });
    const rejected: string[] = [];
    for (const caller of ['x', 'a/1', 'a/1', 'a/2', 'a/3', 'b/1'])
      semaphore.acquire(holderOf(caller)).catch(() => rejected.push(caller));
    await setImmediate();
    expect(rejected).toEqual(['a/1', 'a/3']);
  });
});
