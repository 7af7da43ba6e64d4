import type { MetadataClient } from '../metadata/metadata-client';
import type { ClusterView } from '../view/cluster-view';
import { overIndexGroups } from '../view/index-groups';

/**
 * Returns when the last lock of a version under a KMS key ends, as `lockEndMs`. It costs one read
 * in each index group.
 *
 * @throws StoreError UNAVAILABLE when a group does not answer: unknown is not unlocked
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
