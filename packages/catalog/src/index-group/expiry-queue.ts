import { decodeRecord } from '@azimuth/records';

import type { Counters } from '../counters';
import type { CheckedStore } from '../engine/checked-store';
import { sequenceKey } from './record-keys';

/** Maximum records evicted per Raft log entry. An entry adds at most one, so this keeps up. */
const EVICTIONS_PER_ENTRY_MAX = 4;

/**
 * A FIFO queue that expires upload tombstones, which all have the same lifetime. Entries are
 * numbered consecutively, because applying a log entry is synchronous and cannot scan a range.
 */
export class ExpiryQueue {
  readonly #records: CheckedStore;
  readonly #counters: Counters;
  /** The cached expiry time of the queue's oldest record. */
  #headExpiry: { readonly sequence: number; readonly expiresMs: number } | null = null;

  constructor(records: CheckedStore, counters: Counters) {
    this.#records = records;
    this.#counters = counters;
  }

  push(recordKey: Buffer, expiresMs: number): void {
    const sequence = this.#counters.tombstoneTail;
    this.#counters.tombstoneTail = sequence + 1;
    this.#records.putRecord(this.#key(sequence), [expiresMs, recordKey]);
  }

  /** Clears the cache. Call it when the store's content is replaced, such as by a snapshot. */
  reload(): void {
    this.#headExpiry = null;
  }

  /**
   * Deletes a bounded number of expired records, stopping at the first live one. An expiry after
   * `latestMs` came from a wrong clock and counts as expired, or it would block all behind it.
   */
  evict(nowMs: number, latestMs: number): void {
    const isLive = (expiresMs: number): boolean => expiresMs >= nowMs && expiresMs <= latestMs;
    for (let count = 0; count < EVICTIONS_PER_ENTRY_MAX; count += 1) {
      const head = this.#counters.tombstoneHead;
      const size = this.#counters.tombstoneTail - head;
      if (size === 0) return;
      if (this.#headExpiry?.sequence === head && isLive(this.#headExpiry.expiresMs)) return;
      const queueKey = this.#key(head);
      const content = this.#records.get(queueKey);
      if (content !== null) {
        const [expiresMs, recordKey] = decodeRecord(content) as [number, Buffer];
        this.#headExpiry = { sequence: head, expiresMs };
        if (isLive(expiresMs)) return;
        this.#records.delete(Buffer.from(recordKey));
        this.#records.delete(queueKey);
      }
      this.#counters.tombstoneHead = head + 1;
    }
  }

  #key(sequence: number): Buffer {
    return sequenceKey('x', 't', sequence);
  }
}
