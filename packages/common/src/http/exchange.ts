import type { ClientRequest, IncomingMessage } from 'node:http';

import type { ByteSink, ByteSource } from '../byte-source';
import type { Clock } from '../clock';
import { offAbort, onAbort } from '../on-abort';
import { StoreError } from '../store-error';

export interface HttpAnswer {
  readonly status: number;
  readonly headers: Readonly<Record<string, string | string[] | undefined>>;
  readonly body: Buffer;
}

/** A body whose length is known, but which need not be in memory. */
export interface StreamedBody {
  readonly sizeBytes: number;
  readonly source: ByteSource;
}

export interface HttpLimits {
  /** For the whole exchange, from the connection to the last byte of the answer. */
  readonly timeoutMs: number;
  /**
   * Counts only the time in which the peer neither takes nor sends a byte, as a frozen process
   * whose kernel keeps the connection open. For bodies that may take any time.
   */
  readonly isIdleTimeout?: boolean;
  /** Default: 64 MiB. */
  readonly answerBytesMax?: number | undefined;
  /** Resolves at the status line, with an empty body. The rest gets a moment to arrive. */
  readonly ignoresAnswerBody?: boolean;
  /** Takes the body of an answer below 300 as it arrives, whatever its size. Its errors end it. */
  readonly answerSink?: ByteSink | undefined;
  /** Gets the head of such an answer before `answerSink` gets a byte. It must not throw. */
  readonly onAnswer?: ((head: Omit<HttpAnswer, 'body'>) => void) | undefined;
  readonly clock: Clock;
  readonly signal?: AbortSignal | undefined;
}

const ANSWER_BYTES_MAX = 64 * 1024 * 1024;
/** The caller has gone on, so a peer that is slow to end its answers would collect sockets. */
const IGNORED_BODY_MS_MAX = 100;

/**
 * Sends the body of a request that was opened, and receives the answer. An answer that comes before
 * the end of the body, such as a refusal, ends the request. Errors: those of `sendHttp`.
 */
export class Exchange {
  readonly #request: ClientRequest;
  readonly #limits: HttpLimits;
  readonly #clock: Clock;
  readonly #answer: Promise<HttpAnswer>;
  /** Null when the exchange has ended. */
  #settle: { resolve(answer: HttpAnswer): void; reject(error: unknown): void } | null = null;
  #isBodySent = false;
  #isAnswering = false;
  #stopSource: ((reason: Error) => void) | null = null;
  /** The start of the time that counts for the timeout. Null while the peer waits for us. */
  #sinceMs: number | null;
  #cancelTimer: () => void;

