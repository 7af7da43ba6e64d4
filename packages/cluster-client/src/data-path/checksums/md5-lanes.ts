import { required } from '@azimuth/common';
import { instantiateWasm } from '@azimuth/erasure';

import { KERNEL_WASM_BASE64 } from '../../gen/md5-wasm';

const BLOCK_BYTES = 64;
/** Memory of the WebAssembly MD5 module, in pages of 64 KiB: 1 MiB per SIMD lane. */
const PAGES = 128;
const LANES = 8;
/** Most bytes hashed per stream in one batch, so that the streams' queues drain evenly. */
const BATCH_BYTES = 64 * 1024;
/** Most queued streams, and pieces per stream. Bounds the bookkeeping for tiny chunks. */
const WAITING_MAX = 32;
const PIECES_MAX = 256;
/** Where kernel/md5.ts keeps each lane's MD5 state and input pointer, as u32 indexes in memory. */
const STATES = 64;
const SOURCES = 96;
const INPUT_OFFSET = 2048;
/** MD5's initial state words (RFC 1321, 3.3). */
const INITIAL_STATE = [0x67452301, 0xefcdab89, 0x98badcfe, 0x10325476];

type Kernel = Readonly<Record<'md5x1' | 'md5x4' | 'md5x8', (lengthBytes: number) => void>>;

interface Stream {
  readonly state: Uint32Array;
  /** Byte ranges in WASM memory that await hashing. Each holds whole 64-byte MD5 blocks. */
  readonly pieces: { from: number; readonly to: number }[];
  queuedBytes: number;
  /** The bytes after the last whole block. */
  readonly tail: Uint8Array;
  sizeBytes: number;
}

/**
 * Computes the MD5 of several uploads in parallel SIMD lanes. Their bytes are copied to a shared
 * queue, which is hashed when it is full or an upload finishes. So no upload waits for another, and
 * an abandoned one needs no clean-up.
 *
 * @see Guilford et al., "Processing Multiple Buffers in Parallel to Increase Performance on Intel
 *   Architecture Processors", 2010
 */
export class Md5Lanes {
  readonly #kernel: Kernel;
  readonly #memory: Uint8Array;
  readonly #words: Uint32Array;
  #waiting: Stream[] = [];
  #freeFrom = INPUT_OFFSET;

  /** @param pages the WebAssembly memory for input not yet hashed, in pages of 64 KiB */
  constructor(pages = PAGES) {
    const { memory, exports } = instantiateWasm(KERNEL_WASM_BASE64, pages);
    this.#kernel = exports as Kernel;
    this.#memory = memory;
    this.#words = new Uint32Array(memory.buffer);
    // Fill MD5's table of sine constants (RFC 1321, 3.4).
    for (let step = 0; step < 64; step += 1)
      this.#words[step] = Math.abs(Math.sin(step + 1)) * 2 ** 32;
  }

  /** Starts an incremental MD5 hash. Call `finish` at most once. */
  open(): { update(bytes: Uint8Array): void; finish(): Buffer } {
    const stream = {
      state: Uint32Array.from(INITIAL_STATE),
      pieces: [],
      queuedBytes: 0,
      tail: new Uint8Array(BLOCK_BYTES),
      sizeBytes: 0,
    };
    return { update: (bytes) => this.#update(stream, bytes), finish: () => this.#finish(stream) };
  }

  #update(stream: Stream, bytes: Uint8Array): void {
    let tailBytes = stream.sizeBytes % BLOCK_BYTES;
    let rest = bytes;
    stream.sizeBytes += bytes.length;
    while (tailBytes + rest.length >= BLOCK_BYTES) {
      while (this.#freeFrom === this.#memory.length || this.#waiting.length > WAITING_MAX)
        this.#hashBatch();
      const from = this.#freeFrom;
      const wholeBytes = Math.floor((tailBytes + rest.length) / BLOCK_BYTES) * BLOCK_BYTES;
      const pieceBytes = Math.min(wholeBytes, this.#memory.length - from);
      this.#memory.set(stream.tail, from);
      this.#memory.set(rest.subarray(0, pieceBytes - tailBytes), from + tailBytes);
      this.#freeFrom += pieceBytes;
      if (stream.queuedBytes === 0) this.#waiting.push(stream);
      stream.pieces.push({ from, to: this.#freeFrom });
      stream.queuedBytes += pieceBytes;
      while (stream.pieces.length > PIECES_MAX) this.#hashBatch(stream);
      rest = rest.subarray(pieceBytes - tailBytes);
      tailBytes = 0;
    }
    stream.tail.set(rest, tailBytes);
  }

  /** Appends the padding and the bit length (RFC 1321, 3.1 and 3.2), and returns the digest. */
  #finish(stream: Stream): Buffer {
    const padding = Buffer.alloc(BLOCK_BYTES - ((stream.sizeBytes + 8) % BLOCK_BYTES) + 8);
    padding[0] = 0x80;
    padding.writeBigUInt64LE(8n * BigInt(stream.sizeBytes), padding.length - 8);
    this.#update(stream, padding);
    while (stream.queuedBytes > 0) this.#hashBatch(stream);
    return Buffer.from(stream.state.buffer);
  }

  /** Advances one MD5 stream per SIMD lane: `urgent`, and those with the most queued bytes. */
  #hashBatch(urgent?: Stream): void {
    const need = (stream: Stream): number => (stream === urgent ? Infinity : stream.queuedBytes);
    const waiting = this.#waiting.sort((a, b) => need(b) - need(a));
    this.#advance(waiting.slice(0, LANES));
    this.#waiting = waiting.filter(({ queuedBytes }) => queuedBytes > 0);
    if (this.#waiting.length === 0) this.#freeFrom = INPUT_OFFSET;
  }

  #advance(streams: readonly Stream[]): void {
    const words = this.#words;
    let lengthBytes = BATCH_BYTES;
    // Point all SIMD lanes at address 0, so that the unused ones still read valid memory.
    words.fill(0, SOURCES, SOURCES + LANES);
    streams.forEach(({ state, pieces }, lane) => {
      const { from, to } = required(pieces[0], 'piece');
      lengthBytes = Math.min(lengthBytes, to - from);
      words[SOURCES + lane] = from;
      for (let at = 0; at < 4; at += 1) words[STATES + at * LANES + lane] = state[at] as number;
    });
    if (streams.length === 1) this.#kernel.md5x1(lengthBytes);
    else if (streams.length <= 4) this.#kernel.md5x4(lengthBytes);
    else this.#kernel.md5x8(lengthBytes);
    streams.forEach((stream, lane) => {
      const piece = required(stream.pieces[0], 'piece');
      piece.from += lengthBytes;
      if (piece.from === piece.to) stream.pieces.shift();
      stream.queuedBytes -= lengthBytes;
      for (let at = 0; at < 4; at += 1)
        stream.state[at] = words[STATES + at * LANES + lane] as number;
    });
  }
}
