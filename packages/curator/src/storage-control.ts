import { StorageStubs } from '@azimuth/cluster-client';
import type { DiskUsage, ShardAddress, ShardAttributes } from '@azimuth/cluster-client';
import { lookUp } from '@azimuth/common';
import { currentHostOf } from '@azimuth/placement';
import type { DiskId, StorageNodeEntry } from '@azimuth/placement';
import type { DigestShardsRequest, RpcAccess } from '@azimuth/rpc';

export interface ShardName {
  readonly blobId: string;
  readonly shardIndex: number;
}

/** Result of verifying a shard. `unknown` stands for an unrecognised value, and proves nothing. */
export type ShardVerdict = 'intact' | 'absent' | 'corrupt' | 'unknown';

export interface ShardFinding extends ShardName {
  readonly pgId: number;
}

export interface RebuildOutcome {
  readonly isWritten: boolean;
  /** Sources that the node could not read. The caller may retry with others. */
  readonly failedSources: readonly { readonly shardIndex: number; readonly code: string }[];
}

/** Selects up to about `limit` shards by disk, placement group, shard index and creation time. */
export type DigestQuery = Readonly<DigestShardsRequest>;

export interface ShardDigest {
  /** Hash of the blob ids. Equal on two disks exactly when they have shards of the same blobs. */
  readonly digest: string;
  /** The exclusive end of the range of blob creation times that was hashed. */
  readonly untilMs: number;
}

/** The control calls from a curator to a storage node. Errors: UNAVAILABLE, TIMEOUT, … */
export interface StorageControl {
  /** Returns the bytes used on the disk, in total and per placement group. */
  usageOf(node: StorageNodeEntry, diskId: DiskId, signal?: AbortSignal): Promise<DiskUsage>;

  /** Has the node read and verify each shard. Returns the verdicts in the same order. */
  verifyShards(
    node: StorageNodeEntry,
    diskId: DiskId,
    shards: readonly ShardName[],
    signal?: AbortSignal,
  ): Promise<readonly ShardVerdict[]>;

  /**
   * Asks the node of `target` to compute the shard from `sources`, k other shards, and to store it.
   * If the result has `isWritten`, the shard is durable, but the caller should still verify it.
   * Errors include OVERLOADED, CHECKSUM_MISMATCH, DISK_FULL, DISK_FENCED and DISK_UNKNOWN.
   */
  rebuildShard(
    target: ShardAddress,
    attributes: ShardAttributes,
    sources: readonly ShardAddress[],
    signal?: AbortSignal,
  ): Promise<RebuildOutcome>;

  /** Lists the shards that were found corrupt on the disk and not rewritten since. */
  listFindings(
    node: StorageNodeEntry,
    diskId: DiskId,
    limit: number,
    signal?: AbortSignal,
  ): Promise<readonly ShardFinding[]>;

  /** Hashes the ids of shards. The node reads only keys of its index. */
  digestShards(
    node: StorageNodeEntry,
    query: DigestQuery,
    signal?: AbortSignal,
  ): Promise<ShardDigest>;

  /** The placement groups of which the disk has shards. */
  listGroups(
    node: StorageNodeEntry,
    diskId: DiskId,
    signal?: AbortSignal,
  ): Promise<readonly number[]>;

  close(): void;
}

/** Timeout of `VerifyShards`. It is long, because the node reads each shard in full. */
const VERIFY_TIMEOUT_MS = 60_000;
const LIST_TIMEOUT_MS = 5_000;
const REBUILD_TIMEOUT_MS = 60_000;
/** Slowest expected rebuild rate, on a busy node. Scales the rebuild timeout with shard size. */
const REBUILD_BYTES_PER_MS_MIN = 256;

const VERDICTS: Readonly<Record<string, ShardVerdict>> = {
  INTACT: 'intact',
  ABSENT: 'absent',
  CORRUPT: 'corrupt',
};

export function createStorageControl(access: RpcAccess): StorageControl {
  const stubs = new StorageStubs(access);
  return {
    usageOf: (node, diskId, signal) =>
      stubs.of(node).call('ListGroups', { diskId }, { timeoutMs: LIST_TIMEOUT_MS, signal }),

    async verifyShards(node, diskId, shards, signal) {
      const request = { diskId, shards: [...shards] };
      const { verdicts } = await stubs
        .of(node)
        .call('VerifyShards', request, { timeoutMs: VERIFY_TIMEOUT_MS, signal });
      return shards.map((_, index) => lookUp(VERDICTS, verdicts[index] ?? '') ?? 'unknown');
    },

    async rebuildShard(target, attributes, sources, signal) {
      const { diskId, blobId, shardIndex } = target;
      const { pgId, profile, blobSizeBytes, blockBytes, shardSizeBytes } = attributes;
      const request = {
        diskId,
        shard: { blobId, shardIndex },
        pgId,
        k: profile.k,
        m: profile.m,
        blobSizeBytes,
        blockBytes,
        recoveryEpoch: target.node.recoveryEpoch ?? 0,
        sources: sources.map(({ node, ...source }) => ({
          shardIndex: source.shardIndex,
          diskId: source.diskId,
          nodeId: node.nodeId,
          zone: node.zone,
          incarnation: node.incarnation,
          host: currentHostOf(node),
          bulkPort: node.bulkPort,
          rpcPort: node.rpcPort,
        })),
      };
      return stubs.of(target.node).call('RebuildShard', request, {
        timeoutMs: REBUILD_TIMEOUT_MS + shardSizeBytes / REBUILD_BYTES_PER_MS_MIN,
        signal,
      });
    },

    async listFindings(node, diskId, limit, signal) {
      const { findings } = await stubs
        .of(node)
        .call('ListFindings', { diskId, limit }, { timeoutMs: LIST_TIMEOUT_MS, signal });
      return findings.flatMap(({ pgId, shard }) => (shard === null ? [] : [{ pgId, ...shard }]));
    },

    digestShards: (node, query, signal) =>
      stubs.of(node).call('DigestShards', query, { timeoutMs: LIST_TIMEOUT_MS, signal }),

    async listGroups(node, diskId, signal) {
      const { pgIds } = await stubs
        .of(node)
        .call('ListGroups', { diskId }, { timeoutMs: LIST_TIMEOUT_MS, signal });
      return pgIds;
    },

    close: () => stubs.close(),
  };
}
