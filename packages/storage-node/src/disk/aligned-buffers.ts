/**
 * The part of the WebAssembly API that we use. `lib.es2023` and `@types/node` do not declare it.
 */
declare const WebAssembly: {
  readonly Memory: new (limits: { initial: number; maximum: number }) => {
    readonly buffer: ArrayBuffer;
  };
};

const WASM_PAGE_BYTES = 65_536;
const BUFFERS_PER_SLAB = 16;
/** Number of slabs that are never freed, so ordinary load causes no repeated page faults. */
const RETAINED_SLABS = 4;

/**
 * A pool of page-aligned buffers of one size. Node does not guarantee the alignment of a Buffer,
 * but WebAssembly memory starts at a page boundary. We allocate it in slabs of several buffers,
 * because each WebAssembly memory reserves gigabytes of address space. Its pages use no RAM until
 * the first access.
 *
 * Callers must limit how many buffers they hold at a time. The garbage collector may free a slab
 * whose buffers are all idle, so that the memory of a burst can serve other pools afterwards.
 */
export class AlignedBuffers {
  readonly #sizeBytes: number;
  /** The slabs, oldest first. `take` prefers older ones, so newer ones go idle and are freed. */
  readonly #slabs = new Set<WeakRef<ArrayBuffer>>();
  readonly #retained: ArrayBuffer[] = [];
  readonly #idle = new WeakMap<ArrayBufferLike, Buffer[]>();

  /** `sizeBytes` is a multiple of 64 KiB. */
  constructor(sizeBytes: number) {
    this.#sizeBytes = sizeBytes;
  }

  take(): Buffer {
    for (const reference of this.#slabs) {
      const slab = reference.deref();
      if (slab === undefined) this.#slabs.delete(reference);
      const idle = slab && this.#idle.get(slab)?.pop();
      if (idle !== undefined) return idle;
    }
    this.#addSlab();
    return this.take();
  }

  give(buffer: Buffer): void {
    this.#idle.get(buffer.buffer)?.push(buffer);
  }

  #addSlab(): void {
    const pages = (this.#sizeBytes / WASM_PAGE_BYTES) * BUFFERS_PER_SLAB;
    const slab = new WebAssembly.Memory({ initial: pages, maximum: pages }).buffer;
    const buffers = Array.from({ length: BUFFERS_PER_SLAB }, (_, index) =>
      Buffer.from(slab, index * this.#sizeBytes, this.#sizeBytes),
    );
    this.#idle.set(slab, buffers.reverse());
    this.#slabs.add(new WeakRef(slab));
    if (this.#retained.length < RETAINED_SLABS) this.#retained.push(slab);
  }
}
