import { isReplicationUser, lockConditions } from '@azimuth/iam';
import type { Principal, RequestAccess } from '@azimuth/iam';
import { newObjectTarget } from '@azimuth/objects';
import type { ObjectLocation } from '@azimuth/objects';
import {
  BUCKET_OWNER,
  decodeReplicaHeader,
  encodeReplicaHeader,
  fieldsExcept,
  isNumericVersionId,
  REPLICA_HEADER,
  storesNumericIds,
  TIERING_ATTRIBUTES,
} from '@azimuth/records';
import type {
  BucketRecord,
  ReplicaAttributes,
  UploadRecord,
  VersionHead,
  VersionLock,
} from '@azimuth/records';
import {
  bucketConfiguration,
  hasLock,
  invalidArgument,
  ownershipOf,
  S3Error,
} from '@azimuth/s3-protocol';

import type { OperationContext } from '../../operation';
import type { S3Request } from '../../request';
import { refuseLockHeaders, requireLockBucket } from '../lock/version-lock';
import { invalidAttributeOf } from './check-replica';

/**
 * Authorizes and parses an incoming replica's attributes, or returns null for an ordinary request.
 * A replica states its own version id, time and owner. To keep anyone with `s3:*` from forging
 * them, the sender must be a user of the bucket owner's account with the IAM path `/replication/`.
 *
 * @throws S3Error AccessDenied; InvalidBucketState without versioning; InvalidArgument
 */
export async function receivedReplica(
  { headers, principal, access }: S3Request,
  location: ObjectLocation,
  action: 's3:ReplicateObject' | 's3:ReplicateDelete' | 's3:ReplicateTags',
  { clock, view }: OperationContext,
): Promise<ReplicaAttributes | null> {
  const text = headers.get(REPLICA_HEADER);
  if (text === undefined) return null;
  const { bucket } = location;
  requireSender(principal, bucket);
  await access.require(action, newObjectTarget(location));
  if (bucket.versioning !== 'enabled') {
    const message = 'Destination bucket must have versioning enabled.';
    throw new S3Error('InvalidBucketState', {}, { message });
  }
  refuseLockHeaders(headers);
  const sent = decodeReplicaHeader(text);
  if (sent === null) {
    throw invalidArgument('The description of the replica is not valid', REPLICA_HEADER, text);
  }
  const nowMs = clock.wallMs();
  const horizon = bucketConfiguration(bucket, 'replica-horizon');
  const horizonMs = horizon === null ? undefined : Date.parse(horizon);
  const invalid = invalidAttributeOf(sent, nowMs, horizonMs);
  if (invalid !== null) {
    throw invalidArgument(`The replica has invalid attributes: ${invalid}`, REPLICA_HEADER, text);
  }
  const hasNumericId =
    isNumericVersionId(sent.replica.versionId) && storesNumericIds(view.map().settings);
  const replica = {
    ...sent.replica,
    ...(hasNumericId && { hasNumericId }),
    ...(horizonMs !== undefined && { horizonMs }),
  };
  const attributes = fieldsExcept(
    { ...sent, replica },
    TIERING_ATTRIBUTES,
  ) as unknown as ReplicaAttributes;
  if (hasLock(attributes)) await requireLocking(attributes, location, access, nowMs);
  const overridesOwner = attributes.owner === BUCKET_OWNER;
  if (overridesOwner) {
    await access.require('s3:ObjectOwnerOverrideToBucketOwner', newObjectTarget(location));
  }
  const isOwnedByBucket = overridesOwner || ownershipOf(bucket) === 'BucketOwnerEnforced';
  return isOwnedByBucket ? { ...attributes, owner: bucket.owner, acl: null } : attributes;
}

/** Requires that the bucket has Object Lock, and that the sender may set `lock` (O-20, O-25). */
async function requireLocking(
  lock: VersionLock,
  location: ObjectLocation,
  access: RequestAccess,
  nowMs: number,
): Promise<void> {
  requireLockBucket(location.bucket);
  const target = newObjectTarget(location);
  const conditions = lockConditions(lock, nowMs);
  if (lock.retention !== undefined)
    await access.require('s3:PutObjectRetention', target, conditions);
  if (lock.legalHold !== undefined)
    await access.require('s3:PutObjectLegalHold', target, conditions);
}

/**
 * Lets only replication users continue an upload that carries a replica. Its ETag was fixed at
 * creation, so it would not reveal parts that somebody else had replaced.
 *
 * @throws S3Error AccessDenied
 */
export function requireUploader(
  { replica }: UploadRecord,
  { bucket }: ObjectLocation,
  { principal }: S3Request,
): void {
  if (replica !== undefined) requireSender(principal, bucket);
}

/**
 * True if another region requests full version attributes in a listing, to compare with its own.
 *
 * @throws S3Error AccessDenied
 */
export function isReplicaListing(
  { headers, principal }: Pick<S3Request, 'headers' | 'principal'>,
  bucket: BucketRecord,
): boolean {
  if (!headers.has(REPLICA_HEADER)) return false;
  requireSender(principal, bucket);
  return true;
}

/** Encodes a listed version in the replica header format, for comparison between regions. */
export function describeReplica(head: VersionHead, bucket: BucketRecord, region: string): string {
  const isOwnedByBucket = ownershipOf(bucket) === 'BucketOwnerEnforced';
  const shown = isOwnedByBucket ? { ...head, owner: BUCKET_OWNER, acl: null } : head;
  return encodeReplicaHeader(shown, region);
}

function requireSender(principal: Principal, { owner }: BucketRecord): void {
  const isSender = isReplicationUser(principal) && principal.canonicalId === owner;
  if (!isSender) throw new S3Error('AccessDenied');
}
