import { hasCode } from '@azimuth/common';
import { checkWritePrecondition } from '@azimuth/records';
import type { IndexCommands, VersionDraft, WritePrecondition } from '@azimuth/records';
import { defaultRetentionOf, S3Error } from '@azimuth/s3-protocol';

import { findVersion, requireReading, writeDecided } from '../find-version';
import { budgetOf } from '../limits/quota';
import { actorOf, trackingFor } from '../lock-actor';
import type { Caller, ObjectContext } from '../object-context';
import { bucketTarget } from '../object-location';
import type { ObjectLocation } from '../object-location';
import { preserveUncopied } from './preserve-uncopied';

/**
 * While a bucket is imported from another store: how long an overwrite waits for the old object to
 * be copied here. On timeout the client must upload again, so this is nearly the usual 60 s read
 * timeout of clients and proxies.
 */
const IMPORT_WAIT_MS = 50_000;

/** A version whose bytes are stored, and the condition for its commit. */
export interface VersionCommit {
  readonly location: ObjectLocation;
  readonly draft: VersionDraft;
  readonly precondition: WritePrecondition | null;
}

/** The arguments that CommitVersion and CompleteUpload have in common. */
type CommitArgs = Omit<IndexCommands['CommitVersion']['args'], 'data'>;

/**
 * Makes a version current; `send` submits the metadata command. The version's bytes are already
 * durable, so a crash before the commit leaves garbage, but never a key without its data.
 *
 * @throws S3Error ConditionalRequestConflict; the errors of `preserveUncopied` and `writeDecided`.
 */
export async function commitVersion<Result>(
  { location, draft, precondition }: VersionCommit,
  caller: Caller,
  context: ObjectContext,
  send: (args: CommitArgs) => Promise<Result>,
): Promise<Result> {
  const { address, bucket, key } = location;
  // An imported version has the retention that it had at the source.
  const defaultRetention = draft.imported === undefined ? defaultRetentionOf(bucket) : null;
  const args = {
    ...address,
    versioning: bucket.versioning,
    draft,
    precondition,
    ...actorOf(bucket, caller.principal, context),
    ...trackingFor(bucket, caller.principal, context),
    ...budgetOf(bucket, context),
    ...(defaultRetention && { defaultRetention }),
  };
  const preserving = { tracking: args.tracking, waitMs: IMPORT_WAIT_MS };
  if (draft.imported === undefined)
    Object.assign(args, await preserveUncopied(location, preserving, caller, context));
  try {
    const needs = precondition === null ? 'nothing' : 'version';
    return await writeDecided(location, { versionId: null, needs }, caller, context, (condition) =>
      send({ ...args, ...condition }),
    );
  } catch (error) {
    if (precondition === null || !hasCode(error, 'KEY_NOT_FOUND', 'KEY_CHANGED')) throw error;
    // The precondition held before the body was read, so another request has interfered: it deleted
    // the If-Match object (C-7), or wrote the key during this multipart upload (C-11).
    const Condition = precondition.ifMatch === null ? 'If-None-Match' : 'If-Match';
    throw new S3Error('ConditionalRequestConflict', { Condition, Key: key }, { cause: error });
  }
}

/**
 * Rejects a conditional write before its body is read (G-15), if the condition already fails. Every
 * condition but `If-None-Match: *` reveals the object's ETag, and so needs read permission too.
 *
 * @throws S3Error PreconditionFailed, NoSuchKey, AccessDenied.
 */
export async function refuseEarlyAt(
  location: ObjectLocation,
  precondition: WritePrecondition | null,
  caller: Caller,
  context: ObjectContext,
): Promise<void> {
  if (precondition === null) return;
  const { ifMatch, ifNoneMatch } = precondition;
  const isCompared = ifMatch !== null || ifNoneMatch?.includes('*') === false;
  if (isCompared) await requireReading(location, null, caller);
  const found = (await findVersion(location, { versionId: null }, caller, context))?.head ?? null;
  if (found === null && ifMatch !== null) {
    // P-3: only callers who may list the bucket may learn that the object does not exist.
    await caller.access.require('s3:ListBucket', bucketTarget(location));
  }
  // Fail early, to save the client from uploading the body (G-15). The commit checks again (C-8).
  checkWritePrecondition(precondition, found);
}
