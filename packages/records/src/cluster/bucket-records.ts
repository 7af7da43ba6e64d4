import type { VersioningState } from '../objects/object-records';

/**
 * A bucket. Like a lease, it is a record of the `root` group that is not part of the cluster map.
 */
export interface BucketRecord {
  readonly name: string;
  /** 32 hexadecimal digits. A bucket that is created again under the same name gets a new id. */
  readonly bucketId: string;
  readonly createdMs: number;
  readonly owner: string;
  readonly versioning: VersioningState;
  /**
   * Configuration documents by name (`policy`, `cors`, `analytics/ID`, …). They are JSON texts that
   * the gateway creates from the client's request. `bucket-rules` reads them.
   */
  readonly configurations: Readonly<Record<string, string>>;
  /**
   * Set while DeleteBucket fences the index groups. The curator finishes the deletion or cancels
   * it.
   */
  readonly deletingSinceMs: number | null;
  /**
   * Root log index of the last mark; 0 before the first. Each attempt to delete the bucket has its
   * own mark.
   */
  readonly deletionMark: number;
  /** The days of its recovery window; 0 for none. Absent when it has the default of the cluster. */
  readonly windowDays?: number | undefined;
  /** Set when it came back under another name. Its KMS encryption context keeps this one. */
  readonly firstName?: string | undefined;
  /** The names between `firstName` and the current one, oldest first. */
  readonly laterNames?: readonly string[] | undefined;
}

/** The names that a bucket had before `undelete --as`, newest first. */
export function formerNamesOf({ firstName, laterNames = [] }: BucketRecord): readonly string[] {
  return [...(firstName === undefined ? [] : [firstName]), ...laterNames].reverse();
}

/** A bucket that was deleted, and that its recovery window still keeps. */
export interface DeletedBucket extends Pick<
  BucketRecord,
  'name' | 'bucketId' | 'owner' | 'createdMs' | 'deletionMark' | 'windowDays'
> {
  readonly deletedMs: number;
  /** True when configurations were dropped, because its account needed their space. */
  readonly isStripped?: true | undefined;
}

/** A lease in the root group. It has one holder until `expiresMs` on the leader's clock. */
export interface LeaseRecord {
  readonly name: string;
  readonly holder: string;
  readonly epoch: number;
  readonly expiresMs: number;
}
