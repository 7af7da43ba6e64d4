import { needsRestore } from '@azimuth/bucket-rules';
import type { FairSemaphore } from '@azimuth/common';
import type { ReplicationRule } from '@azimuth/bucket-rules';
import type { MetadataClient } from '@azimuth/clients';
import { hasCode, lookUp } from '@azimuth/common';
import { BUCKET_OWNER } from '@azimuth/proto';
import type {
  ListVersionsResult,
  ReplicationState,
  SentHead,
  VersionBody,
  VersionHead,
  VersionPosition,
} from '@azimuth/proto';

import type { CopyTask } from './copy-queue';
import { DestinationError } from './destination/destination';
import type { Destination, VersionContent } from './destination/destination';
import type { ContentRequest } from './version-content';

/** Memory for a large version: some of its parts are sent at the same time. */
const COPY_MEMORY_BYTES = 16 * 1024 * 1024;
/** The newest copy of a key is nearly always among its first versions. */
const FIRST_PAGE_VERSIONS = 4;
const PAGE_VERSIONS = 500;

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
  readonly completeMs: () => number;
  readonly signal: AbortSignal;
}

/** A version that needs a copy. */
interface OpenVersion {
  readonly head: VersionHead;
  readonly body: VersionBody | null;
  readonly state: ReplicationState;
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
 * @throws DestinationError with the scope `temporary` or `bucket`; the errors of the metadata
 *   client and of the data path
 */
export async function copyVersion(context: CopyContext, task: CopyTask): Promise<CopyOutcome> {
  const found = await findVersion(context, task);
  if (found === null) await restoreNewest(context, task);
  const version = asOpen(context, found);
  if (version === null) return { kind: 'none' };
  const { head, state } = version;
  const { rule } = state;
  try {
    if (context.destination.isNewest !== undefined && head.replica === undefined) {
      await sendInOrder(context, task, version);
    } else if (!(await sendChange(context, version))) {
      await send(context, version);
    }
  } catch (error) {
    if (!(error instanceof DestinationError) || error.scope !== 'version') throw error;
    const { reason } = error;
    await recordState(context, task, head, { rule, status: 'FAILED', reason });
    await restoreNewest(context, task);
    return { kind: 'failed', reason };
  }
  await recordState(context, task, head, { rule, status: 'COMPLETED' });
  return { kind: 'copied', sizeBytes: head.sizeBytes };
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
 * hides is PENDING before that happens, so it is sent again even if this process dies.
 */
async function sendInOrder(
  context: CopyContext,
  task: CopyTask,
  version: OpenVersion,
): Promise<void> {
  const { head } = version;
  const newer = await findNewestCopy(context, task, head.sequence);
  const isOnTop = await isNewestThere(context, head);
  if (isOnTop) await requestAgain(context, task, newer);
  if (isOnTop && head.changed === undefined) return;
  const mayStay = isOnTop || newer !== null;
  if (mayStay && (await sendChange(context, version))) return;
  // Nobody could put an archived version on top again.
  if (newer !== null && needsRestore(newer.head)) {
    throw new DestinationError('version', 'SrcObjectNotEligible');
  }
  if (!isOnTop) await requestAgain(context, task, newer);
  await send(context, version);
  // Another worker with the same stream may have sent a newer version meanwhile.
  await requestAgain(context, task, await findNewestCopy(context, task, head.sequence));
  // Earlier copies of the version need the change too.
  if (!mayStay) await sendChange(context, version);
}

/** a version that is gone or has failed may have been the one to cover an old copy. */
async function restoreNewest(context: CopyContext, task: CopyTask): Promise<void> {
  if (context.destination.isNewest === undefined) return;
  const newest = await findNewestCopy(context, task, 0);
  if (newest?.state.status === 'COMPLETED') await requestAgain(context, task, newest);
}

/** Returns the newest version of the key above `sequence` that has a copy there or will get one. */
async function findNewestCopy(
  context: CopyContext,
  { group, key }: CopyTask,
  sequence: number,
): Promise<Omit<OpenVersion, 'body'> | null> {
  const { metadata, bucketId, name, signal } = context;
  let after: VersionPosition | null = null;
  do {
    const limit: number = after === null ? FIRST_PAGE_VERSIONS : PAGE_VERSIONS;
    const page: ListVersionsResult = await metadata.queryIndex(
      group,
      'ListVersions',
      { bucketId, prefix: key, delimiter: '', after, limit, withHeads: true },
      { signal },
    );
    for (const { head } of page.entries) {
      // A key comes before all longer keys that begin with it.
      if (head?.key !== key || head.sequence <= sequence) return null;
      const state = lookUp(head.replication, name);
      if (state === undefined || head.replica !== undefined) continue;
      // FAILED can also mean that only a change of the copy was refused.
      if (state.status !== 'FAILED' || (await isNewestThere(context, head))) return { head, state };
    }
    after = page.isTruncated ? page.next : null;
  } while (after !== null);
  return null;
}

async function isNewestThere(
  { destination, signal }: CopyContext,
  head: VersionHead,
): Promise<boolean> {
  return (await destination.isNewest?.(head, signal)) === true;
}

/** The event of the request comes after that of the task, so the version is sent after it (Q1). */
async function requestAgain(
  context: CopyContext,
  task: CopyTask,
  version: Omit<OpenVersion, 'body'> | null,
): Promise<void> {
  if (version === null || version.state.status === 'PENDING') return;
  await recordState(context, task, version.head, { rule: version.state.rule, status: 'PENDING' });
}

/**
 * Sends changed tags, ACL and lock, because a version that exists there keeps its own when it is
 * sent again. Returns false when the version has no change, or is not there.
 */
async function sendChange(context: CopyContext, version: OpenVersion): Promise<boolean> {
  if (version.head.changed === undefined) return false;
  return context.destination.putAttributes(sentHead(context, version), context.signal);
}

function sentHead({ rules, completeMs }: CopyContext, { head, state }: OpenVersion): SentHead {
  return { ...withOverrides(head, rules, state.rule), completeMs: completeMs() };
}

async function send(context: CopyContext, version: OpenVersion): Promise<void> {
  const { destination, contentOf, memory, owner, signal } = context;
  const { head, body, state } = version;
  const sent = sentHead(context, version);
  if (head.isDeleteMarker) {
    await destination.putMarker(sent, signal);
    return;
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
  const release = await memory.acquire(owner, Math.min(blobBytes, COPY_MEMORY_BYTES), signal);
  try {
    await destination.putVersion(sent, content, signal);
  } finally {
    release();
  }
}

function sumOf(numbers: readonly number[]): number {
  return numbers.reduce((sum, number) => sum + number, 0);
}

/** What the rule says about copies. */
function withOverrides(
  head: VersionHead,
  rules: readonly ReplicationRule[],
  ruleId: string,
): VersionHead {
  const destination = rules.find(({ id }) => id === ruleId)?.destination;
  const { storageClass = head.storageClass, overridesOwner = false } = destination ?? {};
  const sent = { ...head, storageClass };
  return overridesOwner ? { ...sent, owner: BUCKET_OWNER, acl: null } : sent;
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
