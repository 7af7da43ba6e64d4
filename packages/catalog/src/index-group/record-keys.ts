import { assert } from '@azimuth/common';
import { INDEX_GROUPS_MAX } from '@azimuth/placement';

/**
 * Keys of the records of an index group. Their byte order is the order of listings:
 *
 *   k bucket key           current version of a key: head, and links to the older ones
 *   v bucket key ~seq      a version that is not current, newest first
 *   d bucket key ~seq      body of a version: inline bytes or blobs
 *   D bucket key ~seq      how many more versions have this body
 *   R bucket key ~seq ~serial   a removed version, and whether a recovery window keeps its body
 *   J bucket time (R key)  the kept versions, oldest first
 *   H bucket minute group author   overwrites and deletes
 *   l bucket key level ~seq   skip list over the versions, to position a late replica
 *   u bucket key id        an upload          w bucket key time id   the order of ListUploads
 *   p bucket key id n      a part             y bucket key id        set of its part numbers
 *   t bucket key id        an upload that ended less than 24 h ago
 *   U bucket key           how many uploads of the key are open, and how often it changed since;
 *                          `w` holds that count of changes at the start of its upload
 *   V bucket key id        the version that an upload became
 *   r bucket key id        a version of another region that was deleted here by its id
 *   I bucket key id        the sequence of a version whose id does not tell it
 *   O bucket key           seal and report of an import   M bucket   its import is open
 *   b blob                 blob → reference   q kind blob            its pending outbox entry
 *   o kind seq             outbox             n bucket               fence and counts
 *   e bucket seq           event log          f bucket               positions, consumers
 *   N bucket slot          the share of a slot in these counts    S  the last split
 *   h bucket slot to rule  copies that replication still has to make
 *   x t seq                `t` records, oldest first
 *   x p page               pages of results   g placement group      fence
 *   s                      fence of the region a l seq               lock trail
 *   a a account            its entries in the lock trail today
 *   a r bucket key id      how often a lock has refused commands for a version
 *   x r account/seq        `r` records, oldest first   x R account   the ends of that queue
 *   x g, x G               the same for `R` records without a body;  x c, x C  for `H` records
 *   x u, x U               the same for `t` records. Under a size quota, `account` is `*<scope>`
 *   i bucket               has tiered data    j time bucket key ~seq next step of a restore
 *   z arn ~time bucket key ~seq   a version under this KMS key, and the end of its lock
 *   m                      applied index, time, counters
 *
 * `bucket` has 16 bytes. `key` is UTF-8. In it, 00 is escaped as 00 FF, and 00 01 ends it, so that
 * no key is a prefix of another. A prefix followed by FF sorts after all keys with this prefix.
 * `~seq` is an inverted sequence of 8 bytes. A record that concerns one key or blob must have its
 * case in `splits/record-slots.ts`, or a split leaves it in both groups.
 */
const TERMINATOR = Buffer.from([0x00, 0x01]);
const PAST_TERMINATOR = Buffer.from([0x00, 0x02]);
const PAST_PREFIX = Buffer.from([0xff]);
export const BUCKET_ID_BYTES = 16;

export const ADDRESS_KINDS = [
  'k',
  'v',
  'd',
  'l',
  'u',
  'w',
  'p',
  'y',
  't',
  'r',
  'U',
  'V',
  'D',
  'R',
  'I',
  'O',
] as const;
export type AddressKind = (typeof ADDRESS_KINDS)[number];

/** Encodes `bucket` and `key` as they occur in every record key that concerns the object key. */
export function encodeAddress(bucketId: string, key: string): Buffer {
  return Buffer.concat([bucketBytes(bucketId), escapeKey(Buffer.from(key)), TERMINATOR]);
}

/** Like `encodeAddress`, but unterminated, to match all object keys that start with `prefix`. */
export function encodeAddressPrefix(bucketId: string, prefix: Uint8Array): Buffer {
  return Buffer.concat([bucketBytes(bucketId), escapeKey(prefix)]);
}

export function recordKey(kind: AddressKind, address: Buffer, suffix?: Buffer): Buffer {
  const key = Buffer.allocUnsafe(1 + address.length + (suffix?.length ?? 0));
  key[0] = kind.charCodeAt(0);
  address.copy(key, 1);
  suffix?.copy(key, 1 + address.length);
  return key;
}

/** The first possible record key after everything that begins with `prefix`. */
export function pastPrefix(prefix: Buffer): Buffer {
  return Buffer.concat([prefix, PAST_PREFIX]);
}

/**
 * Returns the first possible KV key after an object's records, but before those of longer object
 * keys with the same prefix. `position` is the KV key, cut off at the end of the object key.
 */
export function pastKey(position: Buffer): Buffer {
  return Buffer.concat([position, PAST_TERMINATOR]);
}

