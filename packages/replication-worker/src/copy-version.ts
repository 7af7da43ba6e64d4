import type { MetadataClient } from '@azimuth/cluster-client';
import { hasCode, lookUp, sumOf } from '@azimuth/common';
import type { FairSemaphore } from '@azimuth/common';
import { BUCKET_OWNER } from '@azimuth/records';
import type {
  ReplicationState,
  SentHead,
  VersionBody,
  VersionHead,
  VersionPosition,
} from '@azimuth/records';
import { hasLock, isArchived, needsRestore } from '@azimuth/s3-protocol';
import type { ReplicationRule } from '@azimuth/s3-protocol';

import type { CopyTask } from './copy-queue';
import { DestinationError } from './destination/destination';
import type { Destination, VersionContent } from './destination/destination';
import { searchNewestCopy } from './newest-copy';
import type { CopiedVersion } from './newest-copy';
import type { ContentRequest } from './version-content';

/** Memory reserved to replicate a large version, whose parts are sent concurrently. */
const COPY_MEMORY_BYTES = 16 * 1024 * 1024;

const unfinishedSearches = new WeakMap<CopyTask, VersionPosition>();

export interface CopyContext {
  readonly metadata: Pick<MetadataClient, 'index' | 'queryIndex'>;
  readonly bucketId: string;
  readonly owner: string;
  readonly name: string;
  readonly destination: Destination;
  readonly rules: readonly ReplicationRule[];
  readonly contentOf: (version: Omit<ContentRequest, 'bucket'>) => Promise<VersionContent>;
  /** Memory for the bytes that come from storage nodes. */
  readonly memory: FairSemaphore;
  /** Returns the replication progress that is reported to the destination with each copy. */
  readonly recoveryPoint: () => Pick<SentHead, 'completeMs' | 'revokedMs'>;
  readonly signal: AbortSignal;
}

/** A version that has yet to be replicated to the destination bucket. */
interface OpenVersion extends CopiedVersion {
  readonly body: VersionBody | null;
}

/** The result of a copy task. `none`: the version is deleted, or needs no copy. */
export type CopyOutcome =
  | { readonly kind: 'none' }
  | { readonly kind: 'copied'; readonly sizeBytes: number }
  | { readonly kind: 'failed'; readonly reason: string };

/**
 * Replicates a version's current state, then records its replication status. After a crash between
 * the two steps, the idempotent copy repeats.
 *
 * @param isLastTry true to mark the version FAILED even for a bucket-wide error, and not throw
 * @throws DestinationError if the failure is temporary or affects the whole destination bucket; the
 *   errors of the metadata client and of the data path
 */
export async function copyVersion(
  context: CopyContext,
  task: CopyTask,
  isLastTry = false,
): Promise<CopyOutcome> {
  const found = await findVersion(context, task);
  if (found === null) await restoreAfterDeletion(context, task);
  const version = asOpen(context, found);
  if (version === null) return { kind: 'none' };
  const { head, state } = version;
  const { rule } = state;
  let copyId: string | null = null;
  try {
    if (context.destination.findOnTop !== undefined && head.replica === undefined) {
      copyId = await sendInOrder(context, task, version);
      if (!isKept(head, copyId)) throw new DestinationError('version', 'DstCannotTakeKey');
    } else if (!(await sendChange(context, version))) {
      await send(context, version);
    }
  } catch (error) {
    if (!(error instanceof DestinationError) || error.scope === 'temporary') throw error;
    if (error.scope === 'bucket' && !isLastTry) throw error;
    const { reason } = error;
    await recordState(context, task, head, { rule, status: 'FAILED', reason });
    await restoreNewest(context, task).catch((next: unknown) => {
      // If `restoreNewest` fails permanently on this copy's last attempt, ignore that. Otherwise
      // the version would stay in the replication queue and block the others (S4).
      if (!isLastTry || !(next instanceof DestinationError) || next.scope === 'temporary')
        throw next;
    });
    return { kind: 'failed', reason };
  }
  await recordState(context, task, head, {
    rule,
    status: 'COMPLETED',
    ...(copyId !== null && { copyIds: [copyId] }),
  });
  return { kind: 'copied', sizeBytes: head.sizeBytes };
}

/**
 * True if the copy counts as replicated. If the destination gave it the version id `null`,
 * the key's next write overwrites it. We accept that only if there is no data or lock to lose.
 */
function isKept(head: VersionHead, copyId: string | null): boolean {
  return copyId !== 'null' || (head.sizeBytes === 0 && !hasLock(head));
}

