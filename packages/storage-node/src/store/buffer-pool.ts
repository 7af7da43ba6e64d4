/** Sizes are rounded up to multiples of this, so that shards of similar sizes share buffers. */
export const BUFFER_STEP_BYTES = 32 * 1024;

/** Reuses large buffers, because allocating them costs page faults and V8 garbage collections. */
export class BufferPool {
  readonly #idleBytesMax: number;
  readonly #idle: Buffer[] = [];
  #idleBytes = 0;

  constructor(idleBytesMax: number) {
    this.#idleBytesMax = idleBytesMax;
  }

  /** Returns a buffer of at least this size, which is not cleared. */
  take(sizeBytes: number): Buffer {
    const roundedBytes = Math.ceil(sizeBytes / BUFFER_STEP_BYTES) * BUFFER_STEP_BYTES;
    const at = this.#idle.findLastIndex(({ length }) => length === roundedBytes);
    return at === -1 ? Buffer.allocUnsafeSlow(roundedBytes) : this.#remove(at);
  }

  /** Takes back a buffer from `take`. Nobody may use it any more. */
  give(buffer: Buffer): void {
    this.#idle.push(buffer);
    this.#idleBytes += buffer.length;
    while (this.#idleBytes > this.#idleBytesMax) this.#remove(0);
  }

  #remove(at: number): Buffer {
    const [buffer] = this.#idle.splice(at, 1) as [Buffer];
    this.#idleBytes -= buffer.length;
    return buffer;
  }
}
