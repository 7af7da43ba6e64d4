import { hasCode } from '@azimuth/common';
import type { DecisionCondition } from '@azimuth/iam';
import type { BucketRecord, IndexCommands, ReplicaAttributes, VersionHead } from '@azimuth/records';
import { requestedChangeCopies, S3Error } from '@azimuth/s3-protocol';

import { requireVersion, writeDecided } from './find-version';
import { budgetOf, refuseChangeOverQuota } from './limits/quota';
import { actorOf } from './lock-actor';
import type { Caller, ObjectContext } from './object-context';
import type { ObjectLocation } from './object-location';

/** Changes to a version. An absent field stays unchanged. */
export type VersionChange = Pick<
  IndexCommands['UpdateVersion']['args'],
  'versionId' | 'sequence' | 'tags' | 'acl' | 'retention' | 'releasesEventHold' | 'isHeld' | 'actor'
>;

export interface VersionUpdate {
  /** The version that the caller names; null for the current one. */
  readonly versionId: string | null;
  /** Builds the change. `found` is the version to update, or null if it was not read beforehand. */
  readonly changeOf: (found: VersionHead | null) => VersionChange;
}

/** Limit on update attempts when the version keeps being replaced concurrently. */
const ATTEMPTS_MAX = 5;

/**
 * Changes a version's tags, ACL or lock in place (V-23). A missing version or a delete marker fails
 * as in a read of the tags or ACL.
 *
 * @throws S3Error NoSuchKey, NoSuchVersion, MethodNotAllowed; OperationAborted when the version was
 *   replaced during each attempt; QuotaExceeded
 */
export async function updateVersion(
  location: ObjectLocation,
  { versionId, changeOf }: VersionUpdate,
  caller: Caller,
  context: ObjectContext,
): Promise<{ readonly versionId: string }> {
  const { signal } = caller;
  const { region } = context;
  const { replication: replicaCopies } = requestedChangeCopies(location.bucket, location.key);
  let change = changeOf(null);
  await requireQuota(location.bucket, change, context);
  const update = (condition: DecisionCondition): Promise<{ readonly versionId: string }> => {
    const args = {
      ...location.address,
      ...change,
      ...condition,
      change: region,
      replicaCopies,
      ...budgetOf(location.bucket, context),
    };
    return context.metadata.index(location.group, 'UpdateVersion', args, { signal });
  };
  for (let attempt = 1; ; attempt += 1) {
    try {
      const target = { versionId: change.versionId, needs: 'version' } as const;
      return await writeDecided(location, target, caller, context, update);
    } catch (error) {
      if (!hasCode(error, 'KEY_NOT_FOUND', 'DELETE_MARKER')) throw error;
      const { head } = await requireVersion(
        location,
        { versionId, describes: true },
        caller,
        context,
      );
      if (attempt === ATTEMPTS_MAX) throw new S3Error('OperationAborted', {}, { cause: error });
      change = changeOf(head);
    }
  }
}

/** Checks the metadata quota for a tag or ACL change. Lock changes have their own limit. */
async function requireQuota(
  bucket: BucketRecord,
  { tags, acl }: VersionChange,
  context: ObjectContext,
): Promise<void> {
  if (tags === undefined && acl === undefined) return;
  const isCleanup = Object.keys(tags ?? {}).length === 0 && acl == null;
  await refuseChangeOverQuota(bucket, isCleanup ? 'cleanup' : 'growth', context);
}

/**
 * Applies replicated tags, ACL and lock to a version. `changed` says when and in which region they
 * were set; the last writer wins (V-23). Without it, only checks that the version exists.
 *
 * @throws S3Error NoSuchVersion, QuotaExceeded
 */
export async function updateReplica(
  { address, bucket, group }: ObjectLocation,
  { replica, tags, acl, changed, retention, legalHold }: ReplicaAttributes,
  { principal, signal }: Caller,
  context: ObjectContext,
): Promise<void> {
  const { versionId, sequence } = replica;
  if (changed !== undefined) await refuseChangeOverQuota(bucket, 'cleanup', context);
  const args = {
    ...address,
    versionId,
    // The version id `null` is reused, so the sequence number must identify the version.
    ...(versionId === 'null' ? { sequence } : {}),
    ...(changed === undefined
      ? {}
      : { tags, acl, change: changed, remoteLock: { retention, legalHold } }),
    ...actorOf(bucket, principal, context),
    ...budgetOf(bucket, context),
  };
  try {
    await context.metadata.index(group, 'UpdateVersion', args, { signal });
  } catch (error) {
    if (!hasCode(error, 'KEY_NOT_FOUND', 'DELETE_MARKER')) throw error;
    throw new S3Error('NoSuchVersion', {}, { cause: error });
  }
}