/** Marks the version as FAILED: it cannot be copied until an operator fixes the destination. */
export async function markFailed(
  context: CopyContext,
  task: CopyTask,
  reason: string,
): Promise<void> {
  const version = await findOpenVersion(context, task);
  if (version === null || version.state.reason === reason) return;
  const { rule } = version.state;
  await recordState(context, task, version.head, { rule, status: 'FAILED', reason });
}

/** Marks a copy as overdue, if its rule has Replication Time Control. */
export async function markOverdue(context: CopyContext, task: CopyTask): Promise<void> {
  const timed = context.rules.filter(({ destination }) => destination.hasTimeControl === true);
  if (timed.length === 0) return;
  const version = await findOpenVersion(context, task);
  if (version === null || !timed.some(({ id }) => id === version.state.rule)) return;
  const { rule } = version.state;
  await recordState(context, task, version.head, { rule, status: 'PENDING', isOverdue: true });
}

/**
 * Returns the task's version if it still needs a copy, else null. That includes a FAILED version:
 * those that fail because the destination rejects all copies stay queued until it is fixed.
 */
async function findOpenVersion(context: CopyContext, task: CopyTask): Promise<OpenVersion | null> {
  return asOpen(context, await findVersion(context, task));
}

async function findVersion(
  { metadata, bucketId, signal }: CopyContext,
  { group, key, versionId, sequence }: CopyTask,
): Promise<Omit<OpenVersion, 'state'> | null> {
  const query = { bucketId, key, versionId, withBody: true };
  const found = await metadata.queryIndex(group, 'GetVersion', query, { signal });
  // Ignore a newer version that reuses the id `null`: a separate task replicates it.
  return found?.head.sequence === sequence ? found : null;
}

function asOpen(
  { name }: CopyContext,
  found: Omit<OpenVersion, 'state'> | null,
): OpenVersion | null {
  if (found === null) return null;
  const state = lookUp(found.head.replication, name);
  return state === undefined || state.status === 'COMPLETED' ? null : { ...found, state };
}

/**
 * Sends a version to a destination where the last arrival becomes current. This would hide a
 * newer version that is already there. So the newer one is first marked PENDING, which gets it
 * resent even if we crash. Returns the copy's version id if the copy is now current there.
 */
async function sendInOrder(
  context: CopyContext,
  task: CopyTask,
  version: OpenVersion,
): Promise<string | null> {
  const { head } = version;
  const newer = await findNewerCopy(context, task, head);
  const top = await context.destination.findOnTop?.([head], context.signal);
  if (top !== undefined && isKept(head, top.copyId)) {
    await requestAgain(context, task, newer);
    await sendChange(context, version);
    return top.copyId;
  }
  if (newer !== null && (await sendChange(context, version))) return null;
  if (await isBelowArchive(context, task, version, newer)) {
    throw new DestinationError('version', 'SrcObjectNotEligible');
  }
  await requestAgain(context, task, newer);
  const copyId = await send(context, version);
  // If another worker sent a newer version meanwhile, ours now hides it, so resend the newer one.
  await requestAgain(context, task, await findNewerCopy(context, task, head));
  // Earlier attempts may have left copies at the destination. Update their tags, ACL and lock too.
  if (newer === null) await sendChange(context, version);
  return copyId;
}

/**
 * True if the key has a newer version that cannot be replicated, as it is in an archive class such
 * as GLACIER. If we sent the older `head`, a destination that orders versions by arrival would
 * serve it as current.
 */
async function isBelowArchive(
  { metadata, bucketId, name, signal }: CopyContext,
  { group, key, isNew }: CopyTask,
  { head, state }: OpenVersion,
  newer: CopiedVersion | null,
): Promise<boolean> {
  if (newer !== null && needsRestore(newer.head)) return true;
  // Look up the key's newest version only if `head` is an older object that was never copied.
  if (isNew || head.isDeleteMarker || state.copyIds !== undefined) return false;
  const query = { bucketId, key, versionId: null, withBody: false };
  const newest = (await metadata.queryIndex(group, 'GetVersion', query, { signal }))?.head;
  // An archived version with no replication status for this destination (`name`) will not be copied
  // there, even while RestoreObject makes it readable.
  return newest !== undefined && isArchived(newest) && !lookUp(newest.replication, name);
}

/**
 * Queues a key's newest replicated version to be sent again. A third-party store makes the last
 * copy that it received current, which may be an older version. Returns where to resume an
 * unfinished search for the newest version; null if done.
 */
async function restoreNewest(
  context: CopyContext,
  task: CopyTask,
  after: VersionPosition | null = null,
): Promise<VersionPosition | null> {
  if (context.destination.findOnTop === undefined) return null;
  const { found, next } = await searchNewestCopy(context, task, { sequence: 0, after });
  if (found?.state.status === 'COMPLETED') await requestAgain(context, task, found);
  return next;
}

