import type {
  IndexCommands,
  ReplicaAttributes,
  VersionHead,
  WritePrecondition,
} from '@azimuth/records';
import {
  ownershipOf,
  preconditionFailed,
  requestedCopies,
  wholeSeconds,
} from '@azimuth/s3-protocol';

import { findVersion, requireReading, writeDecided } from './find-version';
import { budgetOf, metadataQuotaExceeded } from './limits/quota';
import type { DeletableKeys } from './limits/quota';
import { actorOf, trackingFor } from './lock-actor';
import type { Caller, ObjectContext } from './object-context';
import type { ObjectLocation } from './object-location';
import { preserveUncopied } from './write/preserve-uncopied';

/** Conditions of a DELETE (C-10). Null means absent. */
export interface DeleteConditions {
  /** ETags without quotes, or `*`. */
  readonly ifMatch: readonly string[] | null;
  /** The expected Last-Modified time, truncated to whole seconds. */
  readonly lastModifiedMs: number | null;
  readonly sizeBytes: number | null;
}

interface DeleteTarget {
  readonly versionId: string | null;
  readonly conditions: DeleteConditions;
  /** True removes a version in spite of a GOVERNANCE retention (O-12). */
  readonly bypassesGovernance: boolean;
  /** Restricts deletes without `versionId` when the metadata quota is full, as they add markers. */
  readonly deletable?: DeletableKeys;
  /** Set when the delete marker is a copy of a marker in another region. */
  readonly replica?: ReplicaAttributes | null;
}

/**
 * Deletes a version or, given no version id, the object; a versioned bucket then gets a delete
 * marker (V-5 to V-8). The caller has checked all permissions, also s3:BypassGovernanceRetention.
 *
 * @throws S3Error PreconditionFailed; AccessDenied, also when a condition compares with a version
 *   that the caller may not read; QuotaExceeded.
 */
export async function deleteVersion(
  location: ObjectLocation,
  target: DeleteTarget,
  caller: Caller,
  context: ObjectContext,
): Promise<IndexCommands['DeleteVersion']['result']> {
  const { versionId, conditions, replica, deletable = 'any' } = target;
  const commit = (each: DeleteTarget) => commitDeletion(location, each, caller, context);
  if (versionId !== null || deletable === 'any') return commit(target);
  // The metadata quota is exceeded, so at most a delete marker that hides an object is allowed. One
  // from another region (`replica`) may predate the current version, and hide nothing.
  if (deletable === 'none' || replica != null) throw metadataQuotaExceeded();
  // A delete with these conditions needs an existing object, so it is allowed even over quota.
  if (conditions.ifMatch !== null || needsVersion(conditions)) return commit(target);
  const deleted = await commit({ ...target, conditions: { ...conditions, ifMatch: ['*'] } });
  if (deleted.isDeleteMarker || location.bucket.versioning === 'unversioned') return deleted;
  throw metadataQuotaExceeded();
}

async function commitDeletion(
  location: ObjectLocation,
  { versionId, conditions, bypassesGovernance, replica = null }: DeleteTarget,
  caller: Caller,
  context: ObjectContext,
): Promise<IndexCommands['DeleteVersion']['result']> {
  const { bucket, key, group, address } = location;
  const { principal, signal } = caller;
  if (isComparison(conditions)) await requireReading(location, versionId, caller);
  const target = needsVersion(conditions)
    ? await findVersion(location, { versionId }, caller, context)
    : null;
  const precondition = deletePrecondition(conditions, target?.head ?? null);
  // The caller owns the marker, unless the bucket's owner owns everything in the bucket.
  const writer =
    ownershipOf(bucket) === 'BucketOwnerEnforced' ? bucket.owner : principal.canonicalId;
  const owner = replica?.owner ?? writer;
  const { versioning } = bucket;
  const marker =
    replica === null
      ? requestedCopies(bucket, { key, tags: {}, isDeleteMarker: true })
      : { replica: replica.replica };
  const actor = {
    ...actorOf(bucket, principal, context, bypassesGovernance),
    ...trackingFor(bucket, principal, context),
    ...budgetOf(bucket, context),
  };
  const args = { ...address, versioning, versionId, owner, precondition, marker, ...actor };
  if (versionId === null)
    Object.assign(args, await preserveUncopied(location, args, caller, context));
  const ofCurrent = precondition === null ? 'nothing' : 'version';
  const needs = versionId === null ? ofCurrent : 'all';
  return writeDecided(location, { versionId, needs }, caller, context, (condition) =>
    context.metadata.index(group, 'DeleteVersion', { ...args, ...condition }, { signal }),
  );
}

/**
 * True if a delete is conditional on modification time or size, so it must read the version. The
 * commit then compares that version's ETag, to detect a concurrent write.
 */
function needsVersion({ lastModifiedMs, sizeBytes }: DeleteConditions): boolean {
  return lastModifiedMs !== null || sizeBytes !== null;
}

/** True if a delete's conditions reveal the ETag, size or time, and so need read permission. */
function isComparison(conditions: DeleteConditions): boolean {
  const tags = conditions.ifMatch;
  return needsVersion(conditions) || (tags !== null && !tags.includes('*'));
}

/**
 * The condition that the state machine checks when it applies the delete. `target` is the version
 * that will be deleted; null when it does not exist or was not looked up.
 *
 * @throws S3Error PreconditionFailed when the time, size or ETag differs.
 */
function deletePrecondition(
  conditions: DeleteConditions,
  target: VersionHead | null,
): WritePrecondition | null {
  const { ifMatch: tags, lastModifiedMs, sizeBytes } = conditions;
  if (!needsVersion(conditions)) {
    return tags === null ? null : { ifMatch: tags, ifNoneMatch: null };
  }
  if (target === null || target.isDeleteMarker) return { ifMatch: ['*'], ifNoneMatch: null };
  if (lastModifiedMs !== null && wholeSeconds(target.lastModifiedMs) !== lastModifiedMs) {
    throw preconditionFailed('x-amz-if-match-last-modified-time');
  }
  if (sizeBytes !== null && target.sizeBytes !== sizeBytes) {
    throw preconditionFailed('x-amz-if-match-size');
  }
  if (tags !== null && !tags.includes('*') && !tags.includes(target.etag)) {
    throw preconditionFailed('If-Match');
  }
  return { ifMatch: [target.etag], ifNoneMatch: null };
}
