import { ageOrderOf } from '@azimuth/records';
import { crc32c } from '@node-rs/crc32';

import type { RecordEntry, SegmentKind } from '../segment/segment-format';
import type { SegmentName } from '../segment/segment-table';
import type { ShardId } from '../segment/shard-id';

/** The segment and offset of a live shard's record on the disk. */
export interface ShardLocation extends RecordEntry {
  readonly segment: number;
  readonly segmentKind: SegmentKind;
}

export function locationOf(segment: SegmentName, entry: RecordEntry): ShardLocation {
  return { ...entry, kind: 'shard', segment: segment.number, segmentKind: segment.kind };
}

export function segmentOf({ segment, segmentKind }: ShardLocation): SegmentName {
  return { kind: segmentKind, number: segment };
}

/**
 * Shard index key formats (lengths in bytes):
 * - `b` blobId(16) shardIndex(1) → location
 * - `p` pgId(8) blobId(16) shardIndex(1) → empty value, to list a placement group oldest first. The
 *   blob id is rotated left by one byte, so that it starts with its timestamp.
 * - `t` blobId(16) shardIndex(1) → sequence of the tombstone
 * - `f` blobId(16) shardIndex(1) → corruption finding
 * - `r` segment(8) blobId(16) shardIndex(1) → location of a single-shard segment to unlink
 * - `m` name → index metadata
 */
export const KEY_SPACES = {
  shard: 0x62,
  group: 0x70,
  tombstone: 0x74,
  finding: 0x66,
  removal: 0x72,
  meta: 0x6d,
};

const VALUE_BYTES = 64;
const VALUE_VERSION = 2;
const TOMBSTONE_BYTES = 10;

export function shardKey(space: number, id: ShardId): Buffer {
  const key = zeroed(18);
  key.writeUInt8(space, 0);
  key.write(id.blobId, 1, 16, 'hex');
  key.writeUInt8(id.shardIndex, 17);
  return key;
}

export function shardIdOfKey(key: Buffer): ShardId {
  const at = key.byteLength - 17;
  return { blobId: key.toString('hex', at, at + 16), shardIndex: key.readUInt8(at + 16) };
}

export function groupKey(pgId: number, id: ShardId): Buffer {
  return numberedKey(KEY_SPACES.group, pgId, { ...id, blobId: ageOrderOf(id.blobId) });
}

export function removalKey({ segment, id }: ShardLocation): Buffer {
  return numberedKey(KEY_SPACES.removal, segment, id);
}

function numberedKey(space: number, number: number, id: ShardId): Buffer {
  const key = zeroed(26);
  key.writeUInt8(space, 0);
  key.writeUIntBE(number, 3, 6);
  key.write(id.blobId, 9, 16, 'hex');
  key.writeUInt8(id.shardIndex, 25);
  return key;
}

export function shardIdOfGroupKey(key: Buffer): ShardId {
  const blobId = key.toString('hex', 24, 25) + key.toString('hex', 9, 24);
  return { blobId, shardIndex: key.readUInt8(25) };
}

export function createdMsOfGroupKey(key: Buffer): number {
  return key.readUIntBE(9, 6);
}

export function pgIdOfKey(key: Buffer): number {
  return key.readUIntBE(3, 6);
}

export function metaKey(name: string): Buffer {
  return Buffer.concat([Buffer.from([KEY_SPACES.meta]), Buffer.from(name)]);
}

/** Encodes an index entry. Its CRC covers the key too, as a corrupt LevelDB may mix up values. */
export function encodeLocation(location: ShardLocation): Buffer {
  const { attributes } = location;
  const bytes = zeroed(VALUE_BYTES);
  bytes.writeUIntBE(location.segment, 0, 6);
  bytes.writeUIntBE(location.offsetBytes, 6, 6);
  bytes.writeUIntBE(location.sequence, 12, 6);
  bytes.writeUIntBE(attributes.pgId, 18, 6);
  bytes.writeUIntBE(attributes.blobSizeBytes, 24, 6);
  bytes.writeUIntBE(attributes.shardSizeBytes, 30, 6);
  bytes.writeUInt32BE(attributes.blockBytes, 36);
  bytes.writeUInt32BE(location.tableChecksum, 40);
  bytes.writeUInt8(attributes.profile.k, 44);
  bytes.writeUInt8(attributes.profile.m, 45);
  bytes.writeUInt8(VALUE_VERSION, 46);
  bytes.writeUInt8(Number(location.segmentKind === 'own'), 47);
  bytes.writeUInt32BE(valueChecksum(bytes, location.id), VALUE_BYTES - 4);
  return bytes;
}

/** Decodes an index entry. Returns null if it is corrupt or belongs to another shard. */
export function decodeLocation(id: ShardId, bytes: Buffer): ShardLocation | null {
  if (bytes.byteLength !== VALUE_BYTES || bytes.readUInt8(46) !== VALUE_VERSION) return null;
  if (bytes.readUInt32BE(VALUE_BYTES - 4) !== valueChecksum(bytes, id)) return null;
  return {
    kind: 'shard',
    id,
    segment: bytes.readUIntBE(0, 6),
    segmentKind: bytes.readUInt8(47) === 1 ? 'own' : 'shared',
    offsetBytes: bytes.readUIntBE(6, 6),
    sequence: bytes.readUIntBE(12, 6),
    tableChecksum: bytes.readUInt32BE(40),
    attributes: {
      pgId: bytes.readUIntBE(18, 6),
      profile: { k: bytes.readUInt8(44), m: bytes.readUInt8(45) },
      blobSizeBytes: bytes.readUIntBE(24, 6),
      blockBytes: bytes.readUInt32BE(36),
      shardSizeBytes: bytes.readUIntBE(30, 6),
    },
  };
}

/** Encodes a tombstone. Its CRC covers the shard id, so it cannot delete the wrong shard. */
export function encodeTombstone(id: ShardId, sequence: number): Buffer {
  const bytes = zeroed(TOMBSTONE_BYTES);
  bytes.writeUIntBE(sequence, 0, 6);
  const key = shardKey(KEY_SPACES.tombstone, id);
  bytes.writeUInt32BE(crc32c(bytes.subarray(0, 6), crc32c(key)), 6);
  return bytes;
}

/** Returns the deletion's sequence number; null if the bytes are corrupt or another shard's. */
export function decodeTombstone(id: ShardId, bytes: Buffer): number | null {
  if (bytes.byteLength !== TOMBSTONE_BYTES) return null;
  const sequence = bytes.readUIntBE(0, 6);
  return encodeTombstone(id, sequence).equals(bytes) ? sequence : null;
}

function valueChecksum(bytes: Buffer, id: ShardId): number {
  const key = shardKey(KEY_SPACES.shard, id);
  return crc32c(bytes.subarray(0, VALUE_BYTES - 4), crc32c(key));
}

/** A zeroed off-heap buffer. A small `Buffer.alloc` is on-heap, so a native call must copy it. */
function zeroed(sizeBytes: number): Buffer {
  return Buffer.allocUnsafe(sizeBytes).fill(0);
}
