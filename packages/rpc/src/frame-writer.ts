import type { Clock } from '@azimuth/common';

import type { MessageWriter } from './transport';

/** Maximum total size of the frames batched into one RPC message. Far below the transport limit. */
export const FRAMES_BYTES_MAX = 4 * 1024 * 1024;

interface Frame {
  readonly id: number;
  readonly body: Buffer;
}

type FrameStream = MessageWriter<{ frames: Frame[] }>;

/**
 * Sends all frames of one event-loop turn in one message. New frames wait while a message is being
 * written, so batches grow with the load. The owner of the stream handles its failure.
 */
export class FrameWriter {
  readonly #clock: Clock;
  readonly #take: (frame: Frame) => boolean;
  #stream: FrameStream | null = null;
  #waiting: Frame[] = [];
  #isFlushScheduled = false;
  #isWriting = false;

  /** @param take is called when a frame leaves the queue. False drops the frame. */
  constructor(clock: Clock, take: (frame: Frame) => boolean) {
    this.#clock = clock;
    this.#take = take;
  }

  /** Writes to `stream` from now on. Frames wait while it is null. */
  use(stream: FrameStream | null): void {
    this.#stream = stream;
    this.#isWriting = false;
    this.#scheduleFlush();
  }

  push(frame: Frame): void {
    this.#waiting.push(frame);
    this.#scheduleFlush();
  }

  clear(): void {
    this.#waiting = [];
  }

  #scheduleFlush(): void {
    if (this.#isFlushScheduled || this.#waiting.length === 0) return;
    this.#isFlushScheduled = true;
    this.#clock.defer(() => {
      this.#isFlushScheduled = false;
      this.#flush();
    });
  }

  #flush(): void {
    const stream = this.#stream;
    if (stream === null || this.#isWriting) return;
    const frames = this.#takeBatch();
    if (frames.length === 0) return;
    this.#isWriting = true;
    stream.write({ frames }, () => {
      if (this.#stream !== stream) return;
      this.#isWriting = false;
      this.#scheduleFlush();
    });
  }

  /** The next message: frames from the head of the queue, up to FRAMES_BYTES_MAX. */
  #takeBatch(): Frame[] {
    const batch: Frame[] = [];
    let batchBytes = 0;
    let taken = 0;
    for (const frame of this.#waiting) {
      if (batch.length > 0 && batchBytes + frame.body.length > FRAMES_BYTES_MAX) break;
      taken += 1;
      if (!this.#take(frame)) continue;
      batchBytes += frame.body.length;
      batch.push(frame);
    }
    this.#waiting = this.#waiting.slice(taken);
    return batch;
  }
}
