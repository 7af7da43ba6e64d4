import { newerRelease } from '@azimuth/common';

import { APPLY_VERSION } from './group-state-machine';

/**
 * Refuses to work with a cluster that was fully upgraded to a newer release than this build. This
 * build might drop or fail to enforce new fields in the cluster's records.
 *
 * @throws StoreError INVALID_ARGUMENT
 */
export function requireApplyVersion(ofCluster = 0): void {
  if (ofCluster <= APPLY_VERSION) return;
  const how = `apply version ${ofCluster}, and this build has ${APPLY_VERSION}`;
  throw newerRelease('the cluster', how);
}
