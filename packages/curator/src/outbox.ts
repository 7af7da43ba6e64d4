import {
  indexGroupOfBlob as groupByCount,
  resolveBlobs as resolveByReads,
} from '@azimuth/cluster-client';
import type { Resolution } from '@azimuth/cluster-client';
import type { OutboxEntry, OutboxKind } from '@azimuth/records';

import type { CuratorContext } from './curator-context';

const OUTBOX_PAGE_ENTRIES = 200;
/** Queued work is divided among the curators in blocks of this many consecutive entry ids. */
const RUN_IDS = 256;
const PARTITIONS = 4_096;

/** The index group that may reference the blob. */
export function indexGroupOfBlob(context: CuratorContext, blobId: string): string {
  return groupByCount(blobId, context.view.map().settings.indexGroups);
}

/**
 * Reads an index group's work queue in non-empty pages, oldest first. The entries are divided among
 * the curator processes. Their elected leader reads all entries. Any other curator skips only some
 * of those that are not assigned to it, and must filter out the rest with `isOurs`.
 */
export async function* outboxPages(
  { metadata, share, signal }: CuratorContext,
  indexGroup: string,
  kind: OutboxKind,
  afterId: string | null = null,
): AsyncGenerator<readonly OutboxEntry[]> {
  const query = { kind, afterId, limit: OUTBOX_PAGE_ENTRIES };
  do {
    const page = await metadata.queryIndex(indexGroup, 'ListOutbox', { ...query }, { signal });
    if (page.entries.length > 0) yield page.entries;
    const lastId = page.isTruncated ? (page.entries.at(-1)?.id ?? null) : null;
    query.afterId = lastId === null || share.isLeader ? lastId : skipOthers(share, lastId);
  } while (query.afterId !== null);
}

/** True if the work queue entry falls in a partition that is assigned to this curator. */
export function isOurs({ share }: CuratorContext, { id }: OutboxEntry): boolean {
  return share.owns(partitionOf(runOf(id)));
}

/** Advances a queue cursor past entries assigned to other curators. Null if none can be ours. */
function skipOthers(share: CuratorContext['share'], lastId: string): string | null {
  const first = runOf(lastId);
  for (let run = first; run < first + PARTITIONS; run += 1) {
    if (!share.owns(partitionOf(run))) continue;
    const before = (run * RUN_IDS - 1).toString(16).padStart(lastId.length - 1, '0');
    return run === first ? lastId : lastId.slice(0, 1) + before;
  }
  return null;
}

function runOf(id: string): number {
  return Math.floor(Number.parseInt(id.slice(1), 16) / RUN_IDS);
}

function partitionOf(run: number): string {
  return `outbox/${run % PARTITIONS}`;
}

export async function acknowledge(
  { metadata, signal }: CuratorContext,
  indexGroup: string,
  entries: readonly OutboxEntry[],
): Promise<void> {
  if (entries.length === 0) return;
  const ids = entries.map(({ id }) => id);
  await metadata.index(indexGroup, 'AcknowledgeOutbox', { ids }, { signal });
}

/** Maps blob ids to their metadata references. Null means unreferenced; no entry, unknown. */
export function resolveBlobs(
  { metadata, view, signal }: CuratorContext,
  items: readonly { readonly blob: { readonly blobId: string } }[],
): Promise<ReadonlyMap<string, Resolution>> {
  const blobIds = items.map(({ blob }) => blob.blobId);
  return resolveByReads(metadata, view.map().settings.indexGroups, blobIds, { signal });
}
