import type { LogIndex } from '../core/message';

import type { LogDisk, LogFile } from '../disk/log-disk';
import type { NodeState } from './state-storage';
import type { FoundRecord, WalSegment } from './wal-segment';
import {
  decodeRecord,
  decodeSegmentHeader,
  findRecordMagic,
  parseSegmentName,
  SEGMENT_HEADER_BYTES,
  segmentName,
} from './wal-segment';

/**
 * The result of reading all WAL segments. `torn`: the node stopped during the last write, which was
 * never acknowledged and is cut off. `damaged`: synced data is missing, so cutting it off silently
 * could lose a committed entry (docs/raft-pitfalls.md, section 9).
 */
export interface WalScan {
  readonly segments: WalSegment[];
  readonly condition: 'intact' | 'torn' | 'damaged';
  /** The end of the valid part of the last segment. Only for `torn` and `intact`. */
  readonly endOffset: number;
  /** The bytes of the last batch or segment header. Only these may not have been synced yet. */
  readonly lastWrite: Buffer;
  readonly lastBatch: number;
  readonly lastCrc: number;
  /** The highest log index found for each Raft group, including records beyond any corruption. */
  readonly maxIndex: ReadonlyMap<string, LogIndex>;
}

interface Fault {
  /** The number of the WAL write batch that contains the first unreadable byte. */
  readonly batch: number;
  /** True if later data proves that the batch was synced: corruption, rather than a torn write. */
  isProven: boolean;
}

/** Reads the WAL's current segments in order, and passes every readable record to `visit`. */
export async function scanWal(
  disk: LogDisk,
  state: NodeState,
  visit: (segment: WalSegment, record: FoundRecord) => void,
): Promise<WalScan> {
  const scanner = new Scanner(visit);
  const numbers = (await disk.list())
    .map(parseSegmentName)
    .filter((name) => name !== null)
    .filter((name) => name.epoch === state.epoch && name.number >= state.firstSegment)
    .map((name) => name.number)
    .sort((a, b) => a - b);
  if (numbers[0] !== state.firstSegment) scanner.foundFault();
  const files: LogFile[] = [];
  for (const number of numbers) {
    const name = segmentName(state.epoch, number);
    const file = await disk.open(name).catch(async (error: unknown) => {
      await Promise.allSettled(files.map((each) => each.close()));
      throw error;
    });
    files.push(file);
    scanner.scan({ number, name, file, endOffset: file.sizeBytes, liveEntries: 0 });
  }
  const scan = scanner.finish(state.ackedBatch);
  for (const file of files.slice(scan.segments.length)) await file.close();
  return scan;
}

class Scanner {
  readonly #visit: (segment: WalSegment, record: FoundRecord) => void;
  readonly #segments: WalSegment[] = [];
  readonly #maxIndex = new Map<string, LogIndex>();
  #fault: Fault | null = null;
  #lastCrc = 0;
  #lastBatch = 0;
  #isBatchComplete = true;
  /** True if the current segment's header is invalid or does not chain to the previous segment. */
  #isHeaderBad = false;
  /** Scanned records that wait for the end of their batch before they go to `#visit`. */
  #open: (readonly [WalSegment, FoundRecord])[] = [];
  /** The end of the last complete batch, and the CRC of its last record. */
  #complete = { segmentCount: 0, offset: 0, batch: 0, crc: 0 };
  #lastWrite: Buffer = Buffer.alloc(0);

  constructor(visit: (segment: WalSegment, record: FoundRecord) => void) {
    this.#visit = visit;
  }

