import { hasCode, isOutOfSpace, isSystemError, StoreError } from '@azimuth/common';
import type { Clock, OpenFile, Random } from '@azimuth/common';

import type { AlignedBuffers } from '../disk/aligned-buffers';
import type { Disk } from '../disk/disk';
import type { DiskHealth } from '../disk/disk-health';
import type { GroupSync } from '../disk/group-sync';
import {
  encodeFooter,
  encodeRecordEnd,
  encodeRecordHeader,
  encodeSegmentHeader,
  entryBytes,
  FOOTER_ENTRY_BYTES,
  SEGMENT_HEADER_BYTES,
} from './segment-format';
import type { RecordEntry, RecordHead, RecordTrailer, SegmentBinding } from './segment-format';
import type { RunDirectories } from './run-directories';
import { newSegment, segmentPath } from './segment-table';
import type { Segment, SegmentName, SegmentTable } from './segment-table';

export interface SegmentContext {
  readonly disk: Disk;
  readonly diskId: string;
  readonly table: SegmentTable;
  readonly health: DiskHealth;
  readonly clock: Clock;
  readonly random: Random;
  /** Buffers of `WRITE_BYTES` each, for writing large shards that get their own segment file. */
  readonly writeBuffers: AlignedBuffers;
  /** Makes new names in the segment directory durable. */
  readonly directorySync: GroupSync;
  readonly runs: RunDirectories;
  /**
   * Called when a write fails for lack of space, even if the last measurement showed free space.
   */
  onNoSpace(): void;
  /** Called after every successful fsync with its duration in seconds. */
  onSync(seconds: number): void;
}

export interface Appended {
  readonly segment: SegmentName;
  readonly entry: RecordEntry;
}

interface QueuedAppend {
  readonly head: RecordHead;
  readonly body: readonly Uint8Array[];
  readonly trailerOf: () => RecordTrailer;
  resolve(appended: Appended): void;
  reject(error: Error): void;
}

interface OpenSegment {
  readonly segment: Segment;
  readonly binding: SegmentBinding;
  readonly file: OpenFile;
  readonly entries: RecordEntry[];
}

const BATCH_BYTES_MAX = 8 * 1024 * 1024;
/**
 * Most records in a segment file that packs many small shards. Compacting it writes a footer entry
 * and an index entry per record, which must fit into the `lowSpaceBytes` kept free on a full disk.
 */
export const SEGMENT_RECORDS_MAX = 65_536;

/**
 * The shared segment for small records: shards up to `OWN_SEGMENT_ABOVE_BYTES`, tombstones and
 * copies from compaction.
 *
 * L1 Each batch is one write and one fdatasync. Records that arrive meanwhile form the next batch.
 * L2 A record is acknowledged only after the fdatasync of its batch succeeded.
 * L3 The end of the segment moves only after a batch is durable. So the next batch overwrites a
 *    failed one.
 * L4 A failed fdatasync fences the disk and is never retried.
 */
export class SegmentLog {
  /** The number of records appended since the store opened. */
  recordCount = 0;
  readonly #context: SegmentContext;
  readonly #segmentBytesMax: number;
  readonly #queue: QueuedAppend[] = [];
  #open: OpenSegment | null = null;
  #loop: Promise<void> | null = null;

  constructor(context: SegmentContext, segmentBytesMax: number) {
    this.#context = context;
    this.#segmentBytesMax = segmentBytesMax;
  }

  /**
   * Appends one record. Resolves when it is durable.
   *
   * @param body the shard bytes and their page checksums
   * @param trailerOf called in file order, so that the sequence numbers it assigns are in order too
   * @throws StoreError DISK_FULL · DISK_FENCED.
   */
  append(
    head: RecordHead,
    body: readonly Uint8Array[],
    trailerOf: () => RecordTrailer,
  ): Promise<Appended> {
    return new Promise<Appended>((resolve, reject) => {
      this.#queue.push({ head, body, trailerOf, resolve, reject });
      this.#loop ??= this.#drain();
    });
  }

  /** The entries of the segment if it is the open one, otherwise null. */
  openEntries(segmentNumber: number): readonly RecordEntry[] | null {
    return this.#open?.segment.number === segmentNumber ? this.#open.entries : null;
  }

  /** Seals the open segment. The next record starts a new segment. */
  async close(): Promise<void> {
    await this.#loop;
    const open = this.#open;
    this.#open = null;
    if (open !== null) await this.#seal(open);
  }

