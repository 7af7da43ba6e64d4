import type { Buffer } from 'node:buffer';

import { assert } from '@azimuth/common';
import type { ByteSink, ByteSource, Clock } from '@azimuth/common';
import { S3Error } from '@azimuth/s3-protocol';

/** The minimum upload rate. Slower uploads time out, because they tie up memory and sockets. */
export interface MinimumProgress {
  readonly windowMs: number;
  /** Bytes that must arrive every `windowMs`, unless the gateway is applying backpressure. */
  readonly bytes: number;
}

export const DEFAULT_MINIMUM_PROGRESS: MinimumProgress = { windowMs: 30_000, bytes: 30 * 1024 };

/** The source of the bytes: Node's IncomingMessage, or a `WireBody` that bypasses the parser. */
export interface IncomingStream {
  readonly complete: boolean;
  readonly destroyed: boolean;
  on(event: 'data', listener: (chunk: Buffer) => void): unknown;
  on(event: 'end' | 'close', listener: () => void): unknown;
  off(event: 'data', listener: (chunk: Buffer) => void): unknown;
  off(event: 'end' | 'close', listener: () => void): unknown;
  pause(): unknown;
  resume(): unknown;
}

/**
 * The bytes of a request as the socket delivers them, with back-pressure and without copies.
 *
 * Node's own `requestTimeout` would cut every upload that takes longer, even one that flows
 * steadily. So it is off, and this class watches the progress instead.
 */
export class IncomingBody implements ByteSource {
  readonly #request: IncomingStream;
  readonly #clock: Clock;
  readonly #progress: MinimumProgress;
  readonly #onStart: () => void;
  #receivedBytes = 0;
  #isStarted = false;
  #stopError: S3Error | null = null;
  #failReading: (error: S3Error) => void = () => undefined;

  /** @param onStart called before the first read, so that the caller can send `100 Continue`. */
  constructor(
    request: IncomingStream,
    clock: Clock,
    progress: MinimumProgress,
    onStart: () => void,
  ) {
    this.#request = request;
    this.#clock = clock;
    this.#progress = progress;
    this.#onStart = onStart;
  }

  get receivedBytes(): number {
    return this.#receivedBytes;
  }

  /** True when every byte has arrived, even if it is not read yet. */
  get isComplete(): boolean {
    return this.#request.complete;
  }

  get isStarted(): boolean {
    return this.#isStarted;
  }

  /** Streams the body. @throws S3Error IncompleteBody on disconnect, RequestTimeout if too slow */
  readInto(sink: ByteSink): Promise<void> {
    assert(!this.#isStarted, 'a request body is read once');
    this.#isStarted = true;
    this.#onStart();
    return this.#receive(sink);
  }

  /**
   * Drains the rest of the body, so that a connection reset does not discard the response. Resolves
   * to false if more than `bytesMax` bytes follow, or on a timeout.
   */
  async discard(bytesMax: number): Promise<boolean> {
    this.#isStarted = true;
    let droppedBytes = 0;
    try {
      await this.#receive((chunk) => {
        droppedBytes += chunk.length;
        if (droppedBytes > bytesMax) throw new S3Error('EntityTooLarge');
        return undefined;
      });
      return true;
    } catch {
      return false;
    }
  }

  /** Stops waiting for the body. The current read, or the next one, rejects with this error. */
  stop(error: S3Error): void {
    this.#stopError = error;
    this.#failReading(error);
  }

  #receive(sink: ByteSink): Promise<void> {
    return new Promise((resolve, reject) => {
      const request = this.#request;
      let isDone = false;
      let isSinkBusy = false;
      let hasEnded = false;

      const finish = (error?: Error): void => {
        if (isDone) return;
        isDone = true;
        stopWatching();
        request.off('data', onData);
        request.off('end', onEnd);
        request.off('close', onClose);
        if (error === undefined) {
          resolve();
        } else {
          request.pause();
          reject(error);
        }
      };
      const onData = (chunk: Buffer): void => {
        this.#receivedBytes += chunk.length;
        try {
          const wait = sink(chunk);
          if (wait === undefined) return;
          isSinkBusy = true;
          request.pause();
          wait.then(onSinkReady).catch(finish);
        } catch (error) {
          finish(error as Error);
        }
      };
      const onSinkReady = (): void => {
        isSinkBusy = false;
        if (hasEnded) finish();
        else if (!isDone) request.resume();
      };
      const onEnd = (): void => {
        hasEnded = true;
        if (!isSinkBusy) finish();
      };
      // 'close' also follows 'end'. Only a 'close' without 'end' means that bytes are missing.
      const onClose = (): void => {
        if (!hasEnded) finish(new S3Error('IncompleteBody'));
      };
      const stopWatching = this.#watchProgress(
        () => isSinkBusy,
        () => finish(new S3Error('RequestTimeout')),
      );

      if (this.#stopError !== null || (request.destroyed && !request.complete)) {
        finish(this.#stopError ?? new S3Error('IncompleteBody'));
        return;
      }
      this.#failReading = finish;
      request.on('data', onData);
      request.on('end', onEnd);
      request.on('close', onClose);
      request.resume();
    });
  }

  /** Calls `onStall` after a window with too few bytes, unless the sink is busy. */
  #watchProgress(isSinkBusy: () => boolean, onStall: () => void): () => void {
    const { windowMs, bytes } = this.#progress;
    let bytesAtStart = this.#receivedBytes;
    let cancel = (): void => undefined;
    const arm = (): void => {
      cancel = this.#clock.schedule(windowMs, () => {
        const isStalled = !isSinkBusy() && this.#receivedBytes - bytesAtStart < bytes;
        bytesAtStart = this.#receivedBytes;
        if (isStalled) onStall();
        else arm();
      });
    };
    arm();
    return () => cancel();
  }
}
