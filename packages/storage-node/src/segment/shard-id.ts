import type { BlobId } from '@azimuth/placement';

/** Identifies an immutable shard in the cluster: shard `shardIndex` of a blob. */
export interface ShardId {
  readonly blobId: BlobId;
  readonly shardIndex: number;
}

/** Returns `blobId/shardIndex`, for map keys and logs. */
export function shardName(id: ShardId): string {
  return `${id.blobId}/${id.shardIndex}`;
}
