import { counted } from '@azimuth/common';
import { isChanging } from '@azimuth/records';

import type { ClusterStatus } from './cluster-status';

/** Most entries a Raft replica may lag. One further behind would stall commits if another stops. */
const APPLY_LAG_MAX = 1_000;

/** Returns why it is not yet safe to stop a zone; null when any one zone may stop now. Pure. */
export function protectionGap(status: ClusterStatus): string | null {
  const { shardsMissing, placementGroups, backlog, metadata, raftGroups, damagedReplicas } = status;
  if (shardsMissing === null) return 'a response from the cluster';
  const absent =
    metadata.find((node) => !node.isReachable || isChanging(node)) ?? damagedReplicas[0];
  if (absent !== undefined) return `the metadata node ${absent.nodeId}`;
  const behind = raftGroups.find(
    ({ leader, applyLag }) => leader === null || applyLag > APPLY_LAG_MAX,
  );
  if (behind !== undefined) return `the replicas of ${behind.group}`;
  if (placementGroups.whole === 0 || placementGroups.degraded > 0) return 'intact placement groups';
  if (shardsMissing > 0) return `the repair of ${counted(shardsMissing, 'shard')}`;
  return backlog.restripeEntries > 0
    ? `the re-striping of ${counted(backlog.restripeEntries, 'blob')}`
    : null;
}
