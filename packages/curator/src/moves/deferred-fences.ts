/**
 * Deferred placement group fences. A rebuild does not wait for a leaderless index group, which
 * therefore misses the fence and may later commit a blob that the backfill never saw. Once the
 * fence is set, comparing the group's disks turns any such blob into repair work.
 */
import { Documents } from '@azimuth/cluster-client';
import type { DocumentKind } from '@azimuth/records';

import { ownsGroup } from '../curator-context';
import type { CuratorContext } from '../curator-context';
import { findMissingShards } from '../repair/find-missing-shards';
import { fenceLateWriters } from '../shards/fence-group';

/** Pending placement group fences by `pgId`, with the map version at the end of the backfill. */
const DEFERRED_FENCE: DocumentKind<number> = 'deferred-fence';

/** Persists that the placement group still needs fencing. Call before its shard slot switches. */
export async function deferFence(context: CuratorContext, pgId: number): Promise<void> {
  const { version } = context.view.map();
  await new Documents(context, DEFERRED_FENCE).update(String(pgId), () => version);
}

/** Sets the deferred placement group fences. @throws StoreError if an index group is down */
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