  constructor(request: ClientRequest, limits: HttpLimits) {
    this.#request = request;
    this.#limits = limits;
    this.#clock = limits.clock;
    this.#answer = new Promise((resolve, reject) => (this.#settle = { resolve, reject }));
    this.#sinceMs = this.#clock.monotonicMs();
    this.#cancelTimer = this.#clock.schedule(limits.timeoutMs, this.#checkTime);
    onAbort(limits.signal, this.#cancel);
    // Afterwards, the response says whether it is complete.
    request.on('error', (error) => this.#isAnswering || this.#fail(connectionError(error)));
    request.on('response', (response) => {
      try {
        this.#receive(response);
      } catch (error) {
        this.#fail(error);
      }
    });
  }

  run(body: Buffer | StreamedBody | undefined): Promise<HttpAnswer> {
    if (body === undefined || Buffer.isBuffer(body)) {
      this.#isBodySent = true;
      this.#request.end(body);
    } else {
      void this.#stream(body).catch((error: unknown) => this.#isAnswering || this.#fail(error));
    }
    return this.#answer;
  }

  async #stream({ sizeBytes, source }: StreamedBody): Promise<void> {
    let sentBytes = 0;
    this.#waitFor('source');
    await source.readInto((chunk) => {
      sentBytes += chunk.length;
      return chunk.length === 0 ? undefined : this.#write(chunk);
    });
    if (sentBytes !== sizeBytes) {
      throw new StoreError('INTERNAL', { reason: 'length of the body', sentBytes, sizeBytes });
    }
    this.#isBodySent = true;
    this.#waitFor('peer');
    this.#request.end();
  }

  /** Resolves when the system has taken the bytes, because the source uses the memory again. */
  #write(chunk: Uint8Array): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#stopSource = reject;
      if (this.#settle === null || this.#isAnswering) {
        this.#stop();
        return;
      }
      this.#waitFor('peer');
      this.#request.write(chunk, (error) => {
        if (error != null) return;
        this.#waitFor('source');
        resolve();
      });
    });
  }

  #receive(response: IncomingMessage): void {
    this.#isAnswering = true;
    this.#stop();
    this.#waitFor('peer');
    const { answerBytesMax = ANSWER_BYTES_MAX, ignoresAnswerBody = false } = this.#limits;
    const { statusCode: status = 0, headers } = response;
    if (ignoresAnswerBody) {
      this.#settle?.resolve({ status, headers, body: Buffer.alloc(0) });
      this.#cancelTimer();
      this.#cancelTimer = this.#clock.schedule(IGNORED_BODY_MS_MAX, this.#cancel);
    }
    const sink = status < 300 ? this.#limits.answerSink : undefined;
    if (sink !== undefined) this.#limits.onAnswer?.({ status, headers });
    const chunks: Buffer[] = [];
    let bytes = 0;
    let taking: Promise<void> | undefined;
    response.on('data', (chunk: Buffer) => {
      this.#waitFor('peer');
      if (sink !== undefined) {
        taking = this.#hand(chunk, sink, response);
        return;
      }
      bytes += chunk.length;
      if (bytes > answerBytesMax) {
        this.#fail(new StoreError('OVERLOADED', { reason: 'the answer is too long' }));
      } else {
        chunks.push(chunk);
      }
    });
    response.on('error', (error) => this.#fail(connectionError(error)));
    response.on('aborted', () => this.#fail(unavailable('the answer was cut short')));
    const finish = (): void => {
      this.#settle?.resolve({ status, headers, body: Buffer.concat(chunks) });
      this.#end();
      // The connection cannot be used again, because the rest of the body would follow.
      if (!this.#isBodySent) this.#request.destroy();
    };
    response.on('end', () => (taking === undefined ? finish() : void taking.then(finish)));
  }

  /** Stops the peer until the sink has taken the chunk. Never rejects. */
  async #hand(chunk: Buffer, sink: ByteSink, response: IncomingMessage): Promise<void> {
    try {
      const taken = sink(chunk);
      if (taken === undefined) return;
      response.pause();
      this.#waitFor('source');
      await taken;
      this.#waitFor('peer');
      response.resume();
    } catch (error) {
      this.#fail(error);
    }
  }

  #waitFor(side: 'peer' | 'source'): void {
    if (this.#limits.isIdleTimeout !== true) return;
    this.#sinceMs = side === 'peer' ? this.#clock.monotonicMs() : null;
  }

  readonly #checkTime = (): void => {
    const spentMs = this.#sinceMs === null ? 0 : this.#clock.monotonicMs() - this.#sinceMs;
    const leftMs = this.#limits.timeoutMs - spentMs;
    if (leftMs <= 0) this.#fail(new StoreError('TIMEOUT'));
    else this.#cancelTimer = this.#clock.schedule(leftMs, this.#checkTime);
  };

  readonly #cancel = (): void =>
    this.#fail(new StoreError('CANCELLED', {}, this.#limits.signal?.reason));

  #fail(error: unknown): void {
    this.#settle?.reject(error);
    this.#end();
    this.#request.destroy();
  }

  #end(): void {
    this.#settle = null;
    this.#cancelTimer();
    offAbort(this.#limits.signal, this.#cancel);
    this.#stop();
  }

  /** Ends the wait of the source of the body, if it still waits. */
  #stop(): void {
    this.#stopSource?.(unavailable('the request has ended'));
  }
}

function unavailable(reason: string, cause?: Error): StoreError {
  return new StoreError('UNAVAILABLE', { reason }, cause);
}

/** When all addresses of a name refuse, Node's error has a code but no message. */
function connectionError(error: NodeJS.ErrnoException): StoreError {
  return unavailable(error.message || String(error.code), error);
}
