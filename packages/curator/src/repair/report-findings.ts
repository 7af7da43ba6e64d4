import type { CuratorContext } from '../curator-context';
import { resolveBlobs } from '../outbox';
import type { RetrySchedule } from '../schedules/retry-schedule';
import { readableNodeOf } from '../shards/blob-shards';
import { reportMissing } from '../shards/report-missing';
import { shardKey } from '../shards/stray-shards';

const FINDINGS_MAX = 500;

/**
 * Turns damaged shards that storage nodes have found into repair work. Each finding is reported
 * again only after a pause, because the storage node keeps it until the shard is rewritten. Skips
 * shards on a disk that does not have their slot, and shards of unreferenced blobs; the collectors
 * handle those.
 */
export async function reportFindings(
  context: CuratorContext,
  reported: RetrySchedule,
): Promise<void> {
  const map = context.view.map();
  for (const diskId of map.disks.keys()) {
    const node = readableNodeOf(map, diskId);
    if (node === null) continue;
    const all = await context.control
      .listFindings(node, diskId, FINDINGS_MAX, context.signal)
      .catch((error: unknown) => {
        context.signal.throwIfAborted();
        context.logger.warn(
          { diskId, error },
          'cannot list the damaged shards of a disk; will retry',
        );
        return [];
      });
    const fresh = all.filter(
      (shard) =>
        map.groups.get(shard.pgId)?.slots[shard.shardIndex] === diskId &&
        reported.isDue(shardKey(shard)),
    );
    if (fresh.length === 0) continue;
    const resolved = await resolveBlobs(
      context,
      fresh.map((blob) => ({ blob })),
    );
    const missing = fresh
      .filter(({ blobId }) => resolved.get(blobId) != null)
      .map(({ blobId, shardIndex }) => ({ blobId, shardIndexes: [shardIndex] }));
    await reportMissing(context, missing, 'scrub');
    for (const shard of fresh) reported.postpone(shardKey(shard));
  }
}
