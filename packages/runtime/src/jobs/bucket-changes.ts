import type { ClusterView } from '@azimuth/cluster-client';
import type { BucketRecord } from '@azimuth/records';

export type BucketView = Pick<ClusterView, 'map' | 'buckets' | 'knownBucket' | 'changedBuckets'>;

/** Tracks which bucket records change between calls of `take`. The first call returns all. */
export class BucketChanges {
  #version: number | null = null;

  /**
   * Returns the buckets changed since the last call, by name; null for a deleted one.
   *
   * @param known the bucket names that the caller has, to find deletions if `view` cannot list them
   */
  take(view: BucketView, known: Iterable<string>): ReadonlyMap<string, BucketRecord | null> {
    const names = this.#version === null ? null : view.changedBuckets(this.#version);
    this.#version = view.map().version;
    const changes = new Map([...(names ?? known)].map((name) => [name, view.knownBucket(name)]));
    if (names === null) for (const bucket of view.buckets()) changes.set(bucket.name, bucket);
    return changes;
  }
}

/**
 * Returns a function that lists the buckets that match `isWanted`. It retests only changed buckets,
 * and returns the same array as long as the result is unchanged.
 */
export function selectBuckets(
  view: BucketView,
  isWanted: (bucket: BucketRecord) => boolean,
): () => readonly BucketRecord[] {
  const changes = new BucketChanges();
  const wanted = new Map<string, BucketRecord>();
  let list: readonly BucketRecord[] | null = null;
  return () => {
    for (const [name, bucket] of changes.take(view, wanted.keys())) {
      const next = bucket !== null && isWanted(bucket) ? bucket : undefined;
      if (next !== wanted.get(name)) list = null;
      if (next === undefined) wanted.delete(name);
      else wanted.set(name, next);
    }
    return (list ??= [...wanted.values()]);
  };
}

/** Returns a function that calls `compute` again only when one of its inputs is another object. */
export function memoized<T>(inputsOf: () => readonly unknown[], compute: () => T): () => T {
  let known: { readonly inputs: readonly unknown[]; readonly value: T } | null = null;
  return () => {
    const inputs = inputsOf();
    if (known?.inputs.every((input, at) => input === inputs[at]) !== true)
      known = { inputs, value: compute() };
    return known.value;
  };
}
