import { newerRelease } from '@azimuth/common';

import { APPLY_VERSION } from './group-state-machine';

/**
 * Refuses a cluster whose metadata nodes have all been upgraded beyond this build. Its records may
 * have fields that this build would drop or would not enforce.
 *
 * @throws StoreError INVALID_ARGUMENT
 */
export function requireApplyVersion(ofCluster = 0): void {
  if (ofCluster <= APPLY_VERSION) return;
  const how = `apply version ${ofCluster}, and this build has ${APPLY_VERSION}`;
  throw newerRelease('the cluster', how);
}
