import { crc32c } from '@node-rs/crc32';

const ALL_ONES = 0xffff_ffff_ffff_ffffn;
const FORMAT = /^[0-9a-v]{32}$/;
/** A 20-byte version id is encoded in four 5-byte chunks, so that each fits in a JS number. */
const GROUPS = [0, 1, 2, 3];

/** The id of the only version that an unversioned or suspended bucket writes. */
export const NULL_VERSION_ID = 'null';

/**
 * Builds a version id (V-3): 32 base32 characters over inverted time (8 bytes), inverted log index
 * (8 bytes) and their CRC-32C, so the newest sorts first. Clients must not rely on this format.
 */
export function encodeVersionId(nowMs: number, sequence: number): string {
  const bytes = Buffer.allocUnsafe(20);
  bytes.writeBigUInt64BE(ALL_ONES - BigInt(nowMs), 0);
  bytes.writeBigUInt64BE(ALL_ONES - BigInt(sequence), 8);
  bytes.writeUInt32BE(crc32c(bytes.subarray(0, 16)), 16);
  const digitsOf = (group: number): string => bytes.readUIntBE(5 * group, 5).toString(32);
  return GROUPS.map((group) => digitsOf(group).padStart(8, '0')).join('');
}

export interface VersionIdParts {
  readonly timeMs: number;
  readonly sequence: number;
}

/**
 * Returns the parts of an id that {@link encodeVersionId} made; null for any other text. Do not
 * trust them: a client can forge an id with any time and sequence number.
 */
export function decodeVersionId(versionId: string): VersionIdParts | null {
  if (!FORMAT.test(versionId)) return null;
  const bytes = Buffer.allocUnsafe(20);
  for (const group of GROUPS) {
    const digits = versionId.slice(8 * group, 8 * group + 8);
    bytes.writeUIntBE(Number.parseInt(digits, 32), 5 * group, 5);
  }
  if (crc32c(bytes.subarray(0, 16)) !== bytes.readUInt32BE(16)) return null;
  const timeMs = Number(ALL_ONES - bytes.readBigUInt64BE(0));
  const sequence = Number(ALL_ONES - bytes.readBigUInt64BE(8));
  return Number.isSafeInteger(sequence) ? { timeMs, sequence } : null;
}
