import { compareKeys, decodeVersionRows } from '@azimuth/records';
import type {
  IndexQueries,
  ListVersionEntry,
  ListVersionsResult,
  VersionPosition,
} from '@azimuth/records';

import { PageCursor } from '../storage/page-cursor';

/** Limit for the versions in memory, over all index groups. */
const VERSIONS_LOADED_MAX = 10_000;
/** Maximum versions per page. Larger pages stall the leader's clients; smaller ones slow scans. */
const PAGE_VERSIONS_MAX = 1_000;

type VersionCursor = PageCursor<ListVersionEntry, VersionPosition>;

export interface VersionScan {
  readonly indexGroups: readonly string[];
  readonly bucketId: string;
  /** The scan begins after this key; null for all keys. */
  readonly afterKey: string | null;
}

export interface VersionPage {
  /** The page's versions, each with its full metadata in `head`. */
  readonly versions: readonly ListVersionEntry[];
  /** False when a key has so many versions that the next page begins with more of them. */
  readonly isKeyComplete: boolean;
}

/**
 * Yields all versions and delete markers of a bucket whose keys are after `afterKey`, in pages. An
 * error of any index group ends the scan with that error.
 *
 * W1 Keys ascend over all index groups (K-1). The versions of a key come together, newest first
 *    (V-14).
 * W2 Every version that exists from the beginning to the end comes at least once. A version that is
 *    created or deleted meanwhile may be missing. A version may come twice when a version with the
 *    id `null` is replaced.
 * W3 The position is a key and names no index group. So a later scan can go on from any key of a
 *    complete page, even when other groups have the keys then.
 *
 * @param read sends `ListVersions` to an index group.
 */
export async function* scanVersions(
  { indexGroups, bucketId, afterKey }: VersionScan,
  read: (group: string, query: IndexQueries['ListVersions']['args']) => Promise<ListVersionsResult>,
): AsyncGenerator<VersionPage> {
  const limit = Math.min(PAGE_VERSIONS_MAX, Math.ceil(VERSIONS_LOADED_MAX / indexGroups.length));
  const cursors = indexGroups.map((group) => {
    const start = afterKey === null ? null : { key: afterKey, versionId: null, isPrefix: false };
    return new PageCursor(async (after: VersionPosition | null) => {
      const query = { bucketId, prefix: '', delimiter: '', after, limit, withRows: true };
      const { entries, rows, isTruncated, next } = await read(group, { ...query, withHeads: true });
      return {
        items: rows === undefined ? entries : decodeVersionRows(rows),
        next: isTruncated ? next : null,
      };
    }, start);
  });
  yield* mergeVersions(cursors);
}

/** Merges several sorted version listings into one, page by page. */
async function* mergeVersions(cursors: readonly VersionCursor[]): AsyncGenerator<VersionPage> {
  let versions: ListVersionEntry[] = [];
  for (;;) {
    // Await only when a page is needed: an await per key would dominate the scan's cost.
    const empty = cursors.filter((cursor) => cursor.needsPage);
    if (empty.length > 0) await Promise.all(empty.map((cursor) => cursor.fill()));
    const key = lowestKey(cursors);
    if (versions.length > 0 && (key === null || empty.length > 0)) {
      yield { versions, isKeyComplete: key !== versions.at(-1)?.key };
      versions = [];
    }
    if (key === null) return;
    for (const cursor of cursors) versions.push(...cursor.take((version) => version.key === key));
  }
}

function lowestKey(cursors: readonly VersionCursor[]): string | null {
  let lowest: string | null = null;
  for (const { head } of cursors) {
    if (head !== null && (lowest === null || compareKeys(head.key, lowest) < 0)) lowest = head.key;
  }
  return lowest;
}
