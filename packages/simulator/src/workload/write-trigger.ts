import type { Random } from '@azimuth/common';

import type { Run } from '../action';
import { logUniform } from '../choice';

const WAIT_MS_MAX = 2_000;
/** Least and greatest delay between sending a write and injecting the fault meant to hit it. */
const DELAY_MS = [1, 20] as const;

/** Times faults to hit writes in flight, which a fault at a random time rarely does. */
export class WriteTrigger {
  readonly #clock: Run['clock'];
  readonly #waiting = new Set<() => void>();

  constructor({ clock }: Run) {
    this.#clock = clock;
  }

  /** Announces that a client sends a write now. */
  fire(): void {
    for (const wake of this.#waiting) wake();
  }

  /** Resolves shortly after the next write was sent, or after two seconds without one. */
  async duringWrite(random: Random): Promise<void> {
    await new Promise<void>((resolve) => {
      const wake = (): void => {
        this.#waiting.delete(wake);
        resolve();
      };
      this.#waiting.add(wake);
      this.#clock.schedule(WAIT_MS_MAX, wake);
    });
    await this.#clock.sleep(logUniform(random, ...DELAY_MS));
  }
}
