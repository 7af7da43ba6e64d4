/** A change of the content of a file. */
export type Change =
  | { readonly kind: 'write'; readonly offsetBytes: number; readonly bytes: Buffer }
  | { readonly kind: 'truncate'; readonly sizeBytes: number };

/** The content of a simulated file. A change costs what it writes, however long the file is. */
export class SimContent {
  /** Has only zeros behind the content. */
  #space: Buffer;
  #sizeBytes: number;

  constructor(bytes: Uint8Array = new Uint8Array()) {
    this.#space = Buffer.from(bytes);
    this.#sizeBytes = bytes.byteLength;
  }

  get sizeBytes(): number {
    return this.#sizeBytes;
  }

  /** A view, valid until the next change. */
  get bytes(): Buffer {
    return this.#space.subarray(0, this.#sizeBytes);
  }

  apply(change: Change): void {
    const sizeBytes =
      change.kind === 'truncate'
        ? change.sizeBytes
        : Math.max(this.#sizeBytes, change.offsetBytes + change.bytes.byteLength);
    if (sizeBytes < this.#sizeBytes) this.#space.fill(0, sizeBytes, this.#sizeBytes);
    if (sizeBytes > this.#space.byteLength) {
      const grown = Buffer.alloc(Math.max(sizeBytes, 2 * this.#space.byteLength));
      grown.set(this.bytes);
      this.#space = grown;
    }
    if (change.kind === 'write') this.#space.set(change.bytes, change.offsetBytes);
    this.#sizeBytes = sizeBytes;
  }

  /** Flips bits of one byte. Returns false if the content is shorter. */
  flip(offsetBytes: number, mask: number): boolean {
    if (offsetBytes >= this.#sizeBytes) return false;
    this.#space.writeUInt8(this.#space.readUInt8(offsetBytes) ^ mask, offsetBytes);
    return true;
  }
}
