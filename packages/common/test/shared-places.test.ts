import { SharedPlaces } from '../src/limits/shared-places';

describe('places that senders share', () => {
  const refusalOf = (enter: () => void): unknown => {
    try {
      enter();
    } catch (error) {
      return error;
    }
    return null;
  };

  it('are not taken by one alone, and a refusal names the limit', () => {
    const share = (sender: string): number => (sender === '' ? 1 / 4 : 2 / 3);
    const places = new SharedPlaces({ limit: 'seats', placesMax: 4, share });
    const leaves = ['', 'a', 'a'].map((sender) => places.enter(sender));
    for (const [sender, max] of [['a', 2] as const, ['', 1] as const]) {
      expect(refusalOf(() => places.enter(sender))).toMatchObject({
        code: 'OVERLOADED',
        detail: { limit: 'seatsOfSender', inUse: max, max },
      });
    }
    places.enter('b');
    const detail = { limit: 'seats', inUse: 4, max: 4 };
    expect(refusalOf(() => places.enter('b'))).toMatchObject({ detail });
    expect(refusalOf(() => places.requireAny())).toMatchObject({ detail });
    leaves[1]!();
    expect(refusalOf(() => places.enter('a'))).toBeNull();
  });

  it('can be bytes, which the uploads of one account do not all take', () => {
    const buffers = new SharedPlaces({ limit: 'bytes', placesMax: 16, share: () => 7 / 8 });
    const leaves = Array.from({ length: 7 }, () => buffers.enter('hostile', 2));
    expect(() => buffers.enter('hostile', 1)).toThrow('OVERLOADED');
    leaves.push(buffers.enter('regular', 2));
    expect(() => buffers.enter('third', 1)).toThrow('OVERLOADED');
    for (const leave of [...leaves, ...leaves]) leave();
    expect(() => buffers.enter('third', 17)).toThrow('OVERLOADED');
    expect(() => buffers.enter('third', 16)).not.toThrow();
  });

  it('leave room for a newcomer beside several greedy senders, which get equal parts', () => {
    const places = new SharedPlaces({ limit: 'seats', placesMax: 1024, share: () => 7 / 8 });
    const held = [0, 0, 0];
    const leaves = held.map((): (() => void)[] => []);
    for (let round = 0; round < 2_000; round += 1) {
      held.forEach((count, sender) => {
        // In each round, one request of each sender ends.
        leaves[sender]!.pop()?.();
        held[sender] = Math.max(0, count - 1);
      });
      held.forEach((_count, sender) => {
        const triesMax = round === 0 ? 1024 : 2;
        for (let tries = 0; tries < triesMax; tries += 1)
          if (refusalOf(() => leaves[sender]!.push(places.enter(String(sender)))) === null)
            held[sender]! += 1;
      });
    }
    expect(Math.max(...held) - Math.min(...held)).toBeLessThan(30);
    for (let count = 0; count < 20; count += 1) places.enter('newcomer');
  });
});
