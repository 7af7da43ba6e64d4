import type { Clock } from '@azimuth/common';
import { SCAN_HOLD_MS } from '@azimuth/records';
import type { Command, IndexQueries } from '@azimuth/records';

/**
 * Delays the answers to the writes of a bucket while its scan opens in all index groups. No client
 * can then follow a write that one group's scan lacks with a write that another group's scan has.
 */
export class HeldAnswers {
  readonly #clock: Clock;
  readonly #holds = new Map<string | undefined, Promise<void>>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  hold({ bucketId, isHeld }: IndexQueries['OpenScan']['args']): void {
    if (!isHeld) return;
    const ended = this.#clock.sleep(SCAN_HOLD_MS).then(() => {
      if (this.#holds.get(bucketId) === ended) this.#holds.delete(bucketId);
    });
    this.#holds.set(bucketId, ended);
  }

  /** Resolves when the answer to a command may leave; undefined when it may at once. */
  endOf({ args }: Command): Promise<void> | undefined {
    return this.#holds.get((args as { readonly bucketId?: string }).bucketId);
  }
}
