import { VirtualClock } from '@azimuth/testkit';

import { PreAuthQueue } from '../src/limits/pre-auth-queue';

describe('a pre-authentication queue', () => {
  function open(): { clock: VirtualClock; queue: PreAuthQueue; left: string[]; enter: Enter } {
    const clock = new VirtualClock();
    const left: string[] = [];
    const queue = new PreAuthQueue({ clientsMax: 2, timeoutMs: 1_000, clock });
    return { clock, queue, left, enter: (name) => queue.enter(() => left.push(name)) };
  }
  type Enter = (name: string) => () => void;

  it('sends the longest waiting away for a newcomer', async () => {
    const { left, enter, clock } = open();
    const leave = ['a', 'b', 'c'].map(enter);
    expect(left).toEqual(['a']);
    leave.forEach((each) => each());
    enter('d')();
    expect(left).toEqual(['a']);
    await clock.runUntil(5_000);
    expect(clock.executed).toBe(0);
  });

  it('lets a flood from one address displace only itself', () => {
    const { left, queue } = open();
    for (const name of ['a1', 'b1', 'b2', 'b3']) queue.enter(() => left.push(name), name[0]);
    expect(left).toEqual(['b1', 'b2']);
  });

  it('sends away whoever stays too long', async () => {
    const { left, enter, clock, queue } = open();
    enter('a');
    await clock.runUntil(600);
    enter('b');
    await clock.runUntil(1_200);
    expect([left, queue.size]).toEqual([['a'], 1]);
    queue.clear();
    await clock.runUntil(5_000);
    expect([left, queue.size]).toEqual([['a', 'b'], 0]);
  });
});
