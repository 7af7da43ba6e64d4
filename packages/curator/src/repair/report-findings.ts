import { groupBy } from '@azimuth/common';
import type { DiskId } from '@azimuth/placement';

import type { CuratorContext } from '../curator-context';
import { indexGroupOfBlob, resolveBlobs } from '../outbox';
import type { RetrySchedule } from '../schedules/retry-schedule';
import { readableNodeOf } from '../shards/blob-shards';
import { reportMissing } from '../shards/report-missing';
import { shardKey } from '../shards/stray-shards';
import type { ShardFinding } from '../storage-control';

const FINDINGS_MAX = 500;
/** Maximum age of a trusted storage heartbeat. An older one may be a deposed leader's copy. */
const HEARTBEAT_AGE_MS_MAX = 3_000;

/**
 * Queues repairs for the corrupt shards that storage nodes have found, except those that garbage
 * collection will delete. A node lists a shard until it is rewritten, so `reported` limits how
 * often the same shard is queued.
 */
export async function reportFindings(
  context: CuratorContext,
  reported: RetrySchedule,
): Promise<void> {
  for (const diskId of await disksToContact(context)) {
    const all = await findingsOf(context, diskId, FINDINGS_MAX).catch((error: unknown) => {
      context.signal.throwIfAborted();
      context.logger.warn(
        { diskId, error },
        'cannot list the corrupt shards of a disk; will retry',
      );
      return [];
    });
    const { groups: unavailable } = context.progress.indexOutage;
    const fresh = all
      .filter(({ blobId }) => !unavailable.includes(indexGroupOfBlob(context, blobId)))
      .filter((shard) => reported.isDue(shardKey(shard)));
    await reportReferenced(context, fresh);
    for (const shard of fresh) reported.postpone(shardKey(shard));
  }
}

/** Returns the disks that may have corrupt shards: all but those whose heartbeat reports none. */
async function disksToContact({ metadata, view, signal }: CuratorContext): Promise<DiskId[]> {
  const statuses = await metadata.status({ isRootOnly: true, signal });
  const intact = new Set(
    statuses
      .flatMap(({ storage }) => storage)
      .flatMap(({ ageMs, disks }) => (ageMs <= HEARTBEAT_AGE_MS_MAX ? disks : []))
      .flatMap(({ diskId, corruptShards }) => (corruptShards === 0 ? diskId : [])),
  );
  return [...view.map().disks.keys()].filter((diskId) => !intact.has(diskId));
}

/** Fetches a disk's oldest `limit` corrupt shards, and returns those still assigned to it. */
export async function findingsOf(
  { view, control, signal }: CuratorContext,
  diskId: DiskId,
  limit: number,
): Promise<readonly ShardFinding[]> {
  const map = view.map();
  const node = readableNodeOf(map, diskId);
  const all = node === null ? [] : await control.listFindings(node, diskId, limit, signal);
  return all.filter((shard) => map.groups.get(shard.pgId)?.slots[shard.shardIndex] === diskId);
}

/** Queues corrupt shards for repair if their blob is still in use. Returns the number queued. */
export async function reportReferenced(
  context: CuratorContext,
  findings: readonly ShardFinding[],
): Promise<number> {
  let shards = 0;
  for (const [pgId, ofGroup] of groupBy(findings, (finding) => finding.pgId)) {
    const resolved = await resolveBlobs(
      context,
      ofGroup.map((blob) => ({ blob })),
    );
    const missing = ofGroup
      .filter(({ blobId }) => resolved.get(blobId) != null)
      .map(({ blobId, shardIndex }) => ({ blobId, shardIndexes: [shardIndex] }));
    shards += (await reportMissing(context, pgId, missing, 'scrub')).shards;
  }
  return shards;
}
