import type { AccessTarget, AccountDirectory } from '@azimuth/iam';
import { indexGroupOfSlot } from '@azimuth/placement';
import { indexSlotOfKey } from '@azimuth/records';
import type { BucketRecord, PastTime, VersionHead } from '@azimuth/records';

import type { ObjectContext } from './object-context';

/** A key in a bucket, and the place of its versions in the index. */
export interface ObjectLocation {
  readonly bucket: BucketRecord;
  readonly key: string;
  /** The address that metadata commands take. */
  readonly address: { readonly bucketId: string; readonly key: string };
  readonly indexSlot: number;
  /** Index group, `index-0` … */
  readonly group: string;
  /** Set for a read of the key as it was. Its "current" version is then the one of that time. */
  readonly past?: PastTime;
}

/** Finds the place of a key in the index. It does no I/O. */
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

/**
 * An object as a target of authorization. `object` is given when a policy may ask for the tags or
 * the ACL of the stored object.
 */
export function objectTarget(
  { bucket, key }: Pick<ObjectLocation, 'bucket' | 'key'>,
  versionId: string | null,
  object?: () => Promise<VersionHead | null>,
): AccessTarget {
  const target = { bucket, bucketName: bucket.name, key, versionId };
  return object === undefined ? target : { ...target, object };
}

/** The target for an object that the request creates. */
export function newObjectTarget(location: Pick<ObjectLocation, 'bucket' | 'key'>): AccessTarget {
  return { isNew: true, ...objectTarget(location, null) };
}

/** The target for the bucket of an object. */
export function bucketTarget({ bucket }: Pick<ObjectLocation, 'bucket'>): AccessTarget {
  return { bucket, bucketName: bucket.name, key: null, versionId: null };
}

/**
 * Compares with the account id and the canonical id, because clients of some other stores know only
 * canonical ids.
 */
export function isOwnedBy(
  { owner }: BucketRecord,
  name: string,
  accounts: AccountDirectory,
): boolean {
  return name === owner || name === accounts.byCanonicalId(owner)?.accountId;
}