/**
 * After a version is deleted, resends the key's newest replicated version to make it current at the
 * destination. Each call searches a limited number of the key's versions for it. If more remain, it
 * throws a temporary error, and the task's retry continues the search.
 */
async function restoreAfterDeletion(context: CopyContext, task: CopyTask): Promise<void> {
  const next = await restoreNewest(context, task, unfinishedSearches.get(task));
  if (next === null) return;
  unfinishedSearches.set(task, next);
  throw new DestinationError('temporary', 'SrcTooManyVersions');
}

/**
 * Returns the key's newest replicated version if it is newer than the given one, or else null.
 *
 * @throws DestinationError when the key has too many versions to search
 */
async function findNewerCopy(
  context: CopyContext,
  task: CopyTask,
  { sequence }: VersionHead,
): Promise<CopiedVersion | null> {
  const { found, next } = await searchNewestCopy(context, task, { sequence, after: null });
  if (next !== null) throw new DestinationError('version', 'SrcTooManyVersions');
  return found;
}

/** Marks `version` PENDING, which queues it for replication again, behind the running `task`. */
async function requestAgain(
  context: CopyContext,
  task: CopyTask,
  version: CopiedVersion | null,
): Promise<void> {
  if (version === null || version.state.status === 'PENDING') return;
  await recordState(context, task, version.head, { rule: version.state.rule, status: 'PENDING' });
}

/**
 * Updates the tags, ACL and lock of an existing replica. Copying the version again would not do so.
 * Returns false if they never changed, or the destination lacks the version.
 */
async function sendChange(context: CopyContext, version: OpenVersion): Promise<boolean> {
  const { head, state } = version;
  // For `verify --repair`, resend tags and lock to a third-party store, which may have lost them.
  const hasAttributes = hasLock(head) || Object.keys(head.tags).length > 0;
  const isRepaired = state.isRepair === true && hasAttributes && 'findOnTop' in context.destination;
  if (head.changed === undefined && !isRepaired) return false;
  return context.destination.putAttributes(sentHead(context, version), context.signal);
}

function sentHead({ rules, recoveryPoint }: CopyContext, { head, state }: OpenVersion): SentHead {
  const { isRepair } = state;
  // The replication rule may override the copy's storage class and owner.
  const destination = rules.find(({ id }) => id === state.rule)?.destination;
  const { storageClass = head.storageClass, overridesOwner = false } = destination ?? {};
  return {
    ...head,
    storageClass,
    ...(overridesOwner && { owner: BUCKET_OWNER, acl: null }),
    ...recoveryPoint(),
    ...(isRepair && { isRepair }),
  };
}

/** Sends a version or delete marker. Returns the version id that the destination chose, if any. */
async function send(context: CopyContext, version: OpenVersion): Promise<string | null> {
  const { destination, contentOf, memory, owner, signal } = context;
  const { head, body, state } = version;
  const sent = sentHead(context, version);
  if (head.isDeleteMarker) {
    await destination.putMarker(sent, signal);
    return null;
  }
  // For a version that is itself a replica, only attribute changes are replicated, never the data
  // . If the destination has deleted the version, it must not be recreated.
  if (head.replica !== undefined) throw new DestinationError('version', 'DstVersionNotFound');
  // nobody can read an archived object before it is restored.
  if (needsRestore(head)) throw new DestinationError('version', 'SrcObjectNotEligible');
  const kmsKeyId = context.rules.find(({ id }) => id === state.rule)?.destination.kmsKeyId;
  const content = await contentOf({
    head,
    kmsKeyId,
    body: body ?? { inline: null, blobs: [], parts: null },
  });
  const blobBytes = sumOf((body?.blobs ?? []).map(({ sizeBytes }) => sizeBytes));
  const memoryBytes = Math.min(blobBytes, COPY_MEMORY_BYTES);
  return memory.run(
    () => destination.putVersion(sent, content, signal),
    owner,
    memoryBytes,
    signal,
  );
}

async function recordState(
  { metadata, bucketId, name, signal }: CopyContext,
  { group }: CopyTask,
  { key, versionId, sequence, changed }: VersionHead,
  state: ReplicationState,
): Promise<void> {
  const replication = {
    states: { [name]: state },
    changedMs: changed?.timeMs ?? 0,
    changedRegion: changed?.region,
  };
  const args = { bucketId, key, versionId, sequence, replication };
  try {
    await metadata.index(group, 'UpdateVersion', args, { signal });
  } catch (error) {
    // The version was deleted meanwhile.
    if (!hasCode(error, 'KEY_NOT_FOUND')) throw error;
  }
}
