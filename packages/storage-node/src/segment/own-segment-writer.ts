import type { ShardAttributes } from '@azimuth/cluster-client';
import { DIRECT_ALIGNMENT_BYTES, hasCode } from '@azimuth/common';
import type { OpenFile } from '@azimuth/common';
import { crc32c } from '@node-rs/crc32';

import type { GroupSync } from '../disk/group-sync';
import {
  encodeFooter,
  encodeRecordEnd,
  encodeRecordHeader,
  encodeSegmentHeader,
  recordBytes,
  SEGMENT_HEADER_BYTES,
} from './segment-format';
import type { RecordEntry, RecordHead, SegmentBinding } from './segment-format';
import {
  creationFailure,
  discardSegment,
  newBinding,
  syncOrFence,
  writeOrFence,
} from './segment-log';
import type { Appended, SegmentContext } from './segment-log';
import { segmentPath } from './segment-table';
import type { SegmentName } from './segment-table';

/** Size of one disk write. Half this is measurably slower, due to syscalls and thread switches. */
export const WRITE_BYTES = 1024 * 1024;
/** Unwritten bytes at which the sender must wait: one buffer fills while another is written. */
export const UNWRITTEN_BYTES_MAX = 2 * WRITE_BYTES;
/** A shard's last write uses the page cache up to this size, as direct I/O would cost more. */
const COPIED_REST_BYTES_MAX = 16 * 1024;

/**
 * Streams one large shard into a single-shard (`own`) segment, so deleting the shard only unlinks a
 * file. Nothing refers to the segment before `commit` returns. If a crash leaves an incomplete
 * record, recovery removes the file.
 */
export class OwnSegmentWriter {
  readonly #context: SegmentContext;
  readonly #segment: SegmentName;
  /** Syncs the segment's directory, which makes its file name durable. */
  readonly #directorySync: GroupSync;
  readonly #binding: SegmentBinding;
  #head: RecordHead;
  #header: Buffer;
  /** True after `shorten`: the record header on disk has the old size, and must be rewritten. */
  #isShortened = false;
  readonly #file: OpenFile;
  /** The write buffer being filled. It starts at a file offset aligned for direct I/O. */
  #buffer: Buffer | null = null;
  #fillBytes = 0;
  /** Bytes not yet written, kept here while `#buffer` is null. The next buffer starts with them. */
  #carry: Buffer | null;
  readonly #full: { readonly buffer: Buffer; readonly sizeBytes: number }[] = [];
  #writtenBytes = 0;
  #writing: Promise<void> | null = null;
  #failure: Error | null = null;

  private constructor(
    context: SegmentContext,
    segment: SegmentName,
    directorySync: GroupSync,
    head: RecordHead,
    file: OpenFile,
  ) {
    const binding = newBinding(context, segment.number);
    this.#context = context;
    this.#directorySync = directorySync;
    this.#segment = segment;
    this.#binding = binding;
    this.#head = head;
    this.#file = file;
    this.#header = encodeRecordHeader(head, binding, SEGMENT_HEADER_BYTES);
    this.#carry = Buffer.concat([encodeSegmentHeader({ ...binding, kind: 'own' }), this.#header]);
  }

  /** Creates the segment file for one shard. @throws StoreError DISK_FULL · DISK_FENCED. */
  static async create(context: SegmentContext, head: RecordHead): Promise<OwnSegmentWriter> {
    context.health.requireWritable();
    const segment = { kind: 'own', number: context.table.takeNumber() } as const;
    try {
      const directorySync = await context.runs.prepare(segment.number);
      const file = await context.disk.open(segmentPath(segment), 'create-uncached');
      return new OwnSegmentWriter(context, segment, directorySync, head, file);
    } catch (error) {
      await discardSegment(context, segment, undefined);
      throw creationFailure(context, error);
    }
  }

  get head(): RecordHead {
    return this.#head;
  }

  /** The free part of the write buffer. The caller puts the next shard bytes there. */
  writeBuffer(): Uint8Array {
    if (this.#buffer === null) {
      this.#buffer = this.#context.writeBuffers.take();
      this.#fillBytes = this.#carry?.copy(this.#buffer) ?? 0;
      this.#carry = null;
    }
    return this.#buffer.subarray(this.#fillBytes);
  }

