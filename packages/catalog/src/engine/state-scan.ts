import { hasCode } from '@azimuth/common';
import type { StateMark } from '@azimuth/records';
import { crc32c } from '@node-rs/crc32';

import type { CheckedRange, CheckedStore } from './checked-store';

export const ALL_RECORDS = { from: Buffer.from([0x00]), to: Buffer.from([0xff]) };
const RECORDS_PER_READ = 500;
/** Number of results that are kept for comparison with peers. */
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

  /** Oldest first. */
  get recent(): readonly StateMark[] {
    return this.#recent;
  }

  /** True when a scan must begin between two entries of these times (C1). */
  isDue(beforeMs: number, afterMs: number): boolean {
    const { periodMs } = this.#options;
    return Math.floor(beforeMs / periodMs) !== Math.floor(afterMs / periodMs);
  }

  /** Freezes the view. Does nothing while an earlier view is still being read. */
  begin(): void {
    if (this.#open !== null || this.#isReading) return;
    this.#open = this.#records.range(ALL_RECORDS, null);
  }

  /**
   * Reads the view that {@link begin} froze, and awaits `pace` after each piece. Null when no view
   * was frozen, or when the store was replaced in the meantime.
   *
   * @throws StoreError STATE_CORRUPT
   */
  async read(pace: (bytes: number) => Promise<void>): Promise<StateMark | null> {
    const range = this.#open;
    if (range === null || this.#isReading) return null;
    this.#isReading = true;
    this.#open = null;
    try {
      const mark = await this.#sum(range, pace);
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

  /** Drops the frozen view and all old sums, because the store is replaced or closed. */
  async discard(): Promise<void> {
    const range = this.#open;
    this.#open = null;
    this.#recent = [];
    await range?.close().catch(() => undefined);
  }

  async #sum(
    range: CheckedRange,
    pace: (bytes: number) => Promise<void>,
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
      await pace(sizeBytes);
    }
    if (index === null) return null;
    const words = [count, high, low].map((word) => word.toString(16).padStart(8, '0'));
    return { index, hash: words.join('') };
  }
}
