import { PAGE_BYTES, PAGE_CHECKSUM_BYTES, pageChecksum } from '@azimuth/cluster-client';
import type { ShardAttributes, ShardRange } from '@azimuth/cluster-client';
import { isSystemError, required, StoreError } from '@azimuth/common';
import type { OpenFile } from '@azimuth/common';

import type { ShardLocation } from '../index/index-record';
import { findBadPage, pageCount } from '../segment/page-checksums';
import { decodeRecordHeader, RECORD_HEADER_BYTES } from '../segment/segment-format';
import type { RecordHead } from '../segment/segment-format';
import type { BufferPool } from './buffer-pool';
import type { ShardReader } from './shard-store';

/** Maximum size of one disk read. A 1 MiB object fits with its encryption tags. */
export const READ_PIECE_BYTES = 1024 * 1024 + PAGE_BYTES;
const NO_TABLE = Buffer.alloc(0);

export interface ReaderSource {
  readonly file: OpenFile;
  readonly diskId: string;
  readonly location: ShardLocation;
  readonly pool: BufferPool;
  release(): void;
  onCorrupt(problem: string): void;
}

/**
 * Reads a range of a shard in pieces, into a pooled buffer. Verifies every page against the stored
 * checksum table, unless the caller sets `ShardRange.isUnchecked`.
 */
export class SegmentShardReader implements ShardReader {
  readonly lengthBytes: number;
  readonly table: Buffer;
  readonly #source: ReaderSource;
  readonly #offsetBytes: number;
  /** End of the last page in the range. The whole page must be read to verify it. */
  readonly #pagesEndBytes: number;
  #buffer: Buffer | null;
  /** A small shard's data, prefetched in the same disk read as its header and checksums. */
  #readAhead: Buffer | null = null;
  #positionBytes: number;
  #isClosed = false;

  private constructor(
    source: ReaderSource,
    range: ShardRange,
    pages: { readonly endBytes: number; readonly table: Buffer },
  ) {
    this.#source = source;
    this.#offsetBytes = range.offsetBytes;
    this.#positionBytes = range.offsetBytes;
    this.lengthBytes = range.lengthBytes;
    this.#pagesEndBytes = pages.endBytes;
    this.table = pages.table;
    const recordBytes =
      RECORD_HEADER_BYTES + pages.endBytes - range.offsetBytes + pages.table.byteLength;
    this.#buffer = source.pool.take(Math.min(recordBytes, READ_PIECE_BYTES));
  }

  /** Opens a reader that owns `source`. Its file is released by `close`, or if this rejects. */
  static async open(source: ReaderSource, range: ShardRange): Promise<SegmentShardReader> {
    const { location } = source;
    const { shardSizeBytes } = location.attributes;
    const end = Math.min(range.offsetBytes + range.lengthBytes, shardSizeBytes);
    const exact = { offsetBytes: range.offsetBytes, lengthBytes: end - range.offsetBytes };
    if (range.isUnchecked === true)
      return new SegmentShardReader(source, exact, { endBytes: end, table: NO_TABLE });
    const firstPage = range.offsetBytes / PAGE_BYTES;
    const endPage = pageCount(end);
    const table = Buffer.alloc((endPage - firstPage) * PAGE_CHECKSUM_BYTES);
    const endBytes = Math.min(endPage * PAGE_BYTES, shardSizeBytes);
    const reader = new SegmentShardReader(source, exact, { endBytes, table });
    try {
      const header = await reader.#readHeaderAndTable();
      if (!isHeaderOf(header, location, source.diskId)) throw corrupt(source, 'record header');
    } catch (error) {
      reader.close();
      throw error;
    }
    return reader;
  }

