import type { Clock } from '@azimuth/common';
import { SCAN_HOLD_MS } from '@azimuth/records';
import type { Command, IndexQueries } from '@azimuth/records';

/**
 * Delays the responses to a bucket's writes while each index group takes a snapshot for a scan. So
 * the snapshots together never contain a client's later write without its earlier one.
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

  /**
   * Resolves when writes to the command's bucket may be acknowledged again; undefined if they may
   * now. Acknowledgements pause while the index groups take a consistent snapshot of the bucket.
   */
  endOf({ args }: Command): Promise<void> | undefined {
    return this.#holds.get((args as { readonly bucketId?: string }).bucketId);
  }
}
