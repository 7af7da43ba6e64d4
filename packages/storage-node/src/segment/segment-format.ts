import { checksumTableBytes } from '@azimuth/cluster-client';
import type { ShardAttributes } from '@azimuth/cluster-client';
import { assert, StoreError } from '@azimuth/common';
import { crc32c } from '@node-rs/crc32';

import type { ShardId } from './shard-id';

/**
 * The binary format of a segment; docs/on-disk-format.md has diagrams. All numbers are big-endian.
 *
 *   segment = segment header (64) · record* · [entry (72)* · footer tail (64)]   ← at seal
 *   record  = header (128) · shard bytes · page checksum table · trailer (32) · zeros to 64
 *
 * F1 A record contains its disk, segment, salt and offset. So misdirected writes, leftovers of an
 *    earlier file system and bytes that a client has crafted are never accepted as records.
 * F2 For each shard, the record with the greatest sequence is valid. A tombstone is a record too.
 * F3 CRC-32C checksums cover everything except the shard bytes. Each page of those has a CRC-32.
 */
export const SEGMENT_HEADER_BYTES = 64;
export const RECORD_HEADER_BYTES = 128;
export const RECORD_TRAILER_BYTES = 32;
export const RECORD_ALIGNMENT_BYTES = 64;
export const FOOTER_ENTRY_BYTES = 72;
export const FOOTER_TAIL_BYTES = 64;
export const SEGMENT_FORMAT_VERSION = 2;
/** Upper limit for the size of a shard: the largest blob (5 TiB) in one shard (k = 1). */
export const SHARD_SIZE_BYTES_MAX = 5 * 1024 ** 4;

const SEGMENT_MAGIC = 0x415a5347; // AZSG
const RECORD_MAGIC = 0x415a5352; // AZSR
const TRAILER_MAGIC = 0x415a5345; // AZSE
const FOOTER_MAGIC = 0x415a5346; // AZSF

/** A `shared` segment has many small records. An `own` (single-shard) segment has one shard. */
export type SegmentKind = 'shared' | 'own';
export type RecordKind = 'shard' | 'tombstone';

/** The segment that a record was written for, to detect misplaced or forged records (F1). */
export interface SegmentBinding {
  readonly diskId: string;
  readonly segment: number;
  /** 8 secret random bytes per segment (hex), so crafted object data cannot pass for a record. */
  readonly salt: string;
}

export interface SegmentHeader extends SegmentBinding {
  readonly kind: SegmentKind;
}

/** The part of a record that is known before its shard bytes arrive. */
export interface RecordHead {
  readonly kind: RecordKind;
  readonly id: ShardId;
  /** The shard's attributes. A tombstone has those of the deleted shard, with size 0. */
  readonly attributes: ShardAttributes;
}

/** The description of a record in footers and in the index. */
export interface RecordEntry extends RecordHead, RecordTrailer {
  readonly offsetBytes: number;
}

export interface RecordTrailer {
  readonly sequence: number;
  /** CRC-32C of the page checksum table: equal tables mean equal shard bytes. */
  readonly tableChecksum: number;
}

/** The offset of the trailer in a record. */
export function trailerOffset(shardSizeBytes: number): number {
  return RECORD_HEADER_BYTES + shardSizeBytes + checksumTableBytes(shardSizeBytes);
}

/** Size of a whole record, including padding. */
export function recordBytes(shardSizeBytes: number): number {
  const bytes = trailerOffset(shardSizeBytes) + RECORD_TRAILER_BYTES;
  return Math.ceil(bytes / RECORD_ALIGNMENT_BYTES) * RECORD_ALIGNMENT_BYTES;
}

export function entryBytes(entry: RecordHead): number {
  return recordBytes(entry.attributes.shardSizeBytes);
}

/** File size of a single-shard segment whose record takes `bytes`. */
export function ownSegmentBytes(bytes: number): number {
  return SEGMENT_HEADER_BYTES + bytes + FOOTER_ENTRY_BYTES + FOOTER_TAIL_BYTES;
}

