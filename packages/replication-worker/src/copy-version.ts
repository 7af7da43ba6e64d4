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

/** Memory for a large version: some of its parts are sent at the same time. */
const COPY_MEMORY_BYTES = 16 * 1024 * 1024;

const unfinishedSearches = new WeakMap<CopyTask, VersionPosition>();

export interface CopyContext {
  readonly metadata: Pick<MetadataClient, 'index' | 'queryIndex'>;
  readonly bucketId: string;
  readonly owner: string;
  /** Name of the destination bucket. */
  readonly name: string;
  readonly destination: Destination;
  readonly rules: readonly ReplicationRule[];
  readonly contentOf: (version: Omit<ContentRequest, 'bucket'>) => Promise<VersionContent>;
  /** Memory for the bytes that come from storage nodes. */
  readonly memory: FairSemaphore;
  /** The latest recovery point of the destination, which travels with each copy; 0 for none. */
  readonly recoveryPoint: () => Pick<SentHead, 'completeMs' | 'revokedMs'>;
  readonly signal: AbortSignal;
}

/** A version that needs a copy. */
interface OpenVersion extends CopiedVersion {
  readonly body: VersionBody | null;
}

/** What came of a task. `none`: the version is gone, or needs no copy. */
export type CopyOutcome =
  | { readonly kind: 'none' }
  | { readonly kind: 'copied'; readonly sizeBytes: number }
  | { readonly kind: 'failed'; readonly reason: string };

/**
 * Brings the copy of a version up to date and records that. The event was only a hint: the present
 * state of the version decides. A process that dies in between copies again, which changes nothing
 * (R-19).
 *
 * @param isLastTry true when any refusal fails the version, also one that seems to be the bucket's
 * @throws DestinationError with the scope `temporary` or `bucket`; the errors of the metadata
 *   client and of the data path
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
      // The store may refuse each request about this key (S4).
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
 * a copy with the id `null` is replaced by the next one, whatever its lock. That is good
 * enough only for the empty objects that stand for folders.
 */
function isKept(head: VersionHead, copyId: string | null): boolean {
  return copyId !== 'null' || (head.sizeBytes === 0 && !hasLock(head));
}

/** Shows that the version cannot be copied until somebody mends the destination. */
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

/** Records that a copy has missed the threshold, if its rule has Replication Time Control. */
export async function markOverdue(context: CopyContext, task: CopyTask): Promise<void> {
  const timed = context.rules.filter(({ destination }) => destination.hasTimeControl === true);
  if (timed.length === 0) return;
  const version = await findOpenVersion(context, task);
  if (version === null || !timed.some(({ id }) => id === version.state.rule)) return;
  const { rule } = version.state;
  await recordState(context, task, version.head, { rule, status: 'PENDING', isOverdue: true });
}

/**
 * Returns the version when it still needs a copy. That includes a version that is FAILED: its event
 * is not handled yet, so it failed only because of its destination.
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
  // The id `null` can pass to another version. That one has an event of its own.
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
 * sends a version to a destination that puts each copy on top. A newer version that the copy
 * hides is PENDING before that happens, so it is sent again even if this process dies. Returns the
 * id of its copy when that is on top.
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
  // Another worker with the same stream may have sent a newer version meanwhile.
  await requestAgain(context, task, await findNewerCopy(context, task, head));
  // Earlier copies of the version need the change too.
  if (newer === null) await sendChange(context, version);
  return copyId;
}

/** true when the copy would stay on top, because nobody can send the archive above it. */
async function isBelowArchive(
  { metadata, bucketId, name, signal }: CopyContext,
  { group, key, isNew }: CopyTask,
  { head, state }: OpenVersion,
  newer: CopiedVersion | null,
): Promise<boolean> {
  if (newer !== null && needsRestore(newer.head)) return true;
  // Only a late first copy would bring bytes there that the rules did not bring in their time.
  if (isNew || head.isDeleteMarker || state.copyIds !== undefined) return false;
  const query = { bucketId, key, versionId: null, withBody: false };
  const newest = (await metadata.queryIndex(group, 'GetVersion', query, { signal }))?.head;
  // no rule asks for the copy of an archive, even while it is restored.
  return newest !== undefined && isArchived(newest) && !lookUp(newest.replication, name);
}

/**
 * a version that is gone or has failed may have been the one to cover an old copy. Returns
 * where the search must go on; null when it has ended.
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
 * No status would show that the search for a deleted version was given up. So it goes on in the
 * next turn of the task.
 */
async function restoreAfterDeletion(context: CopyContext, task: CopyTask): Promise<void> {
  const next = await restoreNewest(context, task, unfinishedSearches.get(task));
  if (next === null) return;
  unfinishedSearches.set(task, next);
  throw new DestinationError('temporary', 'SrcTooManyVersions');
}

/**
 * Returns the newest copy above `head`.
 *
 * @throws DestinationError when the search cannot tell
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

/** The event of the request comes after that of the task, so the version is sent after it (Q1). */
async function requestAgain(
  context: CopyContext,
  task: CopyTask,
  version: CopiedVersion | null,
): Promise<void> {
  if (version === null || version.state.status === 'PENDING') return;
  await recordState(context, task, version.head, { rule: version.state.rule, status: 'PENDING' });
}

/**
 * Sends changed tags, ACL and lock, because a version that exists there keeps its own when it is
 * sent again. Returns false when the version has no change, or is not there.
 */
async function sendChange(context: CopyContext, version: OpenVersion): Promise<boolean> {
  const { head, state } = version;
  // A plain S3 store may have other tags or a weaker lock than those that came with the copy.
  const hasAttributes = hasLock(head) || Object.keys(head.tags).length > 0;
  const isRepaired = state.isRepair === true && hasAttributes && 'findOnTop' in context.destination;
  if (head.changed === undefined && !isRepaired) return false;
  return context.destination.putAttributes(sentHead(context, version), context.signal);
}

function sentHead({ rules, recoveryPoint }: CopyContext, { head, state }: OpenVersion): SentHead {
  const { isRepair } = state;
  // What the rule says about copies.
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

/** Returns what `putVersion` does; null for a delete marker. */
async function send(context: CopyContext, version: OpenVersion): Promise<string | null> {
  const { destination, contentOf, memory, owner, signal } = context;
  const { head, body, state } = version;
  const sent = sentHead(context, version);
  if (head.isDeleteMarker) {
    await destination.putMarker(sent, signal);
    return null;
  }
  // A change of a replica goes back to regions that have the version. Where it was deleted,
  // it stays deleted.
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
