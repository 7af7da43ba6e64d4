import { crc32 } from '@node-rs/crc32';

import { PAGE_BYTES, PAGE_CHECKSUM_BYTES } from './storage-client';

/** Size of the checksum table for `lengthBytes` of shard bytes that start at a page. */
export function checksumTableBytes(lengthBytes: number): number {
  return Math.ceil(lengthBytes / PAGE_BYTES) * PAGE_CHECKSUM_BYTES;
}

/**
 * The checksum of a shard page: zlib's CRC-32, which we compute over twice as fast as CRC-32C
 * (docs/decisions/0010). `previous` is the checksum of the bytes before these.
 */
export function pageChecksum(bytes: Uint8Array, previous = 0): number {
  return crc32(bytes, previous);
}

/** The checksum of each 64 KiB page of a byte sequence that arrives in pieces of any size. */
export class PageChecksums {
  readonly #table: Buffer;
  #tableEnd = 0;
  #pageCrc = 0;
  #pageFill = 0;

  /** @param lengthBytes the maximum number of bytes that will be checksummed */
  constructor(lengthBytes: number) {
    this.#table = Buffer.allocUnsafe(checksumTableBytes(lengthBytes));
  }

  update(bytes: Uint8Array): void {
    let from = 0;
    while (from < bytes.length) {
      const to = Math.min(bytes.length, from + PAGE_BYTES - this.#pageFill);
      this.#pageCrc = pageChecksum(bytes.subarray(from, to), this.#pageCrc);
      this.#pageFill += to - from;
      if (this.#pageFill === PAGE_BYTES) this.#closePage();
      from = to;
    }
  }

  /** The checksum table, after the last byte: big-endian CRCs. The last page may be short. */
  table(): Buffer {
    if (this.#pageFill > 0) this.#closePage();
    return this.#table.subarray(0, this.#tableEnd);
  }

  /** A CRC over all page CRCs so far, to verify a shard whose upload the sender ends early. */
  tableChecksum(): number {
    return pageChecksum(this.table());
  }

  #closePage(): void {
    this.#tableEnd = this.#table.writeUInt32BE(this.#pageCrc, this.#tableEnd);
    this.#pageCrc = 0;
    this.#pageFill = 0;
  }
}