export function encodeSegmentHeader(header: SegmentHeader): Buffer {
  const bytes = Buffer.alloc(SEGMENT_HEADER_BYTES);
  bytes.writeUInt32BE(SEGMENT_MAGIC, 0);
  bytes.writeUInt8(SEGMENT_FORMAT_VERSION, 4);
  bytes.writeUInt8(header.kind === 'shared' ? 1 : 2, 5);
  bytes.write(header.diskId, 8, 16, 'hex');
  writeUint64(bytes, header.segment, 24);
  bytes.write(header.salt, 32, 8, 'hex');
  return writeChecksum(bytes);
}

/**
 * Returns null when the bytes are not the header of this segment on this disk.
 *
 * @throws StoreError STATE_CORRUPT for an intact header of another format version. A program that
 *   is too old must stop instead of reporting all segments as corrupt.
 */
export function decodeSegmentHeader(
  bytes: Buffer,
  expected: { readonly diskId: string; readonly segment: number },
): SegmentHeader | null {
  if (!isIntact(bytes, SEGMENT_HEADER_BYTES, SEGMENT_MAGIC)) return null;
  const version = bytes.readUInt8(4);
  if (version !== SEGMENT_FORMAT_VERSION) {
    throw new StoreError('STATE_CORRUPT', { reason: 'unknown segment format', version });
  }
  const kind = bytes.readUInt8(5);
  const header: SegmentHeader = {
    kind: kind === 1 ? 'shared' : 'own',
    diskId: bytes.toString('hex', 8, 24),
    segment: readUint64(bytes, 24),
    salt: bytes.toString('hex', 32, 40),
  };
  const isExpected = header.diskId === expected.diskId && header.segment === expected.segment;
  return isExpected && (kind === 1 || kind === 2) ? header : null;
}

export function encodeRecordHeader(
  head: RecordHead,
  binding: SegmentBinding,
  offsetBytes: number,
): Buffer {
  const { attributes, id } = head;
  const bytes = Buffer.alloc(RECORD_HEADER_BYTES);
  bytes.writeUInt32BE(RECORD_MAGIC, 0);
  bytes.writeUInt8(SEGMENT_FORMAT_VERSION, 4);
  bytes.writeUInt8(head.kind === 'shard' ? 1 : 2, 5);
  bytes.writeUInt8(id.shardIndex, 6);
  bytes.writeUInt8(attributes.profile.k, 7);
  bytes.writeUInt8(attributes.profile.m, 8);
  bytes.writeUInt32BE(attributes.blockBytes, 12);
  bytes.write(binding.diskId, 16, 16, 'hex');
  bytes.write(id.blobId, 32, 16, 'hex');
  writeUint64(bytes, attributes.pgId, 48);
  writeUint64(bytes, attributes.blobSizeBytes, 56);
  writeUint64(bytes, attributes.shardSizeBytes, 64);
  bytes.write(binding.salt, 72, 8, 'hex');
  writeUint64(bytes, binding.segment, 80);
  writeUint64(bytes, offsetBytes, 88);
  return writeChecksum(bytes);
}

/** Decodes a record header. Null unless it was written for this disk, segment and offset. */
export function decodeRecordHeader(
  bytes: Buffer,
  binding: SegmentBinding,
  offsetBytes: number,
): RecordHead | null {
  if (!isIntact(bytes, RECORD_HEADER_BYTES, RECORD_MAGIC)) return null;
  const isBound =
    bytes.toString('hex', 16, 32) === binding.diskId &&
    bytes.toString('hex', 72, 80) === binding.salt &&
    readUint64(bytes, 80) === binding.segment &&
    readUint64(bytes, 88) === offsetBytes;
  const kind = bytes.readUInt8(5);
  if (!isBound || (kind !== 1 && kind !== 2)) return null;
  return {
    kind: kind === 1 ? 'shard' : 'tombstone',
    id: { blobId: bytes.toString('hex', 32, 48), shardIndex: bytes.readUInt8(6) },
    attributes: {
      pgId: readUint64(bytes, 48),
      profile: { k: bytes.readUInt8(7), m: bytes.readUInt8(8) },
      blobSizeBytes: readUint64(bytes, 56),
      blockBytes: bytes.readUInt32BE(12),
      shardSizeBytes: readUint64(bytes, 64),
    },
  };
}

