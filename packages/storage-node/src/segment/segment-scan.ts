import { checksumTableBytes, PageChecksums } from '@azimuth/cluster-client';
import type { OpenFile } from '@azimuth/common';
import { crc32c } from '@node-rs/crc32';

import { readAt } from '../disk/disk';
import {
  decodeFooterEntries,
  decodeFooterTail,
  decodeRecordHeader,
  decodeRecordTrailer,
  decodeSegmentHeader,
  entryBytes,
  FOOTER_ENTRY_BYTES,
  FOOTER_TAIL_BYTES,
  RECORD_ALIGNMENT_BYTES,
  RECORD_HEADER_BYTES,
  RECORD_TRAILER_BYTES,
  recordBytes,
  saltOfRecordHeader,
  SEGMENT_HEADER_BYTES,
} from './segment-format';
import type { RecordEntry, RecordHead, SegmentBinding, SegmentHeader } from './segment-format';

export interface SegmentCorruption {
  readonly segment: number;
  readonly offsetBytes: number;
  /** Header of the corrupt record. Null when the header itself is unreadable. */
  readonly head: RecordHead | null;
  readonly problem: string;
}

export interface SegmentContent {
  /** The segment's identity. Null if neither its header nor a record is readable. */
  readonly binding: SegmentBinding | null;
  readonly entries: readonly RecordEntry[];
  readonly corruptions: readonly SegmentCorruption[];
  /** Invalid records after the last valid one, usually from a torn, unacknowledged write. */
  readonly torn: readonly SegmentCorruption[];
  /** End of the last valid record. */
  readonly endBytes: number;
  /** True when the entries come from an intact footer. */
  readonly isSealed: boolean;
}

type SegmentOfDisk = Pick<SegmentBinding, 'diskId' | 'segment'>;

type Readable = Pick<OpenFile, 'read'>;

const READ_BYTES = 1024 * 1024;

/**
 * Reads the entries of a segment: from its footer if that is intact, otherwise record by record.
 */
export async function readSegment(file: OpenFile, name: SegmentOfDisk): Promise<SegmentContent> {
  const sizeBytes = await file.size();
  const header = decodeSegmentHeader(await readAt(file, 0, SEGMENT_HEADER_BYTES), name);
  if (header !== null) {
    const footer = await readFooter(file, header, sizeBytes);
    if (footer !== null) return footer;
  }
  return scanRecords(readingAhead(file), name, header, sizeBytes);
}

/** Adds a read-ahead buffer. A segment may have hundreds of thousands of small records. */
function readingAhead(file: Readable): Readable {
  let [window, windowAt]: [Buffer, number] = [Buffer.alloc(0), 0];
  return {
    async read(target, offsetBytes) {
      if (target.byteLength > READ_BYTES / 8) return file.read(target, offsetBytes);
      if (offsetBytes < windowAt || offsetBytes + target.byteLength > windowAt + window.length) {
        [window, windowAt] = [await readAt(file, offsetBytes, READ_BYTES), offsetBytes];
      }
      return window.copy(target, 0, offsetBytes - windowAt);
    },
  };
}

/** Reads a segment's record list from its footer. Returns null without an intact footer. */
async function readFooter(
  file: Readable,
  binding: SegmentBinding,
  sizeBytes: number,
): Promise<SegmentContent | null> {
  if (sizeBytes < SEGMENT_HEADER_BYTES + FOOTER_TAIL_BYTES) return null;
  const tailAt = sizeBytes - FOOTER_TAIL_BYTES;
  const tail = decodeFooterTail(await readAt(file, tailAt, FOOTER_TAIL_BYTES), binding);
  if (tail === null) return null;
  const entriesBytes = tail.entryCount * FOOTER_ENTRY_BYTES;
  if (tail.offsetBytes + entriesBytes !== tailAt) return null;
  const entries = decodeFooterEntries(await readAt(file, tail.offsetBytes, entriesBytes), tail);
  if (entries === null) return null;
  return {
    binding,
    entries,
    corruptions: [],
    torn: [],
    endBytes: tail.offsetBytes,
    isSealed: true,
  };
}

/**
 * Scans the records and verifies every byte. An invalid record that is followed by a valid
 * one is corruption: it is reported and skipped. Invalid bytes at the end come from an interrupted
 * write that was never acknowledged.
 */
