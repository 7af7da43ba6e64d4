import { Buffer } from 'node:buffer';

const BUFFER_BYTES = 64 * 1024;
/** Size of the pooled buffers for reading uploads. Large, as each socket read has a fixed cost. */
const LARGE_BUFFER_BYTES = 256 * 1024;
const LARGE_BUFFERS_MAX = 32;

/** A pool of read buffers for the request bodies that bypass the HTTP parser. */
export class BodyBuffers {
  readonly #idle: Buffer[] = [];
  #largeCount = 0;

  /** Returns a buffer, which must later go to `release` or `discard`. */
  take(): Buffer {
    const idle = this.#idle.pop();
    if (idle !== undefined) return idle;
    if (this.#largeCount === LARGE_BUFFERS_MAX) return Buffer.allocUnsafeSlow(BUFFER_BYTES);
    this.#largeCount += 1;
    return Buffer.allocUnsafeSlow(LARGE_BUFFER_BYTES);
  }

  release(buffer: Buffer): void {
    if (buffer.length === LARGE_BUFFER_BYTES) this.#idle.push(buffer);
  }

  /** Drops a buffer from the pool instead of reusing it, because a request may still read it. */
  discard(buffer: Buffer): void {
    if (buffer.length === LARGE_BUFFER_BYTES) this.#largeCount -= 1;
  }
}
