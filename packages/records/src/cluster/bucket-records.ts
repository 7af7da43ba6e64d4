import type { VersioningState } from '../objects/object-records';

/** A bucket's record in the `root` Raft group. */
export interface BucketRecord {
  readonly name: string;
  /** 32 hexadecimal digits. A bucket that is created again under the same name gets a new id. */
  readonly bucketId: string;
  readonly createdMs: number;
  readonly owner: string;
  readonly versioning: VersioningState;
  /**
   * Configuration documents by name (`policy`, `cors`, `analytics/ID`, …). They are JSON texts that
   * the gateway creates from the client's request. `s3-protocol` reads them.
   */
  readonly configurations: Readonly<Record<string, string>>;
  /** When DeleteBucket began to block writes; null if no deletion is in progress. */
  readonly deletingSinceMs: number | null;
  /** Fencing token of the latest DeleteBucket attempt: its Raft log index; 0 before the first. */
  readonly deletionMark: number;
  /** Days for which deleted versions stay recoverable; 0 for none. Absent: the cluster default. */
  readonly windowDays?: number | undefined;
  /**
   * The original name of a bucket undeleted under a new name. KMS encryption contexts still use
   * this name, because objects decrypt only with the context that encrypted them.
   */
  readonly firstName?: string | undefined;
  /** The bucket's other former names after `firstName`, oldest first. */
  readonly laterNames?: readonly string[] | undefined;
}

/** The former names of a bucket that was undeleted under a new name, newest first. */
export function formerNamesOf({ firstName, laterNames = [] }: BucketRecord): readonly string[] {
  return [...(firstName === undefined ? [] : [firstName]), ...laterNames].reverse();
}

/** A deleted bucket that can still be undeleted, because its recovery window has not ended. */
export interface DeletedBucket extends Pick<
  BucketRecord,
  'name' | 'bucketId' | 'owner' | 'createdMs' | 'deletionMark' | 'windowDays'
> {
  readonly deletedMs: number;
  /** True when the deleted bucket's configurations were dropped to free its owner's quota. */
  readonly isStripped?: true | undefined;
}

/** A lease in the root group. It has one holder until `expiresMs` on the leader's clock. */
export interface LeaseRecord {
  readonly name: string;
  readonly holder: string;
  readonly epoch: number;
  readonly expiresMs: number;
}
