import { hasCode } from '@azimuth/common';
import type { StateMark } from '@azimuth/records';
import { crc32c } from '@node-rs/crc32';

import type { CheckedRange, CheckedStore } from './checked-store';

export const ALL_RECORDS = { from: Buffer.from([0x00]), to: Buffer.from([0xff]) };
const RECORDS_PER_READ = 500;
/** Number of scan results retained for comparison with peers. */
const RECENT_MAX = 4;

interface StateScanOptions {
  readonly metaKey: Buffer;
  readonly periodMs: number;
  /** Reads the applied index from the content of the record at `metaKey`. */
  readonly indexOf: (metaContent: Buffer) => number;
}

/**
 * Reads every record of a group in the background and computes a sum that does not depend on their
 * order. The digest of the changes proves that replicas applied the same changes. Only this sum
 * proves that they still have the results: LevelDB may lose a record or return an older one, and no
 * checksum fails.
 *
 * C1 Replicas must read the state of the same index. A scan therefore begins before the first entry
 *    whose time is in another period than the time of the previous entry. In a group without new
 *    entries the state does not change, so a scan may begin at any moment.
 * C2 The view contains its own index, because the record of the applied index is part of it.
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

  /** The index and hash of the latest completed scans, oldest first. */
  get recent(): readonly StateMark[] {
    return this.#recent;
  }

  /** True if a scan period boundary lies between the times of two consecutive log entries (C1). */
  isDue(beforeMs: number, afterMs: number): boolean {
    const { periodMs } = this.#options;
    return Math.floor(beforeMs / periodMs) !== Math.floor(afterMs / periodMs);
  }

  /** Opens a snapshot view for the next scan. Does nothing while an earlier scan is pending. */
  begin(): void {
    if (this.#open !== null || this.#isReading) return;
    this.#open = this.#records.range(ALL_RECORDS, null);
  }

  /**
   * Hashes the view that {@link begin} opened, awaiting `throttle` after each batch. Returns null
   * if no view is open, or if the store was replaced meanwhile.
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
