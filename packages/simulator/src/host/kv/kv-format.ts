/**
 * The files of the simulated engine. The framing of logs and the manifest are LevelDB's, so that
 * the product's checkpoint code reads them. Write batches and tables have a simpler format.
 *
 * @see https://github.com/google/leveldb/blob/1.20/doc/log_format.md
 */
import { KvError } from '@azimuth/kv';
import { crc32c } from '@node-rs/crc32';

const BLOCK_BYTES = 32_768;
const HEADER_BYTES = 7;
const CHECKSUM_MASK = 0xa282ead8;
const FRAGMENT = { full: 1, first: 2, middle: 3, last: 4 };
const TAG = { logNumber: 2, deletedTable: 6, newTable: 7 };
const LENGTHS_BYTES = 8;
const TOMBSTONE = 0xffffffff;

/** One key-value change, as Latin-1 strings. A null value is a tombstone. */
export type Change = readonly [key: string, value: string | null];

/** One record of the manifest. Tables are named by their file numbers. */
export interface VersionEdit {
  readonly logNumber: number;
  readonly deleted: readonly number[];
  readonly added: readonly (readonly [number: number, sizeBytes: number])[];
}

/** Encodes a write batch or a table. No checksum, because LevelDB verifies none in tables. */
export function encodeChanges(changes: readonly Change[]): Buffer {
  let sizeBytes = 0;
  for (const [key, value] of changes)
    sizeBytes += LENGTHS_BYTES + key.length + (value ?? '').length;
  const bytes = Buffer.allocUnsafe(sizeBytes);
  let at = 0;
  for (const [key, value] of changes) {
    at = bytes.writeUInt32LE(key.length, at);
    at = bytes.writeUInt32LE(value?.length ?? TOMBSTONE, at);
    at += bytes.write(key + (value ?? ''), at, 'latin1');
  }
  return bytes;
}

/** Decodes a write batch or a table. @throws KvError KV_CORRUPT for inconsistent lengths */
export function decodeChanges(bytes: Buffer): Change[] {
  const changes: Change[] = [];
  let at = 0;
  const take = (count: number): string => bytes.toString('latin1', at, (at += count));
  while (at + LENGTHS_BYTES <= bytes.length) {
    const [keyBytes, valueBytes] = [bytes.readUInt32LE(at), bytes.readUInt32LE(at + 4)];
    at += LENGTHS_BYTES;
    changes.push([take(keyBytes), valueBytes === TOMBSTONE ? null : take(valueBytes)]);
  }
  if (at !== bytes.length) throw corruption('bad entry in table');
  return changes;
}

export function encodeEdit({ logNumber, deleted, added }: VersionEdit): Buffer {
  // All tables are in level 0, and have empty key bounds.
  const fields = [
    [TAG.logNumber, logNumber],
    ...deleted.map((number) => [TAG.deletedTable, 0, number]),
    ...added.map((table) => [TAG.newTable, 0, ...table, 0, 0]),
  ];
  return Buffer.from(fields.flat().flatMap(varint));
}

function varint(value: number): number[] {
  return value < 0x80 ? [value] : [0x80 | (value % 0x80), ...varint(Math.floor(value / 0x80))];
}

/** Returns the bytes that append `record` to a log of `offsetBytes`. */
export function frameRecord(record: Buffer, offsetBytes: number): Buffer {
  const parts: Buffer[] = [];
  let freeBytes = BLOCK_BYTES - (offsetBytes % BLOCK_BYTES);
  if (freeBytes < HEADER_BYTES) {
    parts.push(Buffer.alloc(freeBytes));
    freeBytes = BLOCK_BYTES;
  }
  for (let at = 0, isFirst = true; ; isFirst = false, freeBytes = BLOCK_BYTES) {
    const count = Math.min(freeBytes - HEADER_BYTES, record.length - at);
    const fragment = Buffer.allocUnsafe(HEADER_BYTES + count);
    at += record.copy(fragment, HEADER_BYTES, at);
    const isLast = at === record.length;
    if (isFirst) fragment[6] = isLast ? FRAGMENT.full : FRAGMENT.first;
    else fragment[6] = isLast ? FRAGMENT.last : FRAGMENT.middle;
    fragment.writeUInt16LE(count, 4);
    fragment.writeUInt32LE(checksumOf(fragment), 0);
    parts.push(fragment);
    if (isLast) return Buffer.concat(parts);
  }
}

/** Yields a log's intact records. Corruption drops the rest of its block, and calls `onDrop`. */
export function* readRecords(log: Buffer, onDrop: () => void): Generator<Buffer> {
  let parts: Buffer[] | null = null;
  for (const fragment of readFragments(log, onDrop)) {
    const type = fragment?.[6];
    if (type === FRAGMENT.full || type === FRAGMENT.first) parts = [];
    if (fragment === null) parts = null;
    else parts?.push(fragment.subarray(HEADER_BYTES));
    if (parts !== null && (type === FRAGMENT.full || type === FRAGMENT.last)) {
      yield Buffer.concat(parts);
      parts = null;
    }
  }
}

/** Yields a log's fragments, or null for a gap. Like LevelDB, ignores zeros and a torn tail. */
function* readFragments(log: Buffer, onDrop: () => void): Generator<Buffer | null> {
  for (let start = 0; start < log.length; start += BLOCK_BYTES) {
    const block = log.subarray(start, start + BLOCK_BYTES);
    for (let at = 0; at + HEADER_BYTES <= block.length;) {
      const fragment = block.subarray(at, (at += HEADER_BYTES + block.readUInt16LE(at + 4)));
      if (at > block.length && block.length < BLOCK_BYTES) return;
      if (checksumOf(fragment) !== fragment.readUInt32LE(0)) {
        if (fragment.readUIntLE(4, 3) !== 0) onDrop();
        yield null;
        break;
      }
      yield fragment;
    }
  }
}

function checksumOf(fragment: Buffer): number {
  const checksum = crc32c(fragment.subarray(HEADER_BYTES - 1));
  return (((checksum >>> 15) | (checksum << 17)) + CHECKSUM_MASK) >>> 0;
}

export function corruption(what: string): KvError {
  return new KvError('KV_CORRUPT', `Corruption: ${what}`);
}