/** The salt in a record header. It allows us to read a segment whose own header is corrupt. */
export function saltOfRecordHeader(bytes: Buffer): string | null {
  if (!isIntact(bytes, RECORD_HEADER_BYTES, RECORD_MAGIC)) return null;
  return bytes.toString('hex', 72, 80);
}

/** Encodes a record's trailer and padding. `header` is the record's encoded header. */
export function encodeRecordEnd(
  header: Buffer,
  trailer: RecordTrailer,
  shardSizeBytes: number,
): Buffer {
  const bytes = Buffer.alloc(recordBytes(shardSizeBytes) - trailerOffset(shardSizeBytes));
  bytes.writeUInt32BE(TRAILER_MAGIC, 0);
  bytes.writeUInt32BE(trailer.tableChecksum, 4);
  writeUint64(bytes, trailer.sequence, 8);
  // The header's checksum binds the trailer to this header. So the start of one record and the end
  // of another record, written earlier at the same offset, never look like one valid record.
  header.copy(bytes, 16, RECORD_HEADER_BYTES - 4, RECORD_HEADER_BYTES);
  writeChecksum(bytes.subarray(0, RECORD_TRAILER_BYTES));
  return bytes;
}

/** Returns null when the bytes are not the trailer of the record with this header. */
export function decodeRecordTrailer(bytes: Buffer, header: Buffer): RecordTrailer | null {
  if (!isIntact(bytes, RECORD_TRAILER_BYTES, TRAILER_MAGIC)) return null;
  if (bytes.readUInt32BE(16) !== header.readUInt32BE(RECORD_HEADER_BYTES - 4)) return null;
  return { tableChecksum: bytes.readUInt32BE(4), sequence: readUint64(bytes, 8) };
}

/** Encodes a sealed segment's footer. It lists the records, so recovery need not read them. */
export function encodeFooter(
  entries: readonly RecordEntry[],
  binding: SegmentBinding,
  offsetBytes: number,
): Buffer {
  const bytes = Buffer.alloc(entries.length * FOOTER_ENTRY_BYTES + FOOTER_TAIL_BYTES);
  for (const [index, entry] of entries.entries()) {
    encodeEntry(entry).copy(bytes, index * FOOTER_ENTRY_BYTES);
  }
  const tail = bytes.subarray(entries.length * FOOTER_ENTRY_BYTES);
  tail.writeUInt32BE(FOOTER_MAGIC, 0);
  tail.writeUInt8(SEGMENT_FORMAT_VERSION, 4);
  tail.writeUInt32BE(entries.length, 8);
  tail.writeUInt32BE(crc32c(bytes.subarray(0, entries.length * FOOTER_ENTRY_BYTES)), 12);
  tail.write(binding.diskId, 16, 16, 'hex');
  tail.write(binding.salt, 32, 8, 'hex');
  writeUint64(tail, binding.segment, 40);
  writeUint64(tail, offsetBytes, 48);
  writeChecksum(tail);
  return bytes;
}

export interface FooterTail {
  readonly entryCount: number;
  readonly entriesChecksum: number;
  /** Offset of the footer entries, which is the end of the records. */
  readonly offsetBytes: number;
}

