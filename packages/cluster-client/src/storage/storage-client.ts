import type { BlobId, DiskId, Profile, StorageNodeEntry } from '@azimuth/placement';

import type { ShardSumRequest } from './shard-sum';

/**
 * Transfers shard bytes between processes. On the wire a shard (or a page-aligned range of it) is
 * its bytes followed by one CRC-32 (4 bytes, big-endian) for each 64 KiB page; the last page may be
 * short. The sender computes the checksums once. The storage node checks them before it
 * acknowledges the shard, stores them, checks them at every read, and sends them with the bytes.
 * The reader checks them again.
 *
 *   PUT    /shards/<diskId>/<blobId>/<shardIndex>?pg=&k=&m=&size=&block=  → 201, durable
 *   POST   /shards/<diskId>/<blobId>/<shardIndex>?size=&checksum=         → 201, see `ShardCut`
 *   GET    /shards/<diskId>/<blobId>/<shardIndex>?offset=&length=         → 200, page-aligned
 *   HEAD   /shards/<diskId>/<blobId>/<shardIndex>                         → 200, with the size
 *   DELETE /shards/<diskId>/<blobId>/<shardIndex>                         → 204, also when absent
 *   GET    /shards/<diskId>?pg=&after=&limit=                             → JSON list by group
 *   GET    /sums/<blobId>?…                                               → see `shard-sum.ts`
 *
 * All requests of a connection are for one disk, or all are for sums. With TLS, the id of the disk
 * is the server name.
 *
 * PUT and GET of a shard may add `&sender=`: see {@link ShardAddress.sender}. GET may add
 * `&unchecked`: see {@link ShardRange.isUnchecked}. The response then has no checksums.
 *
 * Errors carry `x-azimuth-error: <StoreErrorCode>`. Requests carry `x-azimuth-session`,
 * `x-azimuth-expires` and `x-azimuth-mac` = HMAC-SHA-256 under the session key over `method \n
 * path?query \n content-length \n generation \n expires` (hex). After a recovery they also carry
 * `x-azimuth-recovery`: see {@link StorageNodeEntry.recoveryEpoch}.
 */
export const PAGE_BYTES = 64 * 1024;
export const PAGE_CHECKSUM_BYTES = 4;

export interface ShardAddress {
  readonly node: StorageNodeEntry;
  readonly diskId: DiskId;
  readonly blobId: BlobId;
  readonly shardIndex: number;
  /** The account whose share of the node's memory is charged. Absent for internal work. */
  readonly sender?: string | undefined;
}

/**
 * Stored with the shard, so that a placement group can be listed and rebuilt from its disks alone.
 */
export interface ShardAttributes {
  readonly pgId: number;
  readonly profile: Profile;
  readonly blobSizeBytes: number;
  readonly blockBytes: number;
  readonly shardSizeBytes: number;
}

/**
 * A request to end a shard PUT early, to salvage a write that has lost too many disks. The node
 * stores the bytes so far as the shard of a shorter blob, and closes the PUT's connection.
 */
export interface ShardCut {
  /** The size to which the blob is truncated: the data bytes in the stripes sent so far. */
  readonly blobSizeBytes: number;
  /** CRC-32 over the list of per-page checksums of the bytes that were sent. */
  readonly tableChecksum: number;
}

/** Writes one shard. Blocks may be views of a pooled buffer, reusable once `write` resolves. */
export interface ShardWriter {
  /**
   * Sends the next blocks. Resolves when they may be reused and the connection can take more.
   * Rejects when the shard has failed; all later calls reject with the same error.
   */
  write(...blocks: Uint8Array[]): Promise<void>;
  /** Resolves when the storage node has confirmed that the complete shard is durable. */
  finish(): Promise<void>;
  /**
   * Finishes early, truncating the blob to `blobSizeBytes`. The blocks written so far must be
   * exactly this shard of the truncated blob. Resolves when the node has stored the shard.
   */
  cut(blobSizeBytes: number): Promise<void>;
  /** Aborts the write. The node discards the bytes that it has received. Never throws. */
  abort(): void;
}

export interface ShardListEntry extends Omit<ShardAttributes, 'pgId'> {
  readonly blobId: BlobId;
  readonly shardIndex: number;
}

export interface ShardPage {
  readonly shards: readonly ShardListEntry[];
  readonly isTruncated: boolean;
}

export interface ShardRange {
  /** Must be a multiple of the page size. */
  readonly offsetBytes: number;
  readonly lengthBytes: number;
  /** Skips the page checksums. Only for a caller that verifies the bytes end to end. */
  readonly isUnchecked?: boolean | undefined;
}

export interface ReadShardOptions {
  /**
   * Lets a storage node in this process lend its own buffer instead of filling `target`. If it
   * does, `onLent` is called, and the reader must call `giveBack` once, even if the read fails.
   */
  readonly onLent?: ((giveBack: () => void) => void) | undefined;
  readonly target?: Uint8Array | undefined;
  readonly signal?: AbortSignal | undefined;
}

/** Reads linear combinations of shards for repair; see `shard-sum.ts`. */
export interface ShardSumReader {
  /**
   * Like `StorageClient.readShard`, but reads a linear combination of shards that `node` computes.
   * Fails if any input shard cannot be read. The checksums cover only the transfer, not the
   * computation, so the caller must spot-check the result.
   */
  readSum(
    node: StorageNodeEntry,
    sum: ShardSumRequest,
    options?: ReadShardOptions,
  ): Promise<Uint8Array>;
}

/**
 * Reads, writes, lists and deletes shards on storage nodes. Errors: SHARD_NOT_FOUND, SHARD_CORRUPT,
 * DISK_FULL, DISK_FENCED, DISK_UNKNOWN, UNAVAILABLE, TIMEOUT.
 */
export interface StorageClient {
  openShard(address: ShardAddress, attributes: ShardAttributes, signal?: AbortSignal): ShardWriter;

  /**
   * Reads `[offsetBytes, offsetBytes + lengthBytes)` of a shard and verifies it. The result is in
   * `target` if given (length ≥ lengthBytes), else in a new buffer. The offset is page-aligned; the
   * range ends at a page boundary or at the end of the shard. Nothing is written to `target` after
   * the promise has settled.
   */
  readShard(
    address: ShardAddress,
    range: ShardRange,
    options?: ReadShardOptions,
  ): Promise<Uint8Array>;

  deleteShard(address: ShardAddress, signal?: AbortSignal): Promise<void>;

  /** Lists one placement group's shards on one disk after `afterBlobId`, oldest blob first. */
  listShards(
    node: StorageNodeEntry,
    query: {
      readonly diskId: DiskId;
      readonly pgId: number;
      readonly afterBlobId: BlobId | null;
      readonly limit: number;
    },
    signal?: AbortSignal,
  ): Promise<ShardPage>;

  close(): Promise<void>;
}
