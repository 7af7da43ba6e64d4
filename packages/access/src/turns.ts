/** A decision takes at most one or two milliseconds, with the longest policies and keys. */
const DECISIONS_PER_TURN = 8;

/**
 * Lets other requests run between the decisions of one request, which may ask about 1,000 keys, or
 * between other steps of that length.
 */
export class Turns {
  #left = DECISIONS_PER_TURN;
  #next: Promise<void> | null = null;

  /** Resolves when a decision may be made. */
  async take(): Promise<void> {
    while (this.#left === 0) await (this.#next ??= this.#begin());
    this.#left -= 1;
  }

  /** Like `take`, but returns undefined when there is no need to wait. */
  pass(): Promise<void> | undefined {
    if (this.#left === 0) return this.take();
    this.#left -= 1;
    return undefined;
  }

  async #begin(): Promise<void> {
    await new Promise((resolve) => {
      setImmediate(resolve);
    });
    this.#left = DECISIONS_PER_TURN;
    this.#next = null;
  }
}