  async #drain(): Promise<void> {
    // Wait one microtask, so that records that are appended at the same time join the first batch.
    await Promise.resolve();
    while (this.#queue.length > 0) {
      const batch = this.#takeBatch();
      try {
        const appended = await this.#writeBatch(batch);
        for (const [index, item] of batch.entries()) item.resolve(appended[index] as Appended);
      } catch (error) {
        for (const item of batch) item.reject(error as Error);
      }
    }
    this.#loop = null;
  }

  #takeBatch(): QueuedAppend[] {
    let bytes = 0;
    let count = 0;
    for (const { head } of this.#queue) {
      bytes += entryBytes(head);
      if (count > 0 && bytes > BATCH_BYTES_MAX) break;
      count += 1;
    }
    return this.#queue.splice(0, count);
  }

  async #writeBatch(batch: readonly QueuedAppend[]): Promise<Appended[]> {
    this.#context.health.requireWritable();
    const open = await this.#writableSegment();
    const { segment, binding } = open;
    const startBytes = segment.sizeBytes;
    const buffers: Uint8Array[] = [];
    const entries: RecordEntry[] = [];
    let endBytes = startBytes;
    for (const { head, body, trailerOf } of batch) {
      const { sequence, tableChecksum } = trailerOf();
      const entry = { ...head, offsetBytes: endBytes, sequence, tableChecksum };
      const header = encodeRecordHeader(head, binding, endBytes);
      buffers.push(header, ...body, encodeRecordEnd(header, entry, head.attributes.shardSizeBytes));
      entries.push(entry);
      endBytes += entryBytes(head);
    }
    await writeOrFence(this.#context, open.file, buffers, startBytes);
    await syncOrFence(this.#context, open.file);
    this.#context.table.resize(segment, endBytes);
    open.entries.push(...entries);
    this.recordCount += entries.length;
    for (const entry of entries) noteEntry(segment, entry);
    return entries.map((entry) => ({ segment, entry }));
  }

  async #writableSegment(): Promise<OpenSegment> {
    if (
      this.#open !== null &&
      this.#open.segment.sizeBytes < this.#segmentBytesMax &&
      this.#open.entries.length < SEGMENT_RECORDS_MAX
    ) {
      return this.#open;
    }
    const full = this.#open;
    this.#open = null;
    if (full !== null) await this.#seal(full);
    this.#open = await this.#create();
    return this.#open;
  }

  async #create(): Promise<OpenSegment> {
    const context = this.#context;
    const segment = newSegment(context.table.takeNumber(), 'shared');
    const binding = newBinding(context, segment.number);
    let file: OpenFile | undefined;
    try {
      file = await context.disk.open(segmentPath(segment), 'create');
      await writeOrFence(context, file, [encodeSegmentHeader({ ...binding, kind: 'shared' })], 0);
      await syncOrFence(context, file);
      await context.directorySync.run();
    } catch (error) {
      await discardSegment(context, segment, file);
      throw creationFailure(context, error);
    }
    segment.sizeBytes = SEGMENT_HEADER_BYTES;
    context.table.add(segment);
    return { segment, binding, file, entries: [] };
  }

  /**
   * Seals a segment by writing its footer. On a full disk the footer is skipped: the records are
   * durable, and recovery scans them one by one.
   */
  async #seal(open: OpenSegment): Promise<void> {
    const { segment, file } = open;
    const footer = encodeFooter(open.entries, open.binding, segment.sizeBytes);
    try {
      this.#context.health.requireWritable();
      // A batch that failed for lack of space may have left bytes after the end (L3).
      await file.truncate(segment.sizeBytes);
      await writeOrFence(this.#context, file, [footer], segment.sizeBytes);
      await syncOrFence(this.#context, file);
      this.#context.table.resize(segment, segment.sizeBytes + footer.byteLength);
      this.#context.table.settle(segment.number);
    } catch (error) {
      if (!hasCode(error, 'DISK_FULL', 'DISK_FENCED', 'OVERLOADED')) throw error;
    } finally {
      segment.isSealed = true;
      await file.close();
    }
  }
}

/** Deletes a segment that holds no acknowledged write. Never rejects: startup removes leftovers. */
export async function discardSegment(
  { table }: SegmentContext,
  segment: SegmentName,
  file: OpenFile | undefined,
): Promise<void> {
  await file?.close().catch(() => undefined);
  table.unsettle(segment.number);
  await table.remove(segment).then(
    () => table.settle(segment.number),
    () => undefined,
  );
}

/**
 * Returns the error for a segment that could not be created. An I/O error fences the disk, and so
 * does a file system that has remounted itself read-only after one.
 */
export function creationFailure({ diskId, health }: SegmentContext, error: unknown): unknown {
  if (isOutOfSpace(error)) return new StoreError('DISK_FULL', { diskId }, error);
  const isBroken = isSystemError(error, 'EIO') || isSystemError(error, 'EROFS');
  return isBroken ? health.fence('cannot create a segment', error) : error;
}

export function newBinding(context: SegmentContext, segment: number): SegmentBinding {
  const salt = context.random.bytes(8).toString('hex');
  return { diskId: context.diskId, segment, salt };
}

export function noteEntry(segment: Segment, entry: RecordEntry): void {
  segment.footerBytes += FOOTER_ENTRY_BYTES;
  if (entry.kind === 'shard') {
    segment.minSequence = Math.min(segment.minSequence, entry.sequence);
  } else {
    segment.tombstoneBytes += entryBytes(entry);
  }
}

/** Writes the buffers. ENOSPC and EDQUOT become DISK_FULL; an I/O error fences the disk. */
export async function writeOrFence(
  context: SegmentContext,
  file: OpenFile,
  buffers: readonly Uint8Array[],
  offsetBytes: number,
): Promise<void> {
  try {
    await file.write(buffers, offsetBytes);
  } catch (error) {
    if (isOutOfSpace(error)) {
      context.onNoSpace();
      throw new StoreError('DISK_FULL', { diskId: context.diskId }, error);
    }
    throw context.health.fenceUnlessExhausted('write failed', error);
  }
}

/** Calls fdatasync, without retry. After a failure, the disk accepts no more writes (L4). */
export async function syncOrFence(context: SegmentContext, file: OpenFile): Promise<void> {
  const startedMs = context.clock.monotonicMs();
  try {
    await file.datasync();
  } catch (error) {
    throw context.health.fence('fdatasync failed', error);
  }
  context.onSync((context.clock.monotonicMs() - startedMs) / 1000);
}
