import type { ShardAttributes } from '@azimuth/cluster-client';
import type { DiskState } from '@azimuth/placement';

export interface BodySink {
  /** Space for the body's next bytes, valid until the next call. Not empty while any are due. */
  writeBuffer(): Uint8Array;
  /**
   * Accepts the first `count` bytes of the last `writeBuffer()`. If it returns a promise, the
   * sender must await it. The promise never rejects.
   *
   * @throws StoreError DISK_FULL · DISK_FENCED
   */
  fill(count: number): Promise<void> | undefined;
}

/**
 * Receives one shard in its wire form: first the shard's bytes, then the page checksum table. If
 * `fill` or `finish` fails, or after `abort`, nothing of the shard is stored.
 */
export interface ShardUpload extends BodySink {
  readonly receivedBytes: number;
  /**
   * Writes out and frees all buffers, so do not reuse one from `writeBuffer()`. Works only if
   * `beginPut` got the mode `flushable`. Never rejects: the next `fill` or `finish` fails instead.
   */
  flush(): Promise<void>;
  /**
   * Resolves when the shard is durable.
   *
   * @throws StoreError SHARD_SIZE_MISMATCH · CHECKSUM_MISMATCH · SHARD_EXISTS (other bytes are
   *   stored under this id) · DISK_FULL · DISK_FENCED.
   */
  finish(): Promise<void>;
  /**
   * Ends the upload early, and durably stores the bytes so far with the attributes `shorter`.
   *
   * @param tableChecksum the sender's CRC over the page CRCs of those bytes, to verify them
   */
  cut(shorter: ShardAttributes, tableChecksum: number): Promise<void>;
  /** Cancels the upload. Never throws. May be called at any time. */
  abort(): Promise<void>;
}

/** Reads one shard, verifying its checksums. The caller must call `close`. */
export interface ShardReader {
  readonly attributes: ShardAttributes;
  /** Total number of bytes that `next` returns. */
  readonly lengthBytes: number;
  /** One checksum per page that is read. Empty if the caller asked to skip checksums. */
  readonly table: Buffer;
  /**
   * Returns the next verified bytes, valid until the next call or `close`. Null at the end.
   *
   * @throws StoreError SHARD_CORRUPT.
   */
  next(): Promise<Uint8Array | null>;
  /** Ends reading. The last bytes outlive `close`, until the returned function is called. */
  lend(): () => void;
  close(): void;
}

export type ShardVerdict = 'intact' | 'absent' | 'corrupt';

export interface ShardStoreStatistics {
  readonly state: Exclude<DiskState, 'down' | 'lost'>;
  readonly capacityBytes: number;
  readonly usedBytes: number;
  readonly shardCount: number;
  readonly corruptShards: number;
}
