/**
 * When shards move to a new disk, each index group (a Raft group of the object index) is fenced:
 * told to reject commits from writers that still use the old disk. The move may finish without
 * fencing an index group that has no leader. That group could then commit blobs that the new disk
 * lacks. This module fences it later, and finds the missing shards.
 */
import { Documents } from '@azimuth/cluster-client';
import type { DocumentKind } from '@azimuth/records';

import { ownsGroup } from '../curator-context';
import type { CuratorContext } from '../curator-context';
import { findMissingShards } from '../repair/find-missing-shards';
import { fenceLateWriters } from '../shards/fence-group';

/** By `pgId`, the map version of a shard move whose old disk may still get committed writes. */
const DEFERRED_FENCE: DocumentKind<number> = 'deferred-fence';

/**
 * Durably notes a task for later: tell the index groups that are now unreachable to reject writes
 * made to this placement group's old disks. Call before the backfill ends, or a crash may lose it.
 */
export async function deferFence(context: CuratorContext, pgId: number): Promise<void> {
  const { version } = context.view.map();
  await new Documents(context, DEFERRED_FENCE).update(String(pgId), () => version);
}

/**
 * Completes backfills that ended while an index group was down: makes all index groups reject
 * writes that used the placement group's old disks, then looks for shards that the new disks lack.
 *
 * @throws StoreError if an index group is still down
 */
export async function settleDeferredFences(context: CuratorContext): Promise<void> {
  const deferred = new Documents(context, DEFERRED_FENCE);
  for (const [name, version] of deferred.all()) {
    const pgId = Number(name);
    const group = context.view.map().groups.get(pgId);
    if (!ownsGroup(context, { pgId }) || group?.backfill != null) continue;
    if (group !== undefined) {
      await fenceLateWriters(context, group);
      await findMissingShards(context, group);
    }
    await deferred.update(name, (latest) => (latest === version ? null : latest));
  }
}
