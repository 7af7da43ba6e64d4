import { EventEmitter } from 'node:events';
import { Buffer } from 'node:buffer';
import type { IncomingMessage } from 'node:http';

import { assert } from '@azimuth/common';

type ParsedStream = Pick<
  IncomingMessage,
  'on' | 'off' | 'pause' | 'resume' | 'read' | 'readableLength' | 'complete' | 'destroyed'
>;

const NO_BYTES = Buffer.alloc(0);

/**
 * A request body of known length. Its first bytes came with the head, so the HTTP parser delivers
 * them. The other bytes come directly from the socket.
 *
 * Emits `data`, `end` and `close` like an IncomingMessage. But a chunk is valid only until its
 * listener returns or, if the listener pauses the body, until `resume`.
 */
export class WireBody extends EventEmitter {
  readonly #parsed: ParsedStream;
  readonly #onResume: () => void;
  #bytesLeft: number;
  #isInParser = true;
  #isFlowing = false;
  #isListening = false;
  /** Bytes that arrived while the body was paused, from the parser or from a read under way. */
  #pending: Buffer | null = null;
  readonly #onParsed = (chunk: Buffer): void => this.#emitBytes(chunk);

  constructor(parsed: ParsedStream, sizeBytes: number, onResume: () => void) {
    super();
    this.#parsed = parsed;
    this.#bytesLeft = sizeBytes;
    this.#onResume = onResume;
    parsed.on('close', () => this.emit('close'));
  }

  get complete(): boolean {
    return this.#bytesLeft === 0 || (this.#isInParser && this.#parsed.complete);
  }

  get destroyed(): boolean {
    return this.#parsed.destroyed;
  }

  get isFlowing(): boolean {
    return this.#isFlowing && this.#pending === null;
  }

  /** Body bytes still to be read from the socket. Valid after `bypassParser`. */
  get missingBytes(): number {
    return this.#bytesLeft - (this.#pending?.length ?? 0);
  }

  /**
   * Stops reading the body through Node's HTTP parser: further socket bytes must go to `take`. Call
   * it when the parser has emitted all its input. Returns false if the parser already has the whole
   * body, or the request is destroyed.
   */
  bypassParser(): boolean {
    assert(this.#isInParser, 'a body leaves the parser once');
    const parsed = this.#parsed;
    if (parsed.complete || parsed.destroyed || this.#bytesLeft <= parsed.readableLength) {
      return false;
    }
    this.#isInParser = false;
    parsed.off('data', this.#onParsed);
    // Pause first, so that a single `read` returns all buffered bytes.
    parsed.pause();
    this.#pending = parsed.read() as Buffer | null;
    return true;
  }

  /** Emits bytes from the socket as body data, or buffers them while the body is paused. */
  take(bytes: Buffer): void {
    if (this.isFlowing) this.#emitBytes(bytes);
    else this.#pending = Buffer.concat([this.#pending ?? NO_BYTES, bytes]);
  }

  emitPending(): void {
    const pending = this.#pending;
    if (pending === null || !this.#isFlowing) return;
    this.#pending = null;
    this.#emitBytes(pending);
  }

  pause(): this {
    this.#isFlowing = false;
    if (this.#isInParser) this.#parsed.pause();
    return this;
  }

  resume(): this {
    this.#isFlowing = true;
    if (this.#isInParser) {
      this.#listen();
      this.#parsed.resume();
      return this;
    }
    this.emitPending();
    if (this.isFlowing) this.#onResume();
    return this;
  }

  #listen(): void {
    if (this.#isListening) return;
    this.#isListening = true;
    this.#parsed.on('data', this.#onParsed);
  }

  #emitBytes(bytes: Buffer): void {
    assert(bytes.length <= this.#bytesLeft, 'bytes beyond the body');
    this.#bytesLeft -= bytes.length;
    this.emit('data', bytes);
    if (this.#bytesLeft === 0) this.emit('end');
  }
}
