import type { Logger } from '@azimuth/common';
import type { Frames, MetadataHandlers } from '@azimuth/proto';

import type { PeerIdentity } from './identity';
import { peerOf } from './rpc-server';
import { FRAMES_BYTES_MAX, PREFACE_HEADER } from './session-client';
import { toServiceError } from './status';

/** Most concurrent requests of one stream. At this limit, the server stops reading the stream. */
const CONCURRENCY_MAX = 8_192;

/**
 * Handles the body of one frame and returns the response body. Failures must be encoded in the
 * response. A rejected promise ends the stream.
 */
export type SessionHandler = (body: Buffer, peer: PeerIdentity) => Promise<Buffer>;

type SessionCall = Parameters<MetadataHandlers['Session']>[0];
type AnswerFrame = { readonly id: number; readonly body: Buffer };

/**
 * The server side of `Metadata/Session`. Requests run concurrently. All responses of one event-loop
 * turn are sent in one message. When a caller does not read its responses, the server stops reading
 * its requests.
 */
export function serveSession(
  call: SessionCall,
  handler: SessionHandler,
  options: { readonly logger: Logger; readonly concurrencyMax?: number },
): void {
  new SessionServer(call, handler, options.logger, options.concurrencyMax ?? CONCURRENCY_MAX);
}

/** Returns the bytes with which the caller has opened the session; null without any. */
export function prefaceOf(call: SessionCall): Buffer | null {
  const [preface] = call.metadata.get(PREFACE_HEADER);
  return Buffer.isBuffer(preface) ? preface : null;
}

class SessionServer {
  readonly #call: SessionCall;
  readonly #handler: SessionHandler;
  readonly #logger: Logger;
  readonly #concurrencyMax: number;
  readonly #peer: PeerIdentity;
  #answers: AnswerFrame[] = [];
  #inWork = 0;
  #isFlushScheduled = false;
  #isWriting = false;
  #isOver = false;

  constructor(call: SessionCall, handler: SessionHandler, logger: Logger, concurrencyMax: number) {
    this.#call = call;
    this.#handler = handler;
    this.#logger = logger;
    this.#concurrencyMax = concurrencyMax;
    this.#peer = peerOf(call);
    call.on('data', (frames: Frames) => this.#receive(frames));
    call.on('end', () => this.#finish());
    call.on('cancelled', () => {
      this.#isOver = true;
    });
    call.on('error', () => {
      this.#isOver = true;
    });
  }

  #receive({ frames }: Frames): void {
    for (const { id, body } of frames) {
      this.#inWork += 1;
      this.#handler(body, this.#peer).then(
        (answer) => this.#answer({ id, body: answer }),
        (error: unknown) => this.#break(error),
      );
    }
    if (this.#inWork >= this.#concurrencyMax) this.#call.pause();
  }

  #answer(frame: AnswerFrame): void {
    if (this.#isOver) return;
    this.#answers.push(frame);
    this.#scheduleFlush();
  }

  #scheduleFlush(): void {
    if (this.#isFlushScheduled) return;
    this.#isFlushScheduled = true;
    setImmediate(() => {
      this.#isFlushScheduled = false;
      this.#flush();
    });
  }

  /** New responses wait while one message is being written. So batches grow with the load. */
  #flush(): void {
    if (this.#isOver) {
      this.#answers = [];
      return;
    }
    if (this.#answers.length > 0 && !this.#isWriting) {
      const batch = this.#takeBatch();
      this.#inWork -= batch.length;
      this.#isWriting = true;
      this.#call.write({ frames: batch }, () => {
        this.#isWriting = false;
        if (this.#answers.length > 0) this.#scheduleFlush();
      });
    }
    if (this.#inWork < this.#concurrencyMax && this.#call.isPaused()) this.#call.resume();
  }

  #takeBatch(): AnswerFrame[] {
    let batchBytes = 0;
    let count = 0;
    for (const { body } of this.#answers) {
      if (count > 0 && batchBytes + body.length > FRAMES_BYTES_MAX) break;
      batchBytes += body.length;
      count += 1;
    }
    const batch = this.#answers.slice(0, count);
    this.#answers = this.#answers.slice(count);
    return batch;
  }

  /**
   * Ends the stream after a handler rejected, which is a bug. The caller learns that the remaining
   * responses are lost.
   */
  #break(error: unknown): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#logger.error({ error, peer: this.#peer.nodeId }, 'session handler failed');
    this.#call.emit('error', toServiceError(error));
  }

  #finish(): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#call.end();
  }
}