  scan(segment: WalSegment): void {
    const previous = this.#segments.at(-1);
    // Earlier segments were synced before this one was created, so bad bytes found in them are
    // proven to be corruption, not a torn write.
    if (this.#fault !== null) this.#fault.isProven = true;
    this.#segments.push(segment);
    const bytes = segment.file.read(0, segment.file.sizeBytes);
    const chain = decodeSegmentHeader(bytes, segment.number);
    const isChained =
      chain !== null &&
      (previous === undefined ||
        (segment.number === previous.number + 1 && chain === this.#lastCrc));
    this.#isHeaderBad = !isChained;
    if (!isChained) this.foundFault();
    else if (previous === undefined) this.#lastCrc = chain;
    if (this.#fault === null) {
      this.#complete = { ...this.#complete, segmentCount: this.#segments.length };
      this.#complete.offset = SEGMENT_HEADER_BYTES;
      this.#complete.crc = this.#lastCrc;
      this.#lastWrite = bytes.subarray(0, SEGMENT_HEADER_BYTES);
    }
    this.#scanRecords(segment, bytes);
  }

  finish(ackedBatch: number): WalScan {
    const { segmentCount, offset, batch, crc } = this.#complete;
    // `segmentCount` is 0 if the first segment's header is bad. That cannot be a torn write, since
    // the header is synced before any append.
    const isDamaged = this.#fault?.isProven === true || ackedBatch > batch || segmentCount === 0;
    const isTorn = this.#fault !== null || !this.#isBatchComplete;
    if (isDamaged) this.#visitOpen();
    return {
      segments: isDamaged ? this.#segments : this.#segments.slice(0, segmentCount),
      condition: isDamaged ? 'damaged' : isTorn ? 'torn' : 'intact',
      endOffset: offset,
      lastWrite: this.#lastWrite,
      lastBatch: isDamaged ? this.#lastBatch : batch,
      lastCrc: crc,
      maxIndex: this.#maxIndex,
    };
  }

  #scanRecords(segment: WalSegment, bytes: Buffer): void {
    let offset = SEGMENT_HEADER_BYTES;
    while (offset < bytes.length) {
      const record = decodeRecord(bytes, offset);
      if (record === null || !this.#continuesChain(record)) {
        if (this.#fault === null) this.foundFault();
      }
      if (record === null) {
        offset = findRecordMagic(bytes, offset + 1);
        if (offset === -1) return;
        continue;
      }
      this.#found(segment, record, bytes);
      offset += record.sizeBytes;
    }
  }

  #visitOpen(): void {
    for (const [segment, record] of this.#open) this.#visit(segment, record);
    this.#open = [];
  }

  #continuesChain(record: FoundRecord): boolean {
    return this.#fault !== null || record.previousCrc === this.#lastCrc;
  }

  #found(segment: WalSegment, record: FoundRecord, bytes: Buffer): void {
    // A segment header or batch is synced before the next batch is written. So a later batch proves
    // that the bad bytes are corruption, not a torn write.
    if (this.#fault !== null && (this.#isHeaderBad || record.batch > this.#fault.batch)) {
      this.#fault.isProven = true;
    }
    this.#lastCrc = record.crc;
    this.#lastBatch = Math.max(this.#lastBatch, record.batch);
    this.#isBatchComplete = record.isLastOfBatch;
    this.#maxIndex.set(record.group, Math.max(this.#maxIndex.get(record.group) ?? 0, record.index));
    this.#open.push([segment, record]);
    if (!record.isLastOfBatch) return;
    // Deliver the batch, unless it follows bad bytes that are not yet proven to be corruption. They
    // may be a torn write, in which case the log is truncated there.
    if (this.#fault?.isProven !== false) this.#visitOpen();
    if (this.#fault === null) {
      this.#lastWrite = bytes.subarray(this.#complete.offset, record.offset + record.sizeBytes);
      this.#complete = {
        segmentCount: this.#segments.length,
        offset: record.offset + record.sizeBytes,
        batch: record.batch,
        crc: record.crc,
      };
    }
  }

  /** Notes missing or unreadable WAL data in the current batch. Only the first call counts. */
  foundFault(): void {
    const batch = this.#isBatchComplete ? this.#lastBatch + 1 : this.#lastBatch;
    this.#fault ??= { batch, isProven: false };
  }
}
