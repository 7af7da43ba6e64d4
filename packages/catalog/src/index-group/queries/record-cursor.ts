import type { CheckedRange } from '../../engine/checked-store';
import type { KeyValuePair } from '../../engine/key-value-store';
import { READ_SIZE_MAX, READ_SIZE_MIN } from './paging';

/** A buffered, ascending cursor over part of a key range. Several cursors share one reader. */
export class RecordCursor {
  readonly #range: CheckedRange;
  readonly #to: Buffer;
  /** Everything from this key on has not been read yet. */
  #from: Buffer;
  #buffered: KeyValuePair[] = [];
  #readSize = READ_SIZE_MIN;

  constructor(range: CheckedRange, from: Buffer, to: Buffer) {
    this.#range = range;
    this.#from = from;
    this.#to = to;
  }

  /** Returns the next record; null at the end. */
  async peek(): Promise<KeyValuePair | null> {
    if (this.#buffered.length === 0) await this.#read();
    return this.#buffered.at(-1) ?? null;
  }

  /** Removes and returns the next buffered record; null if none. `peek` refills the buffer. */
  take(): KeyValuePair | null {
    return this.#buffered.pop() ?? null;
  }

  /** Sets the number of records that the next read fetches. */
  expect(count: number): void {
    this.#readSize = count;
  }

  skipTo(target: Buffer): void {
    for (;;) {
      const pair = this.#buffered.at(-1);
      if (pair === undefined) break;
      if (Buffer.compare(pair[0], target) >= 0) return;
      this.#buffered.pop();
    }
    if (Buffer.compare(target, this.#from) <= 0) return;
    this.#from = target;
    this.#readSize = READ_SIZE_MIN;
  }

  async #read(): Promise<void> {
    if (Buffer.compare(this.#from, this.#to) >= 0) return;
    this.#range.seek(this.#from);
    const pairs = await this.#range.next(this.#readSize);
    this.#readSize = Math.min(this.#readSize * 2, READ_SIZE_MAX);
    const last = pairs.at(-1);
    this.#from = last === undefined ? this.#to : pastRecord(last[0]);
    const end = pairs.findLastIndex(([key]) => Buffer.compare(key, this.#to) < 0) + 1;
    // In reverse order, so that `pop` removes the next record.
    this.#buffered = pairs.slice(0, end).reverse();
  }
}

function pastRecord(key: Buffer): Buffer {
  return Buffer.concat([key, Buffer.from([0x00])]);
}
