import { VirtualClock } from '@azimuth/testkit';

import { WaitingRoom } from '../src/limits/waiting-room';

describe('a waiting room', () => {
  function open(): { clock: VirtualClock; room: WaitingRoom; left: string[]; enter: Enter } {
    const clock = new VirtualClock();
    const left: string[] = [];
    const room = new WaitingRoom({ placesMax: 2, stayMsMax: 1_000, clock });
    return { clock, room, left, enter: (name) => room.enter(() => left.push(name)) };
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
    const { left, room } = open();
    for (const name of ['a1', 'b1', 'b2', 'b3']) room.enter(() => left.push(name), name[0]);
    expect(left).toEqual(['b1', 'b2']);
  });

  it('sends away whoever stays too long', async () => {
    const { left, enter, clock, room } = open();
    enter('a');
    await clock.runUntil(600);
    enter('b');
    await clock.runUntil(1_200);
    expect([left, room.size]).toEqual([['a'], 1]);
    room.clear();
    await clock.runUntil(5_000);
    expect([left, room.size]).toEqual([['a', 'b'], 0]);
  });
});
