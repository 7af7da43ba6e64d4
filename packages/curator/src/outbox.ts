import { indexGroupOfBlob as groupByCount, resolveBlobs as resolveByReads } from '@azimuth/clients';
import type { Resolution } from '@azimuth/clients';
import type { OutboxEntry, OutboxKind } from '@azimuth/records';

import type { CuratorContext } from './curator-context';

const OUTBOX_PAGE_ENTRIES = 200;

/** The index group that may reference the blob. */
export function indexGroupOfBlob(context: CuratorContext, blobId: string): string {
  return groupByCount(blobId, context.view.map().settings.indexGroups);
}

/** Reads an outbox in pages, oldest entries first. No page is empty. */
export async function* outboxPages(
  { metadata, signal }: CuratorContext,
  indexGroup: string,
  kind: OutboxKind,
  afterId: string | null = null,
): AsyncGenerator<readonly OutboxEntry[]> {
  const query = { kind, afterId, limit: OUTBOX_PAGE_ENTRIES };
  do {
    const page = await metadata.queryIndex(indexGroup, 'ListOutbox', { ...query }, { signal });
    if (page.entries.length > 0) yield page.entries;
    query.afterId = page.isTruncated ? (page.entries.at(-1)?.id ?? null) : null;
  } while (query.afterId !== null);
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

/** Finds the references to the blob of each item; see `resolveBlobs` of the clients. */
export function resolveBlobs(
  { metadata, view, signal }: CuratorContext,
  items: readonly { readonly blob: { readonly blobId: string } }[],
): Promise<ReadonlyMap<string, Resolution>> {
  const blobIds = items.map(({ blob }) => blob.blobId);
  return resolveByReads(metadata, view.map().settings.indexGroups, blobIds, { signal });
}
