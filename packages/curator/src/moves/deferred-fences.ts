/**
 * Moving shards to a new disk (a backfill) fences off writers with an outdated cluster map: each
 * index group must reject their commits. A leaderless index group may be skipped, and could then
 * commit blobs that the new disk lacks. This module fences it later, and finds the missing shards.
 */
import { Documents } from '@azimuth/cluster-client';
import type { DocumentKind } from '@azimuth/records';

import { ownsGroup } from '../curator-context';
import type { CuratorContext } from '../curator-context';
import { findMissingShards } from '../repair/find-missing-shards';
import { fenceLateWriters } from '../shards/fence-group';

/** By `pgId`, the cluster map version at the end of a backfill whose stale writers are unfenced. */
const DEFERRED_FENCE: DocumentKind<number> = 'deferred-fence';

/**
 * Records that some index groups have yet to be told to reject writes that used this placement
 * group's old disks. Call before the backfill finishes, so that a crash cannot lose this task.
 */
export async function deferFence(context: CuratorContext, pgId: number): Promise<void> {
  const { version } = context.view.map();
  await new Documents(context, DEFERRED_FENCE).update(String(pgId), () => version);
}

/**
 * Blocks writers with a stale cluster map from backfilled placement groups, and then looks for
 * missing shards. This catches up on backfills that skipped it because an index group was down.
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
