import { isDiskReadable } from '@azimuth/placement';

import type { CuratorContext } from '../curator-context';
import { resolveBlobs } from '../outbox';
import type { RetrySchedule } from '../schedules/retry-schedule';
import { reportMissing } from '../shards/report-missing';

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
  for (const { diskId, nodeId } of map.disks.values()) {
    const node = map.nodes.get(nodeId);
    if (node === undefined || !isDiskReadable(map, diskId)) continue;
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
      ({ pgId, blobId, shardIndex }) =>
        map.groups.get(pgId)?.slots[shardIndex] === diskId &&
        reported.isDue(`${blobId}/${shardIndex}`),
    );
    if (fresh.length === 0) continue;
    const resolved = await resolveBlobs(
      context,
      fresh.map(({ blobId }) => blobId),
    );
    const missing = fresh
      .filter(({ blobId }) => resolved.get(blobId) != null)
      .map(({ blobId, shardIndex }) => ({ blobId, shardIndexes: [shardIndex] }));
    await reportMissing(context, missing, 'scrub');
    for (const { blobId, shardIndex } of fresh) reported.postpone(`${blobId}/${shardIndex}`);
  }
}
