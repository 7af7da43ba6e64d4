/**
 * CRC-64/NVME in AssemblyScript, 16 bytes at a time, with a table for each of them.
 *
 * Kounavis and Berry, "A systematic approach to building high performance software-based CRC
 * generators", 2005; NVM Express NVM Command Set Specification, "64b CRC".
 */
const POLYNOMIAL: u64 = 0x9a6c9329ac4bc9b5;
const TABLE_BYTES: usize = 2048;

/** Fills the first 32 KiB of the memory. Table n gives the CRC of a byte before n zeroes. */
export function fillTables(): void {
  for (let byte: usize = 0; byte < 256; byte += 1) {
    let crc = <u64>byte;
    for (let bit = 0; bit < 8; bit += 1) crc = (crc >> 1) ^ (POLYNOMIAL & (0 - (crc & 1)));
    store<u64>(byte * 8, crc);
  }
  for (let at: usize = 0; at < 15 * TABLE_BYTES; at += 8) {
    store<u64>(at + TABLE_BYTES, shiftByte(load<u64>(at)));
  }
}

/** Extends `crc`, the CRC of the preceding bytes (0 at first), over a range of the memory. */
export function update(from: usize, lengthBytes: usize, crc: u64): u64 {
  const end = from + lengthBytes;
  crc = ~crc;
  for (; from + 16 <= end; from += 16) {
    const first = load<u64>(from) ^ crc;
    const second = inline.always(word(load<u32>(from, 8), 4) ^ word(load<u32>(from, 12), 0));
    crc = inline.always(second ^ word(<u32>first, 12) ^ word(<u32>(first >> 32), 8));
  }
  for (; from < end; from += 1) crc = shiftByte(crc ^ load<u8>(from));
  return ~crc;
}

function shiftByte(crc: u64): u64 {
  return (crc >> 8) ^ load<u64>(<usize>(crc & 255) * 8);
}

/** The CRC of four bytes before `zeroes` zero bytes. */
function word(bytes: u32, zeroes: usize): u64 {
  const at = zeroes * TABLE_BYTES;
  const low =
    load<u64>(at + (bytes & 255) * 8, 3 * 2048) ^
    load<u64>(at + ((bytes >> 8) & 255) * 8, 2 * 2048);
  const high = load<u64>(at + ((bytes >> 16) & 255) * 8, 2048) ^ load<u64>(at + (bytes >> 24) * 8);
  return low ^ high;
}
