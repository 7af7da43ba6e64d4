import { hash } from 'node:crypto';

import type { Random } from '@azimuth/common';
import { assert } from '@azimuth/common';
import { indexGroupOfSlot } from '@azimuth/placement';
import type { BlobId } from '@azimuth/placement';

/**
 * Creates a blob id of 16 bytes, as hex: the object key's hash partition (`indexSlot`, 1 byte), the
 * creation time in ms (6) and random bytes (9). From the id alone, garbage collection can tell the
 * blob's age and which index group may reference it.
 */
export function newBlobId(indexSlot: number, nowMs: number, random: Random): BlobId {
  assert(indexSlot >= 0 && indexSlot < 256, 'index slot out of range');
  const bytes = Buffer.alloc(16);
  bytes.writeUInt8(indexSlot, 0);
  bytes.writeUIntBE(nowMs, 1, 6);
  random.bytes(9).copy(bytes, 7);
  return bytes.toString('hex');
}

/** A lower bound for the blob ids with this first byte (`indexSlot`) and creation time. */
export function blobIdBefore(indexSlot: number, timeMs: number): BlobId {
  const hex = (value: number, digits: number): string => value.toString(16).padStart(digits, '0');
  return `${hex(indexSlot, 2)}${hex(timeMs, 12)}`.padEnd(32, '0');
}

/** An upper bound on the 48-bit creation time in a blob id. */
export const BLOB_TIME_END_MS = 2 ** 48 - 1;

/** Returns a text by which ids sort oldest first. Disks list their shards in this order. */
export function ageOrderOf(blobId: BlobId): string {
  return blobId.slice(2) + blobId.slice(0, 2);
}

export function indexSlotOfBlob(blobId: BlobId): number {
  return Number.parseInt(blobId.slice(0, 2), 16);
}

/** Creation time in ms since the epoch, by the clock of the gateway that created the id. */
export function createdMsOfBlob(blobId: BlobId): number {
  return Number.parseInt(blobId.slice(2, 14), 16);
}

export function isBlobId(text: string): boolean {
  return /^[0-9a-f]{32}$/.test(text);
}

/** Returns a key's hash slot in the object index: the first byte of SHA-256(bucketId ‖ 0 ‖ key). */
export function indexSlotOfKey(bucketId: string, key: string): number {
  // Take the digest as hex, because allocating a Buffer would cost more than the hashing.
  return Number.parseInt(hash('sha256', `${bucketId}\0${key}`, 'hex').slice(0, 2), 16);
}

/** Returns the name of the index group that holds a key, given the number of index groups. */
export function indexGroupOfKey(
  { bucketId, key }: { readonly bucketId: string; readonly key: string },
  indexGroups: number,
): string {
  return indexGroupOfSlot(indexSlotOfKey(bucketId, key), indexGroups);
}
