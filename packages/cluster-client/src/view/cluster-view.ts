import { noQuorum } from '@azimuth/common';
import type { ClusterMap } from '@azimuth/placement';
import type { BucketRecord, IdentityKind, IdentityRecords } from '@azimuth/records';

/**
 * This process's cache of the cluster map and buckets, updated by watching the metadata leader.
 * Object data may be read with a stale view. Writes fail once `ageMs` exceeds `WATCH_AGE_MAX_MS`.
 */
export interface ClusterView {
  /** The cluster map. @throws StoreError UNAVAILABLE until the first watch response */
  map(): ClusterMap;
  /** Looks up a bucket. A cache miss queries the root leader, so a new bucket is found at once. */
  bucket(name: string, signal?: AbortSignal): Promise<BucketRecord | null>;
  /** Looks up a bucket in the cache only. */
  knownBucket(name: string): BucketRecord | null;
  /** All cached buckets. The iterator is live, so copy it before an `await`. */
  buckets(): Iterable<BucketRecord>;
  /**
   * The names of the buckets created, changed or deleted after cluster map version `sinceVersion`.
   * Null when that is not known: any bucket may have changed then.
   */
  changedBuckets(sinceVersion: number): Iterable<string> | null;
  /** The cached cluster-wide JSON records, by name. After any change, this returns a new Map. */
  documents(): ReadonlyMap<string, string>;
  /** The cached IAM identities. Empty unless the view was created `withIdentities`. */
  identities(): IdentitySnapshot;
  /** Milliseconds since the root leader last confirmed this view. */
  ageMs(): number;
  /** True when the root leader last reported the cluster quiesced: no requests or changes. */
  readonly isQuiesced?: boolean;
  /** Resolves at the next change, after `timeoutMs`, or when `signal` aborts. */
  waitForChange(timeoutMs: number, signal?: AbortSignal): Promise<void>;
  /** Reports a failed request to the disk (refused, reset, timeout). It is avoided for a while. */
  reportDiskFailure(diskId: string): void;
  /** True while a reported failure of the disk is recent. */
  isSuspect(diskId: string): boolean;
}

/** Accounts, users, keys and policies at one revision; never changed in place. */
export interface IdentitySnapshot {
  /** Version of all identity records, for compare-and-swap updates; 0 before the first change. */
  readonly revision: number;
  get<Kind extends IdentityKind>(kind: Kind, name: string): IdentityRecords[Kind] | null;
  /** Records whose name begins with `namePrefix`, ascending by name. */
  list<Kind extends IdentityKind>(kind: Kind, namePrefix: string): readonly IdentityRecords[Kind][];
}

export const WATCH_AGE_MAX_MS = 5_000;

/** @throws StoreError UNAVAILABLE when no leader has confirmed the view within `ageMaxMs` */
export function requireRecentView(
  view: Pick<ClusterView, 'ageMs'>,
  ageMaxMs = WATCH_AGE_MAX_MS,
): void {
  if (view.ageMs() > ageMaxMs) throw noQuorum();
}

/** For readiness checks: says what the node waits for if its cluster map is stale, else null. */
export function awaitedView(view: Pick<ClusterView, 'ageMs'>): string | null {
  return view.ageMs() <= WATCH_AGE_MAX_MS ? null : 'the cluster map, which the leader of root has';
}

/**
 * A gateway counts as partitioned, and requests should go elsewhere, after this long without a
 * cluster map refresh or a response from some Raft leader. It is longer than an election takes.
 */
export const CUT_OFF_AGE_MS = 3_000;
