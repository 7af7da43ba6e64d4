import type { ShardAttributes, ShardPage } from '@azimuth/clients';
import type { DiskState } from '@azimuth/placement';

import type { Finding } from '../scrubber/findings';
import type { ShardId } from '../segment/shard-id';

export interface ShardRange {
  /** Must be a multiple of the page size. */
  readonly offsetBytes: number;
  /** A range past the end of the shard is shortened. */
  readonly lengthBytes: number;
}

/**
 * Receives one shard in its wire form: first the shard's bytes, then the page checksum table. If
 * `fill` or `finish` fails, or after `abort`, nothing of the shard is stored.
 */
export interface ShardUpload {
  /**
   * The memory for the next bytes. Empty when all bytes have arrived. Valid until `fill`, `finish`
   * or `abort`.
   */
  room(): Uint8Array;
  /**
   * Accepts the first `count` bytes of the last `room()`. If it returns a promise, the sender must
   * wait for it. The promise never rejects.
   *
   * @throws StoreError DISK_FULL · DISK_FENCED.
   */
  fill(count: number): Promise<void> | undefined;
  /**
   * Resolves when the shard is durable.
   *
   * @throws StoreError SHARD_SIZE_MISMATCH · CHECKSUM_MISMATCH · SHARD_EXISTS (other bytes are
   *   stored under this id) · DISK_FULL · DISK_FENCED.
   */
  finish(): Promise<void>;
  /** Cancels the upload. Never throws. May be called at any time. */
  abort(): Promise<void>;
}

/** One verified read. The caller must call `close`. */
export interface ShardReader {
  readonly attributes: ShardAttributes;
  /** Total number of bytes that `next` returns. */
  readonly lengthBytes: number;
  /** Checksums of the returned pages. The last page may be short. */
  readonly table: Buffer;
  /**
   * Returns the next verified bytes, or null at the end. They are valid until the next call or
   * `close`.
   *
   * @throws StoreError SHARD_CORRUPT.
   */
  next(): Promise<Uint8Array | null>;
  close(): void;
}

export type ShardVerdict = 'intact' | 'absent' | 'corrupt';

export interface ShardStoreStatistics {
  readonly state: Exclude<DiskState, 'lost'>;
  readonly capacityBytes: number;
  readonly usedBytes: number;
  readonly shardCount: number;
  /** Shards that are known to be damaged and not repaired yet. */
  readonly corruptShards: number;
}

/** The shards of one disk. */
export interface ShardStore {
  readonly diskId: string;

  /**
   * Starts to receive a shard. If the same shard is already stored and intact, its bytes are
   * received again and compared, so that a retried PUT succeeds.
   *
   * @throws StoreError SHARD_EXISTS · DISK_FULL · DISK_FENCED · INVALID_ARGUMENT.
   */
  beginPut(id: ShardId, attributes: ShardAttributes): Promise<ShardUpload>;

  /**
   * @throws StoreError SHARD_NOT_FOUND · SHARD_CORRUPT · INVALID_ARGUMENT (an offset inside a
   *   page).
   */
  openRead(id: ShardId, range: ShardRange): Promise<ShardReader>;

  /**
   * Returns null if the shard does not exist.
   *
   * @throws StoreError SHARD_CORRUPT.
   */
  stat(id: ShardId): ShardAttributes | null;

  /**
   * Deletes a shard durably. Succeeds if the shard does not exist.
   *
   * @throws StoreError DISK_FENCED.
   */
  delete(id: ShardId): Promise<void>;

  /**
   * Lists shards of a group in ascending order, starting after `afterBlobId`. All shards of a blob
   * are on the same page.
   */
  list(pgId: number, afterBlobId: string | null, limit: number): Promise<ShardPage>;

  /** Reads the whole shard from the disk and verifies all its checksums. */
  verify(id: ShardId): Promise<ShardVerdict>;

  /** Damage that is not repaired yet, oldest first. */
  findings(limit: number): readonly Finding[];

  statistics(): ShardStoreStatistics;

  /** Aborts uploads, waits for running operations and closes the store. */
  close(): Promise<void>;
}
