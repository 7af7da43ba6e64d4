import { scanBlobs } from '@azimuth/cluster-client';
import type { ClusterMap, PlacementGroup } from '@azimuth/placement';

import { indexGroups } from '../curator-context';
import type { CuratorContext } from '../curator-context';
import { readableDisks } from '../shards/group-listing';
import { reportMissing } from '../shards/report-missing';

type BlobIds = readonly string[];

/**
 * Queues repairs for blobs that the metadata references but a placement group's disks do not list.
 * Call it before the group gives up a disk. Listings alone cannot be trusted: a disk silently omits
 * shards whose files were deleted, or were unreadable when it rebuilt its index.
 *
 * @param notYetSafe selects the referenced blobs that still need the disk; by default all do
 * @returns the number of omitted blobs, except those that an operator has accepted as lost
 */
export async function reportUnlistedBlobs(
  context: CuratorContext,
  group: PlacementGroup,
  notYetSafe = (blobIds: BlobIds): Promise<BlobIds> => Promise.resolve(blobIds),
): Promise<number> {
  const { metadata, signal } = context;
  const { pgId, slots } = group;
  if (!isListingDoubtful(context.view.map(), group)) return 0;
  const shardIndexes = [...slots.keys()];
  let blobCount = 0;
  for (const indexGroup of indexGroups(context)) {
    for await (const page of scanBlobs(metadata, indexGroup, [pgId], { signal })) {
      const blobIds = page.flatMap(({ blob }) => (blob.pgId === pgId ? blob.blobId : []));
      const missing = (await notYetSafe(blobIds)).map((blobId) => ({ blobId, shardIndexes }));
      if (missing.length > 0)
        blobCount += (await reportMissing(context, pgId, missing, 'reconcile')).blobs;
    }
  }
  return blobCount;
}

/**
 * True if listing a placement group's disks may miss blobs, so that the metadata must be scanned
 * too. That is so if it has only one disk, or all its readable disks are fenced (read-only after a
 * failed write). Otherwise a healthy disk lists the blobs that another one lost.
 */
function isListingDoubtful(map: ClusterMap, { slots }: PlacementGroup): boolean {
  const readable = readableDisks(map, slots);
  if (readable.length === 0) return false;
  return slots.length === 1 || readable.every((id) => map.disks.get(id)?.state === 'fenced');
}
