import type { Clock } from '@azimuth/common';
import { SCAN_HOLD_MS } from '@azimuth/records';
import type { Command, IndexQueries } from '@azimuth/records';

/**
 * Makes the snapshots of a bucket scan causally consistent. Each index group takes its own, at a
 * slightly different time, so responses to the bucket's writes are delayed meanwhile. A write that
 * missed one snapshot is thus acknowledged too late for the client's next write to be in another.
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
