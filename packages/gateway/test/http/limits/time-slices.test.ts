import { TimeSlices } from '../../../src/http/limits/time-slices';
import { ManualClock } from '../../support/manual-clock';

async function runRounds(count: number): Promise<void> {
  for (let round = 0; round < count; round += 1) await new Promise(setImmediate);
}

describe('slices of the thread', () => {
  const open = (): {
    clock: ManualClock;
    done: string[];
    work: (sender: string, ms: number) => void;
  } => {
    const clock = new ManualClock();
    const slices = new TimeSlices(clock);
    const done: string[] = [];
    const work = (sender: string, ms: number): void =>
      void slices.take(sender).then(() => {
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