/** Returns the first KV key past all `kind` records of `address` (an encoded bucket and key). */
export function pastAddress(kind: AddressKind, address: Buffer): Buffer {
  return pastKey(recordKey(kind, address.subarray(0, -TERMINATOR.length)));
}

/** Extracts the object key, in UTF-8, from a record key that contains one. */
export function keyBytesOf(recordKeyBytes: Buffer): Buffer {
  const start = 1 + BUCKET_ID_BYTES;
  let zero = recordKeyBytes.indexOf(0x00, start);
  assert(zero >= 0, 'record key without terminator');
  if (recordKeyBytes[zero + 1] === 0x01) return recordKeyBytes.subarray(start, zero);
  const bytes: number[] = [];
  let from = start;
  while (recordKeyBytes[zero + 1] === 0xff) {
    bytes.push(...recordKeyBytes.subarray(from, zero + 1));
    from = zero + 2;
    zero = recordKeyBytes.indexOf(0x00, from);
    assert(zero >= 0, 'record key without terminator');
  }
  bytes.push(...recordKeyBytes.subarray(from, zero));
  return Buffer.from(bytes);
}

/** Encodes a version's sequence number so that the highest (newest) sorts first. */
export function invertedSequence(sequence: number): Buffer {
  const bytes = Buffer.allocUnsafe(8);
  bytes.writeBigUInt64BE(0xffff_ffff_ffff_ffffn - BigInt(sequence));
  return bytes;
}

/** Decodes the version sequence number that `invertedSequence` put at the end of a record key. */
export function sequenceOf(key: Buffer): number {
  return Number(0xffff_ffff_ffff_ffffn - key.readBigUInt64BE(key.length - 8));
}

export function uploadSuffix(uploadId: string): Buffer {
  const id = Buffer.from(uploadId, 'latin1');
  return Buffer.concat([Buffer.from([id.length]), id]);
}

export function partSuffix(uploadId: string, partNumber: number): Buffer {
  const suffix = Buffer.allocUnsafe(uploadId.length + 3);
  suffix[0] = uploadId.length;
  suffix.write(uploadId, 1, 'latin1');
  suffix.writeUInt16BE(partNumber, uploadId.length + 1);
  return suffix;
}

export function uploadOrderSuffix(initiatedMs: number, uploadId: string): Buffer {
  const suffix = Buffer.allocUnsafe(6 + uploadId.length);
  suffix.writeUIntBE(initiatedMs, 0, 6);
  suffix.write(uploadId, 6, 'latin1');
  return suffix;
}

/** Builds a record key that contains no object key, from its kind letter and raw bytes. */
export function plainKey(
  kind:
    | 'b'
    | 'e'
    | 'f'
    | 'g'
    | 'h'
    | 'H'
    | 'i'
    | 'j'
    | 'J'
    | 'M'
    | 'n'
    | 'N'
    | 'o'
    | 'q'
    | 's'
    | 'x'
    | 'z',
  rest: Buffer,
): Buffer {
  return Buffer.concat([Buffer.from(kind, 'latin1'), rest]);
}

/**
 * Returns the key of a bucket's usage (`N`) or replication backlog (`h`) counters for one hash
 * partition (`slot`), so that an index group split can move them with the objects. Slots that are
 * equal modulo `INDEX_GROUPS_MAX` always stay in one group, so they share a key.
 */
export function shareKey(kind: 'h' | 'N', bucketId: string, slot: number): Buffer {
  return plainKey(kind, Buffer.concat([bucketBytes(bucketId), Buffer.of(slot % INDEX_GROUPS_MAX)]));
}

export function sequenceKey(kind: 'a' | 'o' | 'x', queue: string, sequence: number): Buffer {
  const key = Buffer.allocUnsafe(10);
  key.write(kind + queue, 0, 'latin1');
  key.writeBigUInt64BE(BigInt(sequence), 2);
  return key;
}

export function bucketBytes(bucketId: string): Buffer {
  const bytes = Buffer.from(bucketId, 'hex');
  assert(bytes.length === BUCKET_ID_BYTES, 'bucket id is not 16 bytes');
  return bytes;
}

function escapeKey(key: Uint8Array): Buffer {
  const bytes = Buffer.from(key.buffer, key.byteOffset, key.byteLength);
  let zero = bytes.indexOf(0x00);
  if (zero < 0) return bytes;
  const pieces: Buffer[] = [];
  let from = 0;
  while (zero >= 0) {
    pieces.push(bytes.subarray(from, zero + 1), PAST_PREFIX);
    from = zero + 1;
    zero = bytes.indexOf(0x00, from);
  }
  pieces.push(bytes.subarray(from));
  return Buffer.concat(pieces);
}
