import { resolveBlobs, scanBlobs } from '@azimuth/cluster-client';
import type { Resolution } from '@azimuth/cluster-client';
import type { ClusterMap } from '@azimuth/placement';
import type { IndexQueries } from '@azimuth/records';

import type { Call } from '../operation';
import { isBeyondRepair } from '../status/outages';

const OUTBOX_PAGE_ENTRIES = 200;

export type BlobReference = NonNullable<Resolution>;
type Source = Pick<Call, 'metadata' | 'signal'>;

/**
 * Yields pages of an index group's blobs that may be lost: all in the placement groups `pgIds`,
 * those marked as lost, and those with too few shards left to repair. It reads the metadata,
 * because no disk lists a blob that has lost all its shards.
 */
export async function* lossCandidates(
  { metadata, signal }: Source,
  map: ClusterMap,
  indexGroup: string,
  pgIds: readonly number[],
): AsyncGenerator<readonly BlobReference[]> {
  yield* scanBlobs(metadata, indexGroup, pgIds, { signal });

  let list: IndexQueries['ListOutbox']['args'] = {
    kind: 'repair',
    afterId: null,
    limit: OUTBOX_PAGE_ENTRIES,
  };
  do {
    const page = await metadata.queryIndex(indexGroup, 'ListOutbox', list, { signal });
    const blobIds = page.entries
      .filter((entry) => isBeyondRepair(map, entry) && !pgIds.includes(entry.blob.pgId))
      .map(({ blob }) => blob.blobId);
    const resolved = await resolveBlobs(metadata, map.settings.indexGroups, blobIds, { signal });
    yield [...resolved.values()].filter((reference) => reference !== null);
    list = { ...list, afterId: page.isTruncated ? (page.entries.at(-1)?.id ?? null) : null };
  } while (list.afterId !== null);
}
