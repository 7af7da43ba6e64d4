import { invalidArgument } from '@azimuth/common';
import { SHARDS_PER_BLOB_MAX, stripeLayout } from '@azimuth/placement';
import { isBlobId } from '@azimuth/records';
import type { RebuildShardMessage } from '@azimuth/rpc';

import type { RebuildRequest } from '../repair/shard-rebuilder';

/** Validates and converts a `RebuildShard` message. @throws StoreError INVALID_ARGUMENT. */
export function parseRebuildRequest(
  message: RebuildShardMessage,
  ownNodeId: string,
): RebuildRequest {
  const { shard, pgId, k, m, blobSizeBytes, blockBytes, sources } = message;
  if (shard === null || !isBlobId(shard.blobId)) throw invalidArgument('shard');
  const isProfile = k >= 1 && m >= 1 && k + m <= SHARDS_PER_BLOB_MAX;
  if (!isProfile || blobSizeBytes < 1 || blockBytes < 1) throw invalidArgument('attributes');
  if (sources.length !== k) throw invalidArgument('sources');
  const profile = { k, m };
  const { shardSizeBytes } = stripeLayout(blobSizeBytes, profile, blockBytes);
  return {
    id: { blobId: shard.blobId, shardIndex: shard.shardIndex },
    attributes: { pgId, profile, blobSizeBytes, blockBytes, shardSizeBytes },
    sources: sources.map(({ shardIndex, diskId, zone, ...node }) => ({
      shardIndex,
      diskId,
      zone,
      node: node.nodeId === ownNodeId ? null : node,
    })),
  };
}