  /** Loads the page checksums and returns the record header. Also prefetches a small shard. */
  async #readHeaderAndTable(): Promise<Buffer> {
    const source = this.#source;
    const { offsetBytes, attributes } = source.location;
    const tableFrom = RECORD_HEADER_BYTES + attributes.shardSizeBytes;
    const tableEnd = tableFrom + this.table.byteLength;
    const isWhole = this.#pagesEndBytes - this.#offsetBytes === attributes.shardSizeBytes;
    if (isWhole && tableEnd <= READ_PIECE_BYTES) {
      const record = required(this.#buffer, 'buffer').subarray(0, tableEnd);
      await readOrCorrupt(source, record, offsetBytes);
      record.copy(this.table, 0, tableFrom);
      this.#readAhead = record.subarray(RECORD_HEADER_BYTES, tableFrom);
      return record.subarray(0, RECORD_HEADER_BYTES);
    }
    const header = Buffer.alloc(RECORD_HEADER_BYTES);
    const skippedBytes = (this.#offsetBytes / PAGE_BYTES) * PAGE_CHECKSUM_BYTES;
    await Promise.all([
      readOrCorrupt(source, header, offsetBytes),
      readOrCorrupt(source, this.table, offsetBytes + tableFrom + skippedBytes),
    ]);
    return header;
  }

  get attributes(): ShardAttributes {
    return this.#source.location.attributes;
  }

  async next(): Promise<Uint8Array | null> {
    if (this.#positionBytes >= this.#pagesEndBytes || this.#buffer === null) return null;
    const from = this.#positionBytes;
    const lengthBytes = Math.min(READ_PIECE_BYTES, this.#pagesEndBytes - from);
    const piece = this.#readAhead ?? this.#buffer.subarray(0, lengthBytes);
    const fileOffset = this.#source.location.offsetBytes + RECORD_HEADER_BYTES + from;
    if (this.#readAhead === null) await readOrCorrupt(this.#source, piece, fileOffset);
    const tableFrom = ((from - this.#offsetBytes) / PAGE_BYTES) * PAGE_CHECKSUM_BYTES;
    if (this.table !== NO_TABLE && findBadPage(piece, this.table.subarray(tableFrom)) >= 0) {
      throw corrupt(this.#source, 'shard bytes');
    }
    this.#positionBytes = from + lengthBytes;
    return this.#cutToRange(piece, from);
  }

  lend(): () => void {
    const buffer = required(this.#buffer, 'buffer');
    const { pool } = this.#source;
    this.#buffer = null;
    return () => pool.give(buffer);
  }

  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    if (this.#buffer !== null) this.#source.pool.give(this.#buffer);
    this.#buffer = null;
    this.#source.release();
  }

  /** If the range ends inside a page, truncates that page and recomputes its checksum. */
  #cutToRange(piece: Buffer, from: number): Buffer {
    const endBytes = this.#offsetBytes + this.lengthBytes;
    if (from + piece.byteLength <= endBytes) return piece;
    const cut = piece.subarray(0, endBytes - from);
    const lastPageFrom = Math.floor((cut.byteLength - 1) / PAGE_BYTES) * PAGE_BYTES;
    const checksum = pageChecksum(cut.subarray(lastPageFrom));
    this.table.writeUInt32BE(checksum, this.table.byteLength - PAGE_CHECKSUM_BYTES);
    return cut;
  }
}

/** True if the record header matches this shard and location. Detects misdirected writes. */
function isHeaderOf(header: Buffer, location: ShardLocation, diskId: string): boolean {
  const salt = header.toString('hex', 72, 80);
  const binding = { diskId, segment: location.segment, salt };
  const head = decodeRecordHeader(header, binding, location.offsetBytes);
  return head !== null && isSameHead(head, location);
}

export function isSameHead(a: RecordHead, b: RecordHead): boolean {
  return (
    a.kind === b.kind &&
    a.id.blobId === b.id.blobId &&
    a.id.shardIndex === b.id.shardIndex &&
    isSameAttributes(a.attributes, b.attributes)
  );
}

export function isSameAttributes(a: ShardAttributes, b: ShardAttributes): boolean {
  return (
    a.pgId === b.pgId &&
    a.profile.k === b.profile.k &&
    a.profile.m === b.profile.m &&
    a.blobSizeBytes === b.blobSizeBytes &&
    a.blockBytes === b.blockBytes &&
    a.shardSizeBytes === b.shardSizeBytes
  );
}

/** Fills `target`. An unreadable sector or a short read marks the shard as corrupt. */
async function readOrCorrupt(
  source: ReaderSource,
  target: Uint8Array,
  offsetBytes: number,
): Promise<void> {
  let filled: number;
  try {
    filled = await source.file.read(target, offsetBytes);
  } catch (error) {
    if (!isSystemError(error, 'EIO')) throw error;
    throw corrupt(source, 'read error');
  }
  if (filled < target.byteLength) throw corrupt(source, 'record is cut off');
}

function corrupt(source: ReaderSource, problem: string): StoreError {
  source.onCorrupt(problem);
  return new StoreError('SHARD_CORRUPT', { ...source.location.id, problem });
}
