import type { MetadataClient } from '@azimuth/cluster-client';
import { lookUp } from '@azimuth/common';
import type { ReplicationState, VersionHead, VersionPosition } from '@azimuth/records';

import type { CopyTask } from './copy-queue';
import type { Destination } from './destination/destination';

/** First page size when searching a key's newest replicated version. It nearly always suffices. */
const FIRST_PAGE_VERSIONS = 4;
const PAGE_VERSIONS = 500;
/** Most pages of a key's version listing to search for its newest replicated version. */
const PAGES_MAX = 21;

interface SearchContext {
  readonly metadata: Pick<MetadataClient, 'queryIndex'>;
  readonly bucketId: string;
  /** Name of the destination bucket. */
  readonly name: string;
  readonly destination: Pick<Destination, 'findOnTop'>;
  readonly signal: AbortSignal;
}

export interface CopiedVersion {
  readonly head: VersionHead;
  readonly state: ReplicationState;
}

interface SearchResult {
  readonly found: CopiedVersion | null;
  /** Where to continue listing the key's versions; null if `found` is the final result. */
  readonly next: VersionPosition | null;
}

/**
 * Finds a key's newest version, newer than `from.sequence`, that is or will be replicated to a
 * third-party S3 store. Reads about 10,000 versions at most; `from.after` resumes a search.
 */
export async function searchNewestCopy(
  context: SearchContext,
  { group, key }: Pick<CopyTask, 'group' | 'key'>,
  from: { readonly sequence: number; readonly after: VersionPosition | null },
): Promise<SearchResult> {
  const { metadata, bucketId, signal } = context;
  let { after } = from;
  for (let pages = 0; pages < PAGES_MAX; pages += 1) {
    const limit = after === null ? FIRST_PAGE_VERSIONS : PAGE_VERSIONS;
    const query = { bucketId, prefix: key, delimiter: '', after, limit, withHeads: true };
    const page = await metadata.queryIndex(group, 'ListVersions', query, { signal });
    const heads = page.entries.flatMap(({ head }) =>
      head?.key === key && head.sequence > from.sequence ? [head] : [],
    );
    const found = await firstCopy(context, heads);
    const isAtEnd = !page.isTruncated || heads.length < page.entries.length;
    if (found !== null || isAtEnd) return { found, next: null };
    after = page.next;
  }
  return { found: null, next: after };
}

async function firstCopy(
  { name, destination, signal }: SearchContext,
  heads: readonly VersionHead[],
): Promise<CopiedVersion | null> {
  const failed: CopiedVersion[] = [];
  let copied: CopiedVersion | null = null;
  for (const head of heads) {
    const state = lookUp(head.replication, name);
    if (state === undefined || head.replica !== undefined) continue;
    if (state.status !== 'FAILED') {
      copied = { head, state };
      break;
    }
    failed.push({ head, state });
  }
  if (failed.length === 0) return copied;
  // A version whose replication status is FAILED may still be current at the destination, if its
  // data arrived and only a later metadata update failed. So ask the destination.
  const onTop = await destination.findOnTop?.(
    failed.map(({ head }) => head),
    signal,
  );
  return failed.find(({ head }) => head === onTop?.head) ?? copied;
}
