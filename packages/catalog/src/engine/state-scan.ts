import { hasCode } from '@azimuth/common';
import type { StateMark } from '@azimuth/records';
import { crc32c } from '@node-rs/crc32';

import type { CheckedRange, CheckedStore } from './checked-store';

export const ALL_RECORDS = { from: Buffer.from([0x00]), to: Buffer.from([0xff]) };
const RECORDS_PER_READ = 500;
/** How many recent hashes of the full state are kept for comparison with other replicas. */
const RECENT_MAX = 4;

interface StateScanOptions {
  readonly metaKey: Buffer;
  readonly periodMs: number;
  /** Reads the applied index from the content of the record at `metaKey`. */
  readonly indexOf: (metaContent: Buffer) => number;
}

/**
 * Computes an order-independent hash of all records of a Raft group in the background, for replicas
 * to compare. Hashing changes as they are applied is not enough: LevelDB may later lose a record or
 * return an older one without failing any checksum.
 *
 * C1 Replicas must scan at the same log index. They all see the same entry timestamps, so each
 *    begins just before the first entry of a new interval of `periodMs`. An idle group's state does
 *    not change, so its scan may begin at any moment.
 * C2 A scan reads the applied index from the same snapshot as the records, so the two match.
 */
export class StateScan {
  readonly #records: CheckedStore;
  readonly #options: StateScanOptions;
  #open: CheckedRange | null = null;
  #isReading = false;
  #recent: StateMark[] = [];

  constructor(records: CheckedStore, options: StateScanOptions) {
    this.#records = records;
    this.#options = options;
  }

  /** The Raft log index and state hash of each recent full scan of the records, oldest first. */
  get recent(): readonly StateMark[] {
    return this.#recent;
  }

  /** True if a new scan period begins between the timestamps of two consecutive entries (C1). */
  isDue(beforeMs: number, afterMs: number): boolean {
    const { periodMs } = this.#options;
    return Math.floor(beforeMs / periodMs) !== Math.floor(afterMs / periodMs);
  }

  /** Takes a snapshot of all records for `read` to hash, unless the last one is not yet hashed. */
  begin(): void {
    if (this.#open !== null || this.#isReading) return;
    this.#open = this.#records.range(ALL_RECORDS, null);
  }

  /**
   * Hashes all records of the snapshot taken by {@link begin}, awaiting `throttle` after each
   * batch. Returns null if there is no snapshot, or if the store was replaced meanwhile.
   *
   * @throws StoreError STATE_CORRUPT
   */
  async read(throttle: (bytes: number) => Promise<void>): Promise<StateMark | null> {
    const range = this.#open;
    if (range === null || this.#isReading) return null;
    this.#isReading = true;
    this.#open = null;
    try {
      const mark = await this.#sum(range, throttle);
      if (mark !== null) this.#recent = [...this.#recent, mark].slice(-RECENT_MAX);
      return mark;
    } catch (error) {
      if (hasCode(error, 'STATE_CORRUPT')) throw error;
      return null;
    } finally {
      this.#isReading = false;
      await range.close().catch(() => undefined);
    }
  }

  /** Discards the pending scan and all scan results, when the store is replaced or closed. */
  async discard(): Promise<void> {
    const range = this.#open;
    this.#open = null;
    this.#recent = [];
    await range?.close().catch(() => undefined);
  }

  async #sum(
    range: CheckedRange,
    throttle: (bytes: number) => Promise<void>,
  ): Promise<StateMark | null> {
    let index: number | null = null;
    let low = 0;
    let high = 0;
    let count = 0;
    for (;;) {
      const pairs = await range.next(RECORDS_PER_READ);
      if (pairs.length === 0) break;
      let sizeBytes = 0;
      for (const [key, content] of pairs) {
        sizeBytes += key.length + content.length;
        if (key.equals(this.#options.metaKey)) {
          index = this.#options.indexOf(content);
          continue;
        }
        const word = crc32c(content, crc32c(key));
        low = (low + word) >>> 0;
        high = (high + Math.imul(word ^ (word >>> 15), 0x9e3779b1)) >>> 0;
        count += 1;
      }
      await throttle(sizeBytes);
    }
    if (index === null) return null;
    const words = [count, high, low].map((word) => word.toString(16).padStart(8, '0'));
    return { index, hash: words.join('') };
  }
}
