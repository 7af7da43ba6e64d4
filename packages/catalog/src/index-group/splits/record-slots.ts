/** Maps records and requests to their hash partitions (index slots). Pure. */
import { indexSlotOfBlob, indexSlotOfKey } from '@azimuth/records';

import { decodeOutboxRecord } from '../record-codec';
import {
  ADDRESS_KINDS,
  BUCKET_ID_BYTES,
  encodeAddressPrefix,
  keyBytesOf,
  pastKey,
} from '../record-keys';

const ADDRESSED: ReadonlySet<string> = new Set(ADDRESS_KINDS);

/** Returns the hash partition (index slot) that a record belongs to; null if it has none. */
export function slotOfRecord(key: Buffer, content: Buffer): number | null {
  const kind = key.toString('latin1', 0, 1);
  if (ADDRESSED.has(kind)) return slotOfAddress(key, 1);
  switch (kind) {
    case 'a':
      return key.toString('latin1', 1, 2) === 'r' ? slotOfAddress(key, 2) : null;
    case 'b':
      return key.readUInt8(1);
    case 'h':
    case 'N':
      return key.readUInt8(1 + BUCKET_ID_BYTES);
    case 'j':
      return slotOfAddress(key, 7);
    case 'J':
      return slotOfAddress(key, 1 + BUCKET_ID_BYTES + 6);
    case 'o':
      return indexSlotOfBlob(decodeOutboxRecord(content).blob.blobId);
    case 'z':
      return slotOfAddress(key, key.indexOf(0) + 9);
    default:
      // A blob's pointer to its queued work (`q`) needs no slot: it is deleted with that work.
      return null;
  }
}

/**
 * Returns the database key past all records with the type, bucket and object key of `key`. They
 * share an index slot and may number millions. Null if that record type has no object key.
 */
export function pastRecordsOfKey(key: Buffer): Buffer | null {
  if (!ADDRESSED.has(key.toString('latin1', 0, 1))) return null;
  const bucketId = key.toString('hex', 1, 1 + BUCKET_ID_BYTES);
  const position = [key.subarray(0, 1), encodeAddressPrefix(bucketId, keyBytesOf(key))];
  return pastKey(Buffer.concat(position));
}

function slotOfAddress(key: Buffer, start: number): number {
  const bucketId = key.toString('hex', start, start + BUCKET_ID_BYTES);
  return indexSlotOfKey(bucketId, keyBytesOf(key.subarray(start - 1)).toString());
}

/** The request arguments that name objects or blobs, and so determine the index slots it uses. */
interface Addresses {
  readonly bucketId?: string;
  readonly key?: string;
  readonly upload?: Addresses;
  readonly blob?: { readonly blobId: string };
  readonly blobIds?: readonly string[];
  readonly missing?: readonly { readonly blobId: string }[];
}

/** Requests that skip the index slot ownership check: they suit any slots, or check themselves. */
const FOR_ANY_SLOTS: ReadonlySet<string> = new Set([
  'ReserveRoom',
  'CloseScan',
  'SplitGroup',
  'SweepGroup',
]);

/** Returns the index slots of a request's keys or blobs; null if it is for the whole group. */
export function slotsOfRequest(name: string, args: unknown): readonly number[] | null {
  if (FOR_ANY_SLOTS.has(name)) return [];
  const { upload, blob, blobIds, missing } = args as Addresses;
  const { bucketId, key } = upload ?? (args as Addresses);
  if (bucketId !== undefined && key !== undefined) return [indexSlotOfKey(bucketId, key)];
  if (blob !== undefined) return [indexSlotOfBlob(blob.blobId)];
  return (blobIds ?? missing?.map(({ blobId }) => blobId))?.map(indexSlotOfBlob) ?? null;
}
