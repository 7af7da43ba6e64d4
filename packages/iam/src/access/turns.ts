import type { Clock } from '@azimuth/common';

/** A decision takes at most one or two milliseconds, with the longest policies and keys. */
const DECISIONS_PER_TURN = 8;

/**
 * Lets other requests run between the decisions of one request, which may ask about 1,000 keys, or
 * between other steps of that length.
 */
export class Turns {
  #left = DECISIONS_PER_TURN;
  /** In order of arrival. Only those whose turn has come are woken: a thousand may wait. */
  readonly #waiting: (() => void)[] = [];
  readonly #clock: Pick<Clock, 'defer'>;

  constructor(clock: Pick<Clock, 'defer'>) {
    this.#clock = clock;
  }

  /** Resolves when a decision may be made. */
  async take(): Promise<void> {
    await this.pass();
  }

  /** Like `take`, but returns undefined when there is no need to wait. */
  pass(): Promise<void> | undefined {
    if (this.#left > 0) {
      this.#left -= 1;
      return undefined;
    }
    if (this.#waiting.length === 0) this.#clock.defer(this.#beginTurn);
    return new Promise((resolve) => {
      this.#waiting.push(resolve);
    });
  }

  readonly #beginTurn = (): void => {
    const woken = this.#waiting.splice(0, DECISIONS_PER_TURN);
    this.#left = DECISIONS_PER_TURN - woken.length;
    if (this.#waiting.length > 0) this.#clock.defer(this.#beginTurn);
    for (const wake of woken) wake();
  };
}
