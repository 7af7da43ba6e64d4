/** A run of bytes in a file. Nobody changes `bytes`, so that copies of a file can share them. */
export interface Extent {
  readonly offsetBytes: number;
  readonly bytes: Uint8Array;
}

/** A write, or a truncation to a size. */
export type ContentChange = Extent | { readonly sizeBytes: number };

/** The content of a sparse file. Holes read as zeros and take no memory. */
export class FileContent {
  /** The file's data, as disjoint extents in ascending order. */
  #extents: Extent[] = [];
  #sizeBytes = 0;

  get sizeBytes(): number {
    return this.#sizeBytes;
  }

  /** True when the file consists only of a hole. */
  get isBlank(): boolean {
    return this.#extents.length === 0;
  }

  copy(): FileContent {
    const copy = new FileContent();
    copy.#extents = [...this.#extents];
    copy.#sizeBytes = this.#sizeBytes;
    return copy;
  }

  apply(change: ContentChange): void {
    if ('sizeBytes' in change) {
      this.#extents.length = this.#splitAt(change.sizeBytes);
      this.#sizeBytes = change.sizeBytes;
    } else if (change.bytes.length > 0) {
      const first = this.#splitAt(change.offsetBytes);
      this.#extents.splice(first, this.#splitAt(endOf(change)) - first, change);
      this.#sizeBytes = Math.max(this.#sizeBytes, endOf(change));
    }
  }

  /** Fills `target`. Returns the number of bytes read: fewer only at the end of the file. */
  read(target: Uint8Array, offsetBytes: number): number {
    const end = Math.min(this.#sizeBytes, offsetBytes + target.length);
    if (end <= offsetBytes) return 0;
    target.fill(0, 0, end - offsetBytes);
    for (let index = this.#indexOf(offsetBytes); ; index += 1) {
      const extent = this.#extents[index];
      if (extent === undefined || extent.offsetBytes >= end) return end - offsetBytes;
      const part = sliceOf(extent, offsetBytes, end);
      target.set(part.bytes, part.offsetBytes - offsetBytes);
    }
  }

  toBuffer(): Buffer {
    const bytes = Buffer.allocUnsafe(this.#sizeBytes);
    this.read(bytes, 0);
    return bytes;
  }

  /** Flips the bits of `mask` in one byte, if the file has that byte. */
  flip(offsetBytes: number, mask: number): void {
    const bytes = new Uint8Array(1);
    if (this.read(bytes, offsetBytes) === 0) return;
    this.apply({ offsetBytes, bytes: bytes.map((byte) => byte ^ mask) });
  }

  /** Splits the extent that spans an offset. Returns the number of extents before the offset. */
  #splitAt(at: number): number {
    const index = this.#indexOf(at);
    const extent = this.#extents[index];
    if (extent === undefined || extent.offsetBytes >= at) return index;
    this.#extents.splice(index, 1, sliceOf(extent, 0, at), sliceOf(extent, at, Infinity));
    return index + 1;
  }

  /** The index of the first extent that ends after an offset. */
  #indexOf(at: number): number {
    let high = this.#extents.length;
    let low = at >= this.#sizeBytes ? high : 0;
    while (low < high) {
      const middle = (low + high) >> 1;
      const extent = this.#extents[middle];
      if (extent !== undefined && endOf(extent) <= at) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}

export function endOf({ offsetBytes, bytes }: Extent): number {
  return offsetBytes + bytes.length;
}

/** The part of an extent between two file offsets. It may be empty. */
export function sliceOf({ offsetBytes, bytes }: Extent, from: number, to: number): Extent {
  const start = Math.max(from, offsetBytes);
  const part = bytes.subarray(start - offsetBytes, Math.max(0, to - offsetBytes));
  return { offsetBytes: start, bytes: part };
}
