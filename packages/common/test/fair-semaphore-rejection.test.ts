import { FairSemaphore } from '../src/limits/fair-semaphore';

describe('permits that are acquired without a queue', () => {
  const refusalOf = (acquire: () => void): unknown => {
    try {
      acquire();
    } catch (error) {
      return error;
    }
    return null;
  };

  it('are not taken by one alone, and a refusal names the limit', () => {
    const share = (sender: string): number => (sender === 'anonymous' ? 1 / 4 : 2 / 3);
    const semaphore = new FairSemaphore({ name: 'seats', permits: 4, share });
    const releases = ['anonymous', 'a', 'a'].map((sender) => semaphore.acquireOrThrow(sender));
    for (const [sender, max] of [['a', 2] as const, ['anonymous', 1] as const]) {
      expect(refusalOf(() => semaphore.acquireOrThrow(sender))).toMatchObject({
        code: 'OVERLOADED',
        detail: { limit: 'seatsOfSender', inUse: max, max },
      });
    }
    semaphore.acquireOrThrow('b');
    const detail = { limit: 'seats', inUse: 4, max: 4 };
    expect(refusalOf(() => semaphore.acquireOrThrow('b'))).toMatchObject({ detail });
    expect(refusalOf(() => semaphore.requireAny())).toMatchObject({ detail });
    releases[1]!();
    expect(refusalOf(() => semaphore.acquireOrThrow('a'))).toBeNull();
  });

  it('can be bytes, which the uploads of one account do not all take', () => {
    const buffers = new FairSemaphore({ name: 'bytes', permits: 16, share: 7 / 8 });
    const releases = Array.from({ length: 7 }, () => buffers.acquireOrThrow('hostile', 2));
    expect(() => buffers.acquireOrThrow('hostile', 1)).toThrow('OVERLOADED');
    releases.push(buffers.acquireOrThrow('regular', 2));
    expect(() => buffers.acquireOrThrow('third', 1)).toThrow('OVERLOADED');
    for (const release of [...releases, ...releases]) release();
    expect(() => buffers.acquireOrThrow('third', 17)).toThrow('OVERLOADED');
    expect(() => buffers.acquireOrThrow('third', 16)).not.toThrow();
  });

  it('remain for a newcomer beside several greedy senders, which get equal parts', () => {
    const semaphore = new FairSemaphore({ name: 'seats', permits: 1024, share: 7 / 8 });
    const held = [0, 0, 0];
    const releases = held.map((): (() => void)[] => []);
    for (let round = 0; round < 2_000; round += 1) {
      held.forEach((count, sender) => {
        // In each round, one request of each sender ends.
        releases[sender]!.pop()?.();
        held[sender] = Math.max(0, count - 1);
      });
      held.forEach((_count, sender) => {
        const triesMax = round === 0 ? 1024 : 2;
        for (let tries = 0; tries < triesMax; tries += 1)
          if (
            refusalOf(() => releases[sender]!.push(semaphore.acquireOrThrow(String(sender)))) ===
            null
          )
            held[sender]! += 1;
      });
    }
    expect(Math.max(...held) - Math.min(...held)).toBeLessThan(30);
    for (let count = 0; count < 20; count += 1) semaphore.acquireOrThrow('newcomer');
  });
});
