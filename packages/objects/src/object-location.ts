import type { AccessTarget, AccountDirectory } from '@azimuth/iam';
import { indexGroupOfSlot } from '@azimuth/placement';
import { indexSlotOfKey } from '@azimuth/records';
import type { BucketRecord, PointInTime, VersionHead } from '@azimuth/records';

import type { ObjectContext } from './object-context';

/** An object's bucket and key, and the index slot and Raft group that hold its metadata. */
export interface ObjectLocation {
  readonly bucket: BucketRecord;
  readonly key: string;
  readonly address: { readonly bucketId: string; readonly key: string };
  readonly indexSlot: number;
  /** The index group that holds the key, such as `index-0`. */
  readonly group: string;
  /** Set for a point-in-time read. The "current" version is then the one at that time. */
  readonly asOf?: PointInTime;
}

/** Computes which Raft group holds a key's metadata, without I/O. */
export function locateObject(
  bucket: BucketRecord,
  key: string,
  context: ObjectContext,
): ObjectLocation {
  const indexSlot = indexSlotOfKey(bucket.bucketId, key);
  return {
    bucket,
    key,
    address: { bucketId: bucket.bucketId, key },
    indexSlot,
    group: indexGroupOfSlot(indexSlot, context.view.map().settings.indexGroups),
  };
}

/** True once versioning was enabled, also while it is suspended. */
export function isVersioned(bucket: BucketRecord): boolean {
  return bucket.versioning !== 'unversioned';
}

/** Returns an object's authorization target. `object` lazily loads its stored tags and ACL. */
export function objectTarget(
  { bucket, key }: Pick<ObjectLocation, 'bucket' | 'key'>,
  versionId: string | null,
  object?: () => Promise<VersionHead | null>,
): AccessTarget {
  const target = { bucket, bucketName: bucket.name, key, versionId };
  return object === undefined ? target : { ...target, object };
}

/** Returns the authorization target for an object that the request creates. */
export function newObjectTarget(location: Pick<ObjectLocation, 'bucket' | 'key'>): AccessTarget {
  return { isNew: true, ...objectTarget(location, null) };
}

export function bucketTarget({ bucket }: Pick<ObjectLocation, 'bucket'>): AccessTarget {
  return { bucket, bucketName: bucket.name, key: null, versionId: null };
}

/** Whether `name` is the bucket owner's account id, or the canonical id that some clients send. */
export function isOwnedBy(
  { owner }: BucketRecord,
  name: string,
  accounts: AccountDirectory,
): boolean {
  return name === owner || name === accounts.byCanonicalId(owner)?.accountId;
}