export function decodeFooterTail(bytes: Buffer, binding: SegmentBinding): FooterTail | null {
  if (!isIntact(bytes, FOOTER_TAIL_BYTES, FOOTER_MAGIC)) return null;
  const isBound =
    bytes.toString('hex', 16, 32) === binding.diskId &&
    bytes.toString('hex', 32, 40) === binding.salt &&
    readUint64(bytes, 40) === binding.segment;
  if (!isBound) return null;
  return {
    entryCount: bytes.readUInt32BE(8),
    entriesChecksum: bytes.readUInt32BE(12),
    offsetBytes: readUint64(bytes, 48),
  };
}

export function decodeFooterEntries(bytes: Buffer, tail: FooterTail): RecordEntry[] | null {
  if (bytes.byteLength !== tail.entryCount * FOOTER_ENTRY_BYTES) return null;
  if (crc32c(bytes) !== tail.entriesChecksum) return null;
  return Array.from({ length: tail.entryCount }, (_, index) =>
    decodeEntry(bytes.subarray(index * FOOTER_ENTRY_BYTES, (index + 1) * FOOTER_ENTRY_BYTES)),
  );
}

function encodeEntry(entry: RecordEntry): Buffer {
  const { attributes } = entry;
  const bytes = Buffer.alloc(FOOTER_ENTRY_BYTES);
  bytes.write(entry.id.blobId, 0, 16, 'hex');
  writeUint64(bytes, attributes.pgId, 16);
  writeUint64(bytes, attributes.blobSizeBytes, 24);
  writeUint64(bytes, attributes.shardSizeBytes, 32);
  writeUint64(bytes, entry.offsetBytes, 40);
  writeUint64(bytes, entry.sequence, 48);
  bytes.writeUInt32BE(attributes.blockBytes, 56);
  bytes.writeUInt32BE(entry.tableChecksum, 60);
  bytes.writeUInt8(entry.kind === 'shard' ? 1 : 2, 64);
  bytes.writeUInt8(entry.id.shardIndex, 65);
  bytes.writeUInt8(attributes.profile.k, 66);
  bytes.writeUInt8(attributes.profile.m, 67);
  return bytes;
}

function decodeEntry(bytes: Buffer): RecordEntry {
  return {
    kind: bytes.readUInt8(64) === 1 ? 'shard' : 'tombstone',
    id: { blobId: bytes.toString('hex', 0, 16), shardIndex: bytes.readUInt8(65) },
    attributes: {
      pgId: readUint64(bytes, 16),
      profile: { k: bytes.readUInt8(66), m: bytes.readUInt8(67) },
      blobSizeBytes: readUint64(bytes, 24),
      blockBytes: bytes.readUInt32BE(56),
      shardSizeBytes: readUint64(bytes, 32),
    },
    offsetBytes: readUint64(bytes, 40),
    sequence: readUint64(bytes, 48),
    tableChecksum: bytes.readUInt32BE(60),
  };
}

function isIntact(bytes: Buffer, sizeBytes: number, magic: number): boolean {
  if (bytes.byteLength < sizeBytes) return false;
  if (bytes.readUInt32BE(0) !== magic) return false;
  return bytes.readUInt32BE(sizeBytes - 4) === crc32c(bytes.subarray(0, sizeBytes - 4));
}

function writeChecksum(bytes: Buffer): Buffer {
  const at = bytes.byteLength - 4;
  bytes.writeUInt32BE(crc32c(bytes.subarray(0, at)), at);
  return bytes;
}

function writeUint64(bytes: Buffer, value: number, offset: number): void {
  assert(Number.isSafeInteger(value) && value >= 0, 'not an unsigned safe integer');
  bytes.writeUInt32BE(Math.floor(value / 2 ** 32), offset);
  bytes.writeUInt32BE(value % 2 ** 32, offset + 4);
}

/** Reads a 64-bit integer. Values above 2^53 lose precision, but fail the range checks anyway. */
function readUint64(bytes: Buffer, offset: number): number {
  return bytes.readUInt32BE(offset) * 2 ** 32 + bytes.readUInt32BE(offset + 4);
}
