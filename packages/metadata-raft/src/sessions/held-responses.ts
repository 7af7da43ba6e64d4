import type { Clock } from '@azimuth/common';
import { SCAN_HOLD_MS } from '@azimuth/records';
import type { Command, IndexQueries } from '@azimuth/records';

/**
 * Delays the responses to a bucket's writes while a scan opens in all index groups. The scan is
 * then causally consistent: it never has a client's later write without its earlier one.
 */
export class HeldResponses {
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

  /** Resolves when a scan stops delaying responses for the command's bucket; undefined if none. */
  endOf({ args }: Command): Promise<void> | undefined {
    return this.#holds.get((args as { readonly bucketId?: string }).bucketId);
  }
}
