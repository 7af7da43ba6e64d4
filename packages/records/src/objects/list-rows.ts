import { decodeRecord } from '../codec';
import type { ListEntry, ListVersionEntry } from '../queries';
import type { VersionHead } from './object-records';

/** The fields that S3 listings show, except the key. They come first in a version's record. */
export type ListFields = [
  isDeleteMarker: boolean,
  sizeBytes: number,
  etag: string,
  lastModifiedMs: number,
  storageClass: string,
  owner: string,
  checksumAlgorithm: ListEntry['checksumAlgorithm'],
  checksumType: ListEntry['checksumType'],
];

/** The second part of an object version's stored record. {@link ListFields} is the first. */
export type OtherFields = [
  versionId: string,
  sequence: number,
  older: number,
  newer: number,
  nullSequence: number,
  headers: Readonly<Record<string, string>>,
  userMetadata: Readonly<Record<string, string>>,
  checksumValue: string | null,
  partsCount: number,
  tags: Readonly<Record<string, string>>,
  acl: string | null,
  later?: Readonly<Record<string, unknown>>,
];

type ListRow = readonly [key: string, fields: ListFields];
type VersionRow = readonly [...ListRow, others: OtherFields];

const START_BYTES = 64 * 1024;
/** MessagePack type markers: array 32, fixarray, str 8 and str 16. */
const ARRAY_32 = 0xdd;
const SHORT_ARRAY = 0x90;
const TEXT_8 = 0xd9;
const TEXT_16 = 0xda;
const HEAD_BYTES = 5;
const ROW_OVERHEAD_BYTES = 4;

/**
 * Encodes list entries for transport: MessagePack of one {@link ListRow} or {@link VersionRow} for
 * each entry. The fields are copied from the stored records. Only the receiver decodes them.
 */
export class ListRowWriter {
  #buffer = Buffer.allocUnsafe(START_BYTES);
  #at = HEAD_BYTES;
  #count = 0;

  /**
   * Appends a row. `key` is UTF-8, less than 64 KiB. `fields` is the MessagePack of {@link
   * ListFields}, followed by {@link OtherFields} when `arrays` is 2.
   */
  add(key: Uint8Array, fields: Uint8Array, arrays: 1 | 2 = 1): void {
    this.#reserve(key.length + fields.length + ROW_OVERHEAD_BYTES);
    const buffer = this.#buffer;
    buffer[this.#at] = SHORT_ARRAY + 1 + arrays;
    if (key.length < 0x100) {
      buffer[this.#at + 1] = TEXT_8;
      buffer[this.#at + 2] = key.length;
      this.#at += 3;
    } else {
      buffer[this.#at + 1] = TEXT_16;
      buffer.writeUInt16BE(key.length, this.#at + 2);
      this.#at += 4;
    }
    buffer.set(key, this.#at);
    buffer.set(fields, this.#at + key.length);
    this.#at += key.length + fields.length;
    this.#count += 1;
  }

  finish(): Buffer {
    this.#buffer[0] = ARRAY_32;
    this.#buffer.writeUInt32BE(this.#count, 1);
    return this.#buffer.subarray(0, this.#at);
  }

  #reserve(sizeBytes: number): void {
    if (this.#at + sizeBytes <= this.#buffer.length) return;
    const larger = Buffer.allocUnsafe(2 * this.#buffer.length + sizeBytes);
    larger.set(this.#buffer.subarray(0, this.#at));
    this.#buffer = larger;
  }
}

/** Decodes the result of a {@link ListRowWriter}. */
export function decodeListRows(rows: Uint8Array): ListEntry[] {
  return (decodeRecord(rows) as readonly ListRow[]).map(([key, fields]) =>
    listEntryOf(key, fields),
  );
}

/** Returns the list entry of a version that is not a delete marker. */
export function listEntryOf(key: string, fields: ListFields): ListEntry {
  return {
    key,
    sizeBytes: fields[1],
    etag: fields[2],
    lastModifiedMs: fields[3],
    storageClass: fields[4],
    owner: fields[5],
    checksumAlgorithm: fields[6],
    checksumType: fields[7],
  };
}

/** Decodes the `rows` of one page of a version listing. */
export function decodeVersionRows(rows: Uint8Array): ListVersionEntry[] {
  return (decodeRecord(rows) as readonly VersionRow[]).map(([key, fields, others]) => ({
    key,
    versionId: others[0],
    isLatest: others[3] === 0,
    isDeleteMarker: fields[0],
    sizeBytes: fields[1],
    etag: fields[2],
    lastModifiedMs: fields[3],
    storageClass: fields[4],
    owner: fields[5],
    checksumAlgorithm: fields[6],
    checksumType: fields[7],
    head: headOfFields(key, fields, others),
  }));
}

/** Assembles a version's metadata from its stored field tuples. */
export function headOfFields(key: string, fields: ListFields, others: OtherFields): VersionHead {
  const checksum =
    fields[6] === null || fields[7] === null || others[7] === null
      ? null
      : { algorithm: fields[6], type: fields[7], value: others[7] };
  return {
    key,
    versionId: others[0],
    sequence: others[1],
    isDeleteMarker: fields[0],
    sizeBytes: fields[1],
    etag: fields[2],
    lastModifiedMs: fields[3],
    storageClass: fields[4],
    owner: fields[5],
    headers: others[5],
    userMetadata: others[6],
    checksum,
    partsCount: others[8],
    tags: others[9],
    acl: others[10],
    ...others[11],
  };
}
