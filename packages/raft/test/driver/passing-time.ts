import { VirtualClock } from '@azimuth/testkit';

/** A millisecond passes with each turn of the event loop, however busy the machine is. */
export const clock = new VirtualClock();

/** Lets the time pass during the tests of the calling file. They must do no real I/O. */
export function passTime(): void {
  let isOver = false;
  const run = async (): Promise<void> => {
    while (!isOver) await clock.runUntil(clock.monotonicMs() + 1);
  };
  beforeAll(() => void run());
  afterAll(() => void (isOver = true));
}

export async function eventually<T>(probe: () => T | undefined | false): Promise<T> {
  for (let attempt = 0; attempt < 2000; attempt += 1) {
    const found = probe();
    if (found !== undefined && found !== false) return found;
    await clock.sleep(5);
  }
  throw new Error('it did not happen');
}
