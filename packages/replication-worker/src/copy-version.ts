import { needsRestore } from '@azimuth/bucket-rules';
import type { FairSemaphore } from '@azimuth/common';
import type { ReplicationRule } from '@azimuth/bucket-rules';
import type { MetadataClient } from '@azimuth/clients';
import { hasCode, lookUp } from '@azimuth/common';
import { BUCKET_OWNER } from '@azimuth/proto';
import type { ReplicationState, VersionBody, VersionHead } from '@azimuth/proto';

import type { CopyTask } from './copy-queue';
import { DestinationError } from './destination/destination';
import type { Destination, VersionContent } from './destination/destination';
import type { ContentRequest } from './version-content';

/** Memory for a large version: some of its parts are sent at the same time. */
const COPY_MEMORY_BYTES = 16 * 1024 * 1024;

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
  const version = await findOpenVersion(context, task);
  if (version === null) return { kind: 'none' };
  const { head, state } = version;
  const { rule } = state;
  try {
    await send(context, version);
  } catch (error) {
    if (!(error instanceof DestinationError) || error.scope !== 'version') throw error;
    const { reason } = error;
    await recordState(context, task, head, { rule, status: 'FAILED', reason });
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
async function findOpenVersion(
  { metadata, bucketId, name, signal }: CopyContext,
  { group, key, versionId, sequence }: CopyTask,
): Promise<OpenVersion | null> {
  const query = { bucketId, key, versionId, withBody: true };
  const found = await metadata.queryIndex(group, 'GetVersion', query, { signal });
  // The id `null` can pass to another version. That one has an event of its own.
  if (found?.head.sequence !== sequence) return null;
  const state = lookUp(found.head.replication, name);
  return state === undefined || state.status === 'COMPLETED' ? null : { ...found, state };
}

async function send(context: CopyContext, { head, body, state }: OpenVersion): Promise<void> {
  const { destination, contentOf, memory, owner, signal } = context;
  const sent = {
    ...withOverrides(head, context.rules, state.rule),
    completeMs: context.completeMs(),
  };
  if (head.isDeleteMarker) {
    await destination.putMarker(sent, signal);
    return;
  }
  // A version that exists there keeps its tags and ACL when it is sent again.
  const isChanged = head.changed !== undefined;
  if (isChanged && (await destination.putAttributes(sent, signal))) return;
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
