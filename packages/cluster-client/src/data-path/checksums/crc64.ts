import { instantiateWasm } from '@azimuth/erasure';

import { KERNEL_WASM_BASE64 } from '../../gen/crc64-wasm';

/** Where the input starts in the 64 KiB of WASM memory. The CRC lookup tables precede it. */
const INPUT_OFFSET = 32 * 1024;

const { memory, exports: kernel } = instantiateWasm(KERNEL_WASM_BASE64, 1) as {
  readonly memory: Uint8Array;
  readonly exports: {
    fillTables(): void;
    update(from: number, lengthBytes: number, crc: bigint): bigint;
  };
};
kernel.fillTables();

/** Computes CRC-64/NVME. `previous` is the result for the bytes before these. */
export function crc64(bytes: Uint8Array, previous = 0n): bigint {
  const pieceBytes = memory.length - INPUT_OFFSET;
  let crc = previous;
  for (let from = 0; from < bytes.length; from += pieceBytes) {
    const piece = bytes.subarray(from, from + pieceBytes);
    memory.set(piece, INPUT_OFFSET);
    crc = kernel.update(INPUT_OFFSET, piece.length, crc);
  }
  return BigInt.asUintN(64, crc);
}
