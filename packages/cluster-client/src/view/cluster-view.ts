import { noQuorum } from '@azimuth/common';
import type { ClusterMap } from '@azimuth/placement';
import type { BucketRecord, IdentityKind, IdentityRecords } from '@azimuth/records';

/**
 * The root state that this process knows from the watch: the cluster map and the buckets. Bodies
 * may be read with a stale view. Writes are refused when `ageMs` is above `WATCH_AGE_MAX_MS`.
 */
export interface ClusterView {
  /** Throws StoreError UNAVAILABLE until the first answer of the watch. */
  map(): ClusterMap;
  /**
   * The bucket from the watch. When it is not there, the root leader is asked, so that a new bucket
   * is found at once.
   */
  bucket(name: string, signal?: AbortSignal): Promise<BucketRecord | null>;
  /** The bucket in the last answer. It asks nobody. */
  knownBucket(name: string): BucketRecord | null;
  /** All buckets of the last answer. Copy them before an `await`. */
  buckets(): Iterable<BucketRecord>;
  /**
   * The names of the buckets that were made, changed or deleted after a version of the map. Null
   * when that is not known: any bucket may have changed then.
   */
  changedBuckets(sinceVersion: number): Iterable<string> | null;
  /** The documents of the last answer, by name. A change replaces the map. See `Documents`. */
  documents(): ReadonlyMap<string, string>;
  /** The identities of the last answer. Empty unless the view was made `withIdentities`. */
  identities(): IdentitySnapshot;
  /** Milliseconds since the root leader last confirmed this view. */
  ageMs(): number;
  /** True when the last answer said that the cluster has neither requests nor changes. */
  readonly isQuiet?: boolean;
  /** Resolves at the next change, after `timeoutMs`, or when `signal` aborts. */
  waitForChange(timeoutMs: number, signal?: AbortSignal): Promise<void>;
  /**
   * Reports that this process saw the disk fail (refused, reset, time-out). The disk is avoided for
   * a short time.
   */
  reportDiskFailure(diskId: string): void;
  /** True while a reported failure of the disk is recent. */
  isSuspect(diskId: string): boolean;
}

/** Accounts, users, keys and policies at one revision; never changed in place. */
export interface IdentitySnapshot {
  /** The revision that CommitIdentities must expect; 0 before the first change. */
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

/** What a node without a recent view waits for; null when it has one. */
export function awaitedView(view: Pick<ClusterView, 'ageMs'>): string | null {
  return view.ageMs() <= WATCH_AGE_MAX_MS ? null : 'the cluster map, which the leader of root has';
}

/**
 * A gateway counts as cut off, and requests should go to another gateway, when its view is older
 * than this (it reaches no root leader), or when the leader of a group has been silent for longer.
 * The election of a new leader takes less time than this.
 */
export const CUT_OFF_AGE_MS = 3_000;
