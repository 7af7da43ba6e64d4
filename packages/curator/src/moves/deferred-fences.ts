/**
 * A backfill fences off writers with an outdated cluster map, by telling each index group to reject
 * their commits. A rebuild skips leaderless index groups, which may later commit blobs that it
 * missed. This module fences those index groups afterwards, and finds the missing shards.
 */
import { Documents } from '@azimuth/cluster-client';
import type { DocumentKind } from '@azimuth/records';

import { ownsGroup } from '../curator-context';
import type { CuratorContext } from '../curator-context';
import { findMissingShards } from '../repair/find-missing-shards';
import { fenceLateWriters } from '../shards/fence-group';

/** Pending placement group fences by `pgId`, with the map version at the end of the backfill. */
const DEFERRED_FENCE: DocumentKind<number> = 'deferred-fence';

/** Notes that commits from stale maps must be fenced later. Call before the backfill finishes. */
export async function deferFence(context: CuratorContext, pgId: number): Promise<void> {
  const { version } = context.view.map();
  await new Documents(context, DEFERRED_FENCE).update(String(pgId), () => version);
}

/**
 * Runs `fenceLateWriters` for placement groups whose backfill ended while an index group was down.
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
