/**
 * A rebuild does not wait for an index group without a leader. That group misses the fence of the
 * move, so it may later commit a blob that the move has not seen. The fence is therefore recorded
 * as owed. Once it is set, a comparison of the slots turns any such blob into repair work.
 */
import { Documents } from '@azimuth/cluster-client';
import type { DocumentKind } from '@azimuth/records';

import { ownsGroup } from '../curator-context';
import type { CuratorContext } from '../curator-context';
import { findMissingShards } from '../repair/find-missing-shards';
import { fenceLateWriters } from '../shards/fence-group';

/** By `pgId`: the version of the cluster map at the end of its latest move without a full fence. */
const DEFERRED_FENCE: DocumentKind<number> = 'deferred-fence';

/** Durably records that the placement group is owed a fence. Call it before the slot switches. */
export async function deferFence(context: CuratorContext, pgId: number): Promise<void> {
  const { version } = context.view.map();
  await new Documents(context, DEFERRED_FENCE).update(String(pgId), () => version);
}

/** Sets the fences that are owed. @throws StoreError while an index group is unavailable */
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
