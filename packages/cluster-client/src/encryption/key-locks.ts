import type { MetadataClient } from '../metadata/metadata-client';
import type { ClusterView } from '../view/cluster-view';
import { overIndexGroups } from '../view/index-groups';

/**
 * Returns when the last Object Lock on a version encrypted with this KMS key expires (see
 * `lockEndMs`). Costs one read per index group.
 *
 * @throws StoreError UNAVAILABLE when a group does not respond, since it may have locked versions
 */
export async function lockEndOfKey(
  {
    metadata,
    view,
  }: {
    readonly metadata: Pick<MetadataClient, 'queryIndex'>;
    readonly view: Pick<ClusterView, 'map' | 'waitForChange'>;
  },
  keyArn: string,
): Promise<number> {
  const ends = await overIndexGroups(view, (groups) =>
    Promise.all(groups.map((group) => metadata.queryIndex(group, 'GetLockEndOfKey', { keyArn }))),
  );
  return Math.max(...ends);
}