  /**
   * Accepts the first `count` bytes of `writeBuffer()` as shard bytes. If it returns a promise, the
   * caller must await it before adding more.
   *
   * @throws StoreError DISK_FULL · DISK_FENCED, from an earlier write.
   */
  fill(count: number): Promise<void> | undefined {
    this.#throwIfFailed();
    this.#fillBytes += count;
    if (this.#fillBytes === WRITE_BYTES) this.#closeBuffer();
    return this.#isBehind() && this.#writing !== null ? this.#writing : undefined;
  }

  /** Writes and frees the buffers. Carries over the unaligned tail, which direct I/O rejects. */
  async flush(): Promise<void> {
    if (this.#buffer !== null) {
      const alignedBytes = this.#fillBytes - (this.#fillBytes % DIRECT_ALIGNMENT_BYTES);
      this.#carry = Buffer.from(this.#buffer.subarray(alignedBytes, this.#fillBytes));
      this.#fillBytes = alignedBytes;
      this.#closeBuffer();
    }
    await this.#writing;
  }

  /** Ends the shard here, short of its announced size. Only `commit` or `discard` may follow. */
  shorten(attributes: ShardAttributes): void {
    this.#head = { ...this.#head, attributes };
    this.#header = encodeRecordHeader(this.#head, this.#binding, SEGMENT_HEADER_BYTES);
    this.#isShortened = true;
  }

  /** Writes the rest and the page checksum `table`, then makes the file and its name durable. */
  async commit(table: Buffer, sequence: number): Promise<Appended> {
    const { shardSizeBytes } = this.#head.attributes;
    const tableChecksum = crc32c(table);
    const entry: RecordEntry = {
      ...this.#head,
      offsetBytes: SEGMENT_HEADER_BYTES,
      sequence,
      tableChecksum,
    };
    const recordsEndBytes = SEGMENT_HEADER_BYTES + recordBytes(shardSizeBytes);
    if (this.#isBehind()) await this.#writing;
    this.#gather(table);
    this.#gather(encodeRecordEnd(this.#header, { sequence, tableChecksum }, shardSizeBytes));
    await this.#writeRest();
    if (this.#isShortened) {
      await writeOrFence(this.#context, this.#file, [this.#header], SEGMENT_HEADER_BYTES);
    }
    await syncOrFence(this.#context, this.#file);
    await this.#directorySync.run();
    // Write the segment's footer after the sync, so that it never describes a shard that is not
    // durable. If a power cut loses the footer, the next startup scans the segment instead.
    try {
      await this.#writePiece(encodeFooter([entry], this.#binding, recordsEndBytes));
    } catch (error) {
      if (!hasCode(error, 'DISK_FULL')) throw error;
    }
    await this.#file.close();
    this.#context.table.settle(this.#segment.number);
    return { segment: this.#segment, entry };
  }

  /** Removes the file. Never throws: the next startup removes a leftover file. */
  async discard(): Promise<void> {
    await this.#writing;
    this.#giveBuffers();
    await discardSegment(this.#context, this.#segment, this.#file);
  }

  #isBehind(): boolean {
    return this.#full.length * WRITE_BYTES >= UNWRITTEN_BYTES_MAX;
  }

  #gather(bytes: Uint8Array): void {
    let from = 0;
    while (from < bytes.byteLength) {
      const writeBuffer = this.writeBuffer();
      const to = Math.min(bytes.byteLength, from + writeBuffer.byteLength);
      writeBuffer.set(bytes.subarray(from, to));
      this.#fillBytes += to - from;
      from = to;
      if (this.#fillBytes === WRITE_BYTES) this.#closeBuffer();
    }
  }

  #closeBuffer(): void {
    if (this.#buffer !== null)
      this.#full.push({ buffer: this.#buffer, sizeBytes: this.#fillBytes });
    this.#buffer = null;
    this.#fillBytes = 0;
    this.#writing ??= this.#writeFull();
  }

  /** Writes the full buffers. Stores an error in `#failure`, since nobody may be awaiting it. */
  async #writeFull(): Promise<void> {
    while (this.#failure === null) {
      const [first] = this.#full;
      if (first === undefined) break;
      const { buffer, sizeBytes } = first;
      try {
        await this.#writePiece(buffer.subarray(0, sizeBytes));
      } catch (error) {
        this.#failure = error as Error;
      }
      this.#full.shift();
      this.#context.writeBuffers.give(buffer);
    }
    this.#writing = null;
  }

  /** Writes the last buffer: aligned blocks by direct I/O, then the tail via the page cache. */
  async #writeRest(): Promise<void> {
    await this.#writing;
    this.#throwIfFailed();
    const rest = this.#buffer?.subarray(0, this.#fillBytes);
    if (rest !== undefined) {
      const isCopied = rest.byteLength <= COPIED_REST_BYTES_MAX;
      const tailBytes = isCopied ? rest.byteLength : rest.byteLength % DIRECT_ALIGNMENT_BYTES;
      const blocksBytes = rest.byteLength - tailBytes;
      await this.#writePiece(rest.subarray(0, blocksBytes));
      await this.#writePiece(rest.subarray(blocksBytes));
    }
    this.#giveBuffers();
  }

  async #writePiece(bytes: Uint8Array): Promise<void> {
    if (bytes.byteLength === 0) return;
    await writeOrFence(this.#context, this.#file, [bytes], this.#writtenBytes);
    this.#writtenBytes += bytes.byteLength;
  }

  /** Returns all buffers to the pool. Call it only while no write runs. */
  #giveBuffers(): void {
    const { writeBuffers } = this.#context;
    for (const { buffer } of this.#full.splice(0)) writeBuffers.give(buffer);
    if (this.#buffer !== null) writeBuffers.give(this.#buffer);
    this.#buffer = null;
    this.#fillBytes = 0;
  }

  #throwIfFailed(): void {
    if (this.#failure !== null) throw this.#failure;
  }
}
