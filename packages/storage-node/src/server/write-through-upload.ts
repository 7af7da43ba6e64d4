import type { ShardAttributes } from '@azimuth/cluster-client';
import { firstBytes, StoreError } from '@azimuth/common';
import type { Clock } from '@azimuth/common';

import type { BodySink, ShardUpload } from '../store/shard-store';

/** All uploads of the process receive into this buffer; `fill` copies from it before it returns. */
const receiveBuffer = Buffer.allocUnsafeSlow(256 * 1024);
/** Most bytes that an upload reads before taking write buffers, so an idle one takes none. */
const FIRST_PIECE_BYTES = 2 * 1024;
/** How long an upload may keep its write buffers, so that a stalled one cannot starve others. */
const HOLD_MS_MAX = 1_000;
/** A shared abort reason. Without one, each abort builds an exception with a stack trace. */
const CLOSED = new StoreError('CANCELLED');

export interface WriteThroughOptions {
  /** The upload to write to. Pass the mode `flushable` to `beginPut`, so that `flush` works. */
  readonly upload: ShardUpload;
  readonly attributes: ShardAttributes;
  /** Waits for write buffer memory. Resolves with the function that releases it. */
  readonly acquire: (signal: AbortSignal) => Promise<() => void>;
  readonly clock: Clock;
}

/**
 * Receives a shard without reserving memory for the whole upload. A gateway sends one block
 * whenever its client has filled a stripe. This sink acquires memory when a block begins, and
 * writes the block to the disk when it ends. So a slow client costs no buffer between two blocks.
 */
export class WriteThroughUpload implements BodySink {
  readonly #options: WriteThroughOptions;
  readonly #closed = new AbortController();
  #held: { readonly release: () => void; readonly cancelTimer: () => void } | null = null;
  #flushing: Promise<void> = Promise.resolve();
  #resuming: Promise<void> = Promise.resolve();
  #failure: Error | null = null;

  constructor(options: WriteThroughOptions) {
    this.#options = options;
  }

  writeBuffer(): Uint8Array {
    const { upload, attributes } = this.#options;
    const restBytes = attributes.blockBytes - (upload.receivedBytes % attributes.blockBytes);
    const bytesMax = this.#held === null ? FIRST_PIECE_BYTES : Infinity;
    return firstBytes(receiveBuffer, Math.min(restBytes, bytesMax));
  }

  fill(count: number): Promise<void> | undefined {
    if (this.#failure !== null) throw this.#failure;
    const bytes = receiveBuffer.subarray(0, count);
    if (this.#held !== null) return this.#copy(bytes);
    this.#resuming = this.#resume(Buffer.from(bytes)).catch((error: unknown) => {
      this.#failure = error as Error;
    });
    return this.#resuming;
  }

  /** Completes the upload, and resolves when the shard is durable. See `ShardUpload.finish`. */
  async finish(): Promise<void> {
    await this.#resuming;
    if (this.#failure !== null) throw this.#failure;
    this.#held?.cancelTimer();
    await this.#options.upload.finish();
  }

  /** Releases the memory. Call it when the upload has ended. Never rejects. */
  async close(): Promise<void> {
    this.#closed.abort(CLOSED);
    await this.#resuming;
    this.#flush();
  }

  async #resume(firstPiece: Uint8Array): Promise<void> {
    const { acquire, clock } = this.#options;
    await this.#flushing;
    const release = await acquire(this.#closed.signal);
    this.#held = { release, cancelTimer: clock.schedule(HOLD_MS_MAX, () => this.#flush()) };
    await this.#copy(firstPiece);
  }

  #copy(bytes: Uint8Array): Promise<void> | undefined {
    const { upload, attributes } = this.#options;
    let backpressure: Promise<void> | undefined;
    for (let from = 0; from < bytes.length;) {
      const writeBuffer = upload.writeBuffer();
      const piece = bytes.subarray(from, from + writeBuffer.length);
      writeBuffer.set(piece);
      from += piece.length;
      backpressure = upload.fill(piece.length);
    }
    const { receivedBytes } = upload;
    if (receivedBytes % attributes.blockBytes === 0 && receivedBytes < attributes.shardSizeBytes)
      this.#flush();
    return backpressure;
  }

  #flush(): void {
    if (this.#held === null) return;
    const { release, cancelTimer } = this.#held;
    this.#held = null;
    cancelTimer();
    this.#flushing = this.#options.upload.flush().then(release);
  }
}
