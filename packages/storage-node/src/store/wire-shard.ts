import { checksumTableBytes, PageChecksums } from '@azimuth/cluster-client';
import type { ShardAttributes } from '@azimuth/cluster-client';
import { assert, firstBytes, StoreError } from '@azimuth/common';

import type { BodySink, ShardUpload } from './shard-store';

const NO_BUFFER = new Uint8Array();

/** Receives an uploaded shard. `writeBuffer()` may return more space than the shard has left. */
export interface UploadTarget extends BodySink {
  /** Stores the shard, already verified against `table`. If truncated, `shorter` describes it. */
  commit(table: Buffer, shorter?: ShardAttributes): Promise<void>;
  flush?(): Promise<void>;
  discard(): Promise<void>;
}

/**
 * Splits the wire form of a shard into bytes and checksum table. Verifies the bytes against the
 * table before the shard is stored.
 */
export class WireShardUpload implements ShardUpload {
  readonly #shardSizeBytes: number;
  readonly #target: UploadTarget;
  readonly #onEnded: () => void;
  readonly #checksums: PageChecksums;
  readonly #table: Buffer;
  #receivedBytes = 0;
  #writeBuffer: Uint8Array = NO_BUFFER;
  #state: 'receiving' | 'ended' = 'receiving';

  /** @param onEnded called after the shard is stored or, on failure, before it is discarded */
  constructor(shardSizeBytes: number, target: UploadTarget, onEnded: () => void) {
    this.#shardSizeBytes = shardSizeBytes;
    this.#target = target;
    this.#onEnded = onEnded;
    this.#checksums = new PageChecksums(shardSizeBytes);
    this.#table = Buffer.alloc(checksumTableBytes(shardSizeBytes));
  }

  get receivedBytes(): number {
    return this.#receivedBytes;
  }

  writeBuffer(): Uint8Array {
    if (this.#state === 'ended') throw new StoreError('CANCELLED');
    const missingBytes = this.#shardSizeBytes - this.#receivedBytes;
    this.#writeBuffer =
      missingBytes > 0
        ? firstBytes(this.#target.writeBuffer(), missingBytes)
        : this.#table.subarray(-missingBytes);
    return this.#writeBuffer;
  }

  fill(count: number): Promise<void> | undefined {
    if (this.#state === 'ended') throw new StoreError('CANCELLED');
    assert(count <= this.#writeBuffer.byteLength, 'more bytes than the buffer holds');
    const isTable = this.#receivedBytes >= this.#shardSizeBytes;
    this.#receivedBytes += count;
    if (isTable) return undefined;
    // Compute the checksums now, while the bytes are still in the CPU cache.
    this.#checksums.update(firstBytes(this.#writeBuffer, count));
    return this.#target.fill(count);
  }

  async flush(): Promise<void> {
    if (this.#state === 'receiving') await this.#target.flush?.();
  }

  finish(): Promise<void> {
    return this.#end(this.#shardSizeBytes + this.#table.byteLength, () => {
      if (!this.#checksums.table().equals(this.#table)) throw new StoreError('CHECKSUM_MISMATCH');
      return this.#target.commit(this.#table);
    });
  }

  cut(shorter: ShardAttributes, tableChecksum: number): Promise<void> {
    return this.#end(shorter.shardSizeBytes, () => {
      if (this.#checksums.tableChecksum() !== tableChecksum)
        throw new StoreError('CHECKSUM_MISMATCH');
      return this.#target.commit(this.#checksums.table(), shorter);
    });
  }

  async #end(expectedBytes: number, commit: () => Promise<void>): Promise<void> {
    if (this.#state === 'ended') throw new StoreError('CANCELLED');
    this.#state = 'ended';
    try {
      const receivedBytes = this.#receivedBytes;
      if (receivedBytes !== expectedBytes) {
        throw new StoreError('SHARD_SIZE_MISMATCH', { expectedBytes, receivedBytes });
      }
      await commit();
      this.#onEnded();
    } catch (error) {
      this.#onEnded();
      await this.#target.discard();
      throw error;
    }
  }

  async abort(): Promise<void> {
    if (this.#state === 'ended') return;
    this.#state = 'ended';
    this.#onEnded();
    await this.#target.discard();
  }
}
