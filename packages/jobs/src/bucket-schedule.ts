import type { ClusterView } from '@azimuth/clients';
import type { BucketRecord } from '@azimuth/records';

type BucketView = Pick<ClusterView, 'map' | 'buckets'>;

/** Returns a function that calls `compute` only when the view has changed since its last call. */
export function untilViewChanges<T>(view: Pick<ClusterView, 'map'>, compute: () => T): () => T {
  let known: { readonly version: number; readonly value: T } | null = null;
  return () => {
    const { version } = view.map();
    if (known?.version !== version) known = { version, value: compute() };
    return known.value;
  };
}

/**
 * Tells a job which buckets are due. A bucket is due until it is postponed, and again when that
 * time has come or its stamp changes. While nothing changes, a call does not go through the
 * buckets.
 */
export class BucketSchedule {
  readonly #stampOf: (bucket: BucketRecord) => unknown;
  readonly #onDeleted: (name: string) => void;
  readonly #postponed = new Map<string, { readonly stamp: unknown; readonly untilMs: number }>();
  readonly #due = new Map<string, BucketRecord>();
  /** `#due` is valid for this version of the view, until `#nextMs`. */
  #version: number | null = null;
  #nextMs = Infinity;
  #nowMs = 0;

  /** @param stampOf returns what the job depends on. Stamps are compared with `===`. */
  constructor(
    stampOf: (bucket: BucketRecord) => unknown,
    onDeleted: (name: string) => void = () => undefined,
  ) {
    this.#stampOf = stampOf;
    this.#onDeleted = onDeleted;
  }

  due(view: BucketView, nowMs: number): readonly BucketRecord[] {
    this.#nowMs = nowMs;
    if (view.map().version !== this.#version || nowMs >= this.#nextMs) this.#refresh(view);
    return [...this.#due.values()];
  }

  /** @param bucket the record that the job has worked with, which may be out of date by now */
  postpone(bucket: BucketRecord, untilMs: number): void {
    const [listed, stamp] = [this.#due.get(bucket.name), this.#stampOf(bucket)];
    this.#postponed.set(bucket.name, { stamp, untilMs });
    if (listed === undefined || this.#stampOf(listed) !== stamp) this.#version = null;
    else this.#place(listed);
  }

  #refresh(view: BucketView): void {
    const deleted = new Set([...this.#postponed.keys(), ...this.#due.keys()]);
    [this.#version, this.#nextMs] = [view.map().version, Infinity];
    for (const bucket of view.buckets()) {
      deleted.delete(bucket.name);
      this.#place(bucket);
    }
    for (const name of deleted) {
      this.#postponed.delete(name);
      this.#due.delete(name);
      this.#onDeleted(name);
    }
  }

  #place(bucket: BucketRecord): void {
    const { stamp, untilMs = -Infinity } = this.#postponed.get(bucket.name) ?? {};
    if (untilMs <= this.#nowMs || stamp !== this.#stampOf(bucket)) {
      this.#due.set(bucket.name, bucket);
      return;
    }
    this.#due.delete(bucket.name);
    this.#nextMs = Math.min(this.#nextMs, untilMs);
  }
}
