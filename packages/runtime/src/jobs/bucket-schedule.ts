import { getOrAdd } from '@azimuth/common';
import { isFutureDated } from '@azimuth/records';
import type { BucketRecord } from '@azimuth/records';

import { BucketChanges } from './bucket-changes';
import type { BucketView } from './bucket-changes';

interface Entry {
  bucket: BucketRecord;
  /** When the job must next process the bucket; null if it is due now. */
  untilMs: number | null;
}

/**
 * Tracks which buckets a background job must visit. A bucket is due until the job postpones it, and
 * again when the delay ends or the bucket state that the job depends on changes.
 */
export class BucketSchedule {
  readonly #stampOf: (bucket: BucketRecord) => unknown;
  readonly #onDeleted: (name: string) => void;
  readonly #changes = new BucketChanges();
  readonly #entries = new Map<string, Entry>();
  /** The buckets, grouped by due time, since many are due at the same time. */
  readonly #queues = new Map<Entry['untilMs'], Set<Entry>>();
  #lastMs = 0;

  /** @param stampOf returns a value whose change (by `===`) makes the job revisit the bucket */
  constructor(
    stampOf: (bucket: BucketRecord) => unknown,
    onDeleted: (name: string) => void = () => undefined,
  ) {
    this.#stampOf = stampOf;
    this.#onDeleted = onDeleted;
  }

  due(view: BucketView, nowMs: number): readonly BucketRecord[] {
    for (const [name, bucket] of this.#changes.take(view, this.#entries.keys())) {
      if (bucket === null) this.#forget(name);
      else this.#update(bucket);
    }
    // After a backward clock step, the stored times are too late, so make every bucket due.
    const dueMs = isFutureDated(this.#lastMs, nowMs) ? Infinity : nowMs;
    this.#lastMs = nowMs;
    for (const [untilMs, entries] of this.#queues) {
      if (untilMs !== null && untilMs <= dueMs) for (const each of entries) this.#move(each, null);
    }
    return [...(this.#queues.get(null) ?? [])].map(({ bucket }) => bucket);
  }

  /** Skips a bucket until `untilMs`, unless a change since `bucket` was read needs a new visit. */
  postpone(bucket: BucketRecord, untilMs: number): void {
    const entry = this.#entries.get(bucket.name);
    if (entry !== undefined && this.#stampOf(entry.bucket) === this.#stampOf(bucket))
      this.#move(entry, untilMs);
  }

  #update(bucket: BucketRecord): void {
    const entry = getOrAdd(this.#entries, bucket.name, () => ({ bucket, untilMs: null }));
    const isSame = this.#stampOf(entry.bucket) === this.#stampOf(bucket);
    entry.bucket = bucket;
    this.#move(entry, isSame ? entry.untilMs : null);
  }

  #forget(name: string): void {
    const entry = this.#entries.get(name);
    if (entry === undefined) return;
    this.#unqueue(entry);
    this.#entries.delete(name);
    this.#onDeleted(name);
  }

  #move(entry: Entry, untilMs: Entry['untilMs']): void {
    this.#unqueue(entry);
    entry.untilMs = untilMs;
    getOrAdd(this.#queues, untilMs, () => new Set()).add(entry);
  }

  #unqueue(entry: Entry): void {
    const queue = this.#queues.get(entry.untilMs);
    if (queue?.delete(entry) === true && queue.size === 0) this.#queues.delete(entry.untilMs);
  }
}