async function scanRecords(
  file: Readable,
  name: SegmentOfDisk,
  header: SegmentHeader | null,
  sizeBytes: number,
): Promise<SegmentContent> {
  const binding = header ?? (await bindingOfFirstRecord(file, name, sizeBytes));
  const { segment } = name;
  const entries: RecordEntry[] = [];
  const corruptions: SegmentCorruption[] = [];
  let undecided: SegmentCorruption[] = [];
  let endBytes = SEGMENT_HEADER_BYTES;
  if (binding === null)
    return { binding, entries, corruptions, torn: [], endBytes, isSealed: false };
  if (header === null) {
    undecided.push({ segment, offsetBytes: 0, head: null, problem: 'segment header' });
  }

  let offset = SEGMENT_HEADER_BYTES;
  while (offset + RECORD_HEADER_BYTES <= sizeBytes) {
    const headerBytes = await readAt(file, offset, RECORD_HEADER_BYTES);
    const head = decodeRecordHeader(headerBytes, binding, offset);
    if (head === null) {
      const next = await findRecord(file, binding, offset + RECORD_ALIGNMENT_BYTES, sizeBytes);
      if (next === null) break;
      undecided.push({ segment, offsetBytes: offset, head: null, problem: 'record header' });
      offset = next;
      continue;
    }
    const totalBytes = recordBytes(head.attributes.shardSizeBytes);
    const verdict = await verifyRecord(file, head, headerBytes, offset);
    if ('entry' in verdict) {
      entries.push(verdict.entry);
      corruptions.push(...undecided);
      undecided = [];
      endBytes = offset + totalBytes;
    } else {
      undecided.push({ segment, offsetBytes: offset, head, problem: verdict.problem });
    }
    offset += totalBytes;
  }
  return { binding, entries, corruptions, torn: undecided, endBytes, isSealed: false };
}

/** Recovers the segment's salt from its first intact record, if the segment header is corrupt. */
async function bindingOfFirstRecord(
  file: Readable,
  name: SegmentOfDisk,
  sizeBytes: number,
): Promise<SegmentBinding | null> {
  for await (const { bytes, offsetBytes } of candidates(file, SEGMENT_HEADER_BYTES, sizeBytes)) {
    const salt = saltOfRecordHeader(bytes);
    if (salt === null) continue;
    const binding = { ...name, salt };
    if (decodeRecordHeader(bytes, binding, offsetBytes) !== null) return binding;
  }
  return null;
}

async function findRecord(
  file: Readable,
  binding: SegmentBinding,
  fromBytes: number,
  sizeBytes: number,
): Promise<number | null> {
  for await (const { bytes, offsetBytes } of candidates(file, fromBytes, sizeBytes)) {
    if (decodeRecordHeader(bytes, binding, offsetBytes) !== null) return offsetBytes;
  }
  return null;
}

/** Yields every position where a record header may start, with the bytes there. */
async function* candidates(
  file: Readable,
  fromBytes: number,
  sizeBytes: number,
): AsyncGenerator<{ readonly bytes: Buffer; readonly offsetBytes: number }> {
  for (let at = fromBytes; at + RECORD_HEADER_BYTES <= sizeBytes; at += READ_BYTES) {
    const window = await readAt(file, at, READ_BYTES + RECORD_HEADER_BYTES);
    const end = Math.min(READ_BYTES, window.byteLength - RECORD_HEADER_BYTES + 1);
    for (let from = 0; from < end; from += RECORD_ALIGNMENT_BYTES) {
      yield { bytes: window.subarray(from, from + RECORD_HEADER_BYTES), offsetBytes: at + from };
    }
  }
}

export type RecordVerdict = { readonly entry: RecordEntry } | { readonly problem: string };

/** Reads a whole record and verifies all its checksums. */
export async function verifyRecord(
  file: Readable,
  head: RecordHead,
  headerBytes: Buffer,
  offsetBytes: number,
): Promise<RecordVerdict> {
  const { shardSizeBytes } = head.attributes;
  const tableBytes = checksumTableBytes(shardSizeBytes);
  const tableAt = offsetBytes + RECORD_HEADER_BYTES + shardSizeBytes;
  const end = await readAt(file, tableAt, tableBytes + RECORD_TRAILER_BYTES);
  if (end.byteLength < tableBytes + RECORD_TRAILER_BYTES) return { problem: 'record is cut off' };
  const table = end.subarray(0, tableBytes);
  const trailer = decodeRecordTrailer(end.subarray(tableBytes), headerBytes);
  if (trailer === null) return { problem: 'record trailer' };
  if (crc32c(table) !== trailer.tableChecksum) return { problem: 'page checksum table' };
  const checksums = new PageChecksums(shardSizeBytes);
  const piece = Buffer.allocUnsafe(Math.min(READ_BYTES, shardSizeBytes));
  for (let at = 0; at < shardSizeBytes; at += READ_BYTES) {
    const target = piece.subarray(0, Math.min(READ_BYTES, shardSizeBytes - at));
    await file.read(target, offsetBytes + RECORD_HEADER_BYTES + at);
    checksums.update(target);
  }
  if (!checksums.table().equals(table)) return { problem: 'shard bytes' };
  return { entry: { ...head, offsetBytes, ...trailer } };
}

export function endOfEntries(entries: readonly RecordEntry[]): number {
  return entries.reduce(
    (end, entry) => Math.max(end, entry.offsetBytes + entryBytes(entry)),
    SEGMENT_HEADER_BYTES,
  );
}
