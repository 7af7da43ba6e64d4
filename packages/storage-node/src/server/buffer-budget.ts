import { FairSemaphore } from '@azimuth/common';
import type { Clock, QueueTimeout } from '@azimuth/common';

import { HUNG_BEATS } from '../disk/disk-queue';

const SENDER_SHARE_MAX = 7 / 8;
/** One disk's maximum share of the buffers, because a hung disk never releases them. */
const DISK_SHARE_MAX = 3 / 4;
const WAITING_OF_DISK_MAX = 16_384;

/**
 * Limits the buffer memory of shard requests (docs/decisions/0042-backpressure.md), in two equal
 * pools. One is for buffers held during a whole request, however slow its client is. The other is
 * for buffers held only while bytes move, so that slow clients cannot exhaust it.
 */
export class BufferBudget {
  readonly #reserved: FairSemaphore;
  readonly #transient: FairSemaphore;
  readonly #timeout: QueueTimeout;

  constructor(bytesMax: number, clock: Clock) {
    const permits = bytesMax / 2;
    this.#reserved = new FairSemaphore({ permits, share: SENDER_SHARE_MAX });
    this.#transient = new FairSemaphore({
      permits,
      share: DISK_SHARE_MAX,
      waitingMax: WAITING_OF_DISK_MAX,
    });
    this.#timeout = { clock, timeoutMs: HUNG_BEATS * 1_000, limit: 'inFlightBytesMax' };
  }

  /** Reserves memory until the returned function is called. Null if `sender` is at its limit. */
  tryReserve(sender: string | undefined, sizeBytes: number): (() => void) | null {
    return this.#reserved.tryAcquire(sender, sizeBytes);
  }

  /**
   * Waits for buffer memory. Never hold it while waiting for an S3 client, which may be slow.
   *
   * @throws StoreError OVERLOADED when the disk hangs; CANCELLED
   */
  acquire(diskId: string, sizeBytes: number, signal?: AbortSignal): Promise<() => void> {
    return this.#transient.acquire(diskId, sizeBytes, signal, this.#timeout);
  }
}
