/**
 * A backfill fences its placement group: index groups then reject commits made with an older map. A
 * rebuild does not wait for a leaderless index group, which may thus later commit a blob that the
 * backfill never saw. So its fence is set later, and a comparison of the disks finds such blobs.
 */
import { Documents } from '@azimuth/cluster-client';
import type { DocumentKind } from '@azimuth/records';

import { ownsGroup } from '../curator-context';
import type { CuratorContext } from '../curator-context';
import { findMissingShards } from '../repair/find-missing-shards';
import { fenceLateWriters } from '../shards/fence-group';

/** Pending placement group fences by `pgId`, with the map version at the end of the backfill. */
const DEFERRED_FENCE: DocumentKind<number> = 'deferred-fence';

/** Records that stale writers must still be fenced off. Call before the slot switches disks. */
export async function deferFence(context: CuratorContext, pgId: number): Promise<void> {
  const { version } = context.view.map();
  await new Documents(context, DEFERRED_FENCE).update(String(pgId), () => version);
}

/** Fences stale writers where a backfill could not. @throws StoreError if an index group is down */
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
