import type { PlacementGroup } from '@azimuth/placement';

import type { CuratorContext } from '../curator-context';
import { resolveBlobs } from '../outbox';
import { ALL_BLOBS, disksOfGroup, listGroup, readableDisks } from '../shards/group-listing';
import { reportMissing } from '../shards/report-missing';

/**
 * Lists a placement group's disks, and queues a repair for each shard that a referenced blob lacks.
 * Reads no shard data, and skips unreachable disks.
 */
export async function findMissingShards(
  context: CuratorContext,
  group: PlacementGroup,
  span = ALL_BLOBS,
  skips: (blobId: string) => boolean = () => false,
): Promise<{ readonly blobs: number; readonly reportedShards: number }> {
  const map = context.view.map();
  const readable = new Set(readableDisks(map, disksOfGroup(group)));
  const slots = [...group.slots.keys()].filter((slot) => readable.has(group.slots[slot] ?? ''));
  let blobs = 0;
  let reportedShards = 0;
  for await (const page of listGroup(context, group, [...readable], span)) {
    blobs += page.length;
    const short = page.filter(
      ({ blob, present }) => slots.some((slot) => !present.has(slot)) && !skips(blob.blobId),
    );
    const resolved = await resolveBlobs(context, short);
    const missing = short.flatMap(({ blob: { blobId }, present }) => {
      const shardIndexes = slots.filter((slot) => !present.has(slot));
      return resolved.get(blobId) != null ? [{ blobId, shardIndexes }] : [];
    });
    reportedShards += (await reportMissing(context, group.pgId, missing, 'reconcile')).shards;
  }
  return { blobs, reportedShards };
}
