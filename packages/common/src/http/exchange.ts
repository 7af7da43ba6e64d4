import type { ClientRequest, IncomingMessage } from 'node:http';

import type { ByteSink, ByteSource } from '../byte-source';
import type { Clock } from '../clock';
import { offAbort, onAbort } from '../on-abort';
import { StoreError } from '../store-error';

export interface HttpResponse {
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
  /** Timeout of the entire exchange, from connecting to the last byte of the response. */
  readonly timeoutMs: number;
  /**
   * True to apply `timeoutMs` only to periods in which the peer neither reads nor sends a byte,
   * like a frozen process whose connection stays open. For bodies that may take any time.
   */
  readonly isIdleTimeout?: boolean;
  /** Size limit of a buffered response body. Default: 64 MiB. */
  readonly responseBytesMax?: number | undefined;
  /** True to resolve as soon as the response headers arrive, and discard the body. */
  readonly ignoresResponseBody?: boolean;
  /** Streams the body of a 2xx response, of any size. A sink error fails the exchange. */
  readonly responseSink?: ByteSink | undefined;
  /** Receives a 2xx response's head before `responseSink` gets a byte. Must not throw. */
  readonly onResponse?: ((head: Omit<HttpResponse, 'body'>) => void) | undefined;
  readonly clock: Clock;
  readonly signal?: AbortSignal | undefined;
}

const RESPONSE_BYTES_MAX = 64 * 1024 * 1024;
/** How long an ignored response body may drain, so that a slow peer cannot pile up sockets. */
const IGNORED_BODY_MS_MAX = 100;

/**
 * Sends the body of an opened HTTP request, and receives the response. An early response, such as a
 * rejection, ends the request. Errors: those of `sendHttp`.
 */
export class Exchange {
  readonly #request: ClientRequest;
  readonly #limits: HttpLimits;
  readonly #clock: Clock;
  readonly #response: Promise<HttpResponse>;
  /** Settles the response promise; null once the exchange has ended. */
  #settle: { resolve(response: HttpResponse): void; reject(error: unknown): void } | null = null;
  #isBodySent = false;
  #hasResponseBegun = false;
  #stopSource: ((reason: Error) => void) | null = null;
  /** When the timeout began to run. Null while it is paused for our own source or sink. */
  #sinceMs: number | null;
  #cancelTimer: () => void;

  constructor(request: ClientRequest, limits: HttpLimits) {
    this.#request = request;
    this.#limits = limits;
    this.#clock = limits.clock;
    this.#response = new Promise((resolve, reject) => (this.#settle = { resolve, reject }));
    this.#sinceMs = this.#clock.monotonicMs();
    this.#cancelTimer = this.#clock.schedule(limits.timeoutMs, this.#checkTime);
    onAbort(limits.signal, this.#cancel);
    // Once the response has begun, a broken connection is reported by the response stream.
    request.on('error', (error) => this.#hasResponseBegun || this.#fail(connectionError(error)));
    request.on('response', (response) => {
      try {
        this.#receive(response);
      } catch (error) {
        this.#fail(error);
      }
    });
  }

  run(body: Buffer | StreamedBody | undefined): Promise<HttpResponse> {
    if (body === undefined || Buffer.isBuffer(body)) {
      this.#isBodySent = true;
      this.#request.end(body);
    } else {
      void this.#stream(body).catch(
        (error: unknown) => this.#hasResponseBegun || this.#fail(error),
      );
    }
    return this.#response;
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

  /** Writes a chunk. Resolves once the kernel has it, because the source reuses the buffer. */
  #write(chunk: Uint8Array): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#stopSource = reject;
      if (this.#settle === null || this.#hasResponseBegun) {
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
    this.#hasResponseBegun = true;
    this.#stop();
    this.#waitFor('peer');
    const { responseBytesMax = RESPONSE_BYTES_MAX, ignoresResponseBody = false } = this.#limits;
    const { statusCode: status = 0, headers } = response;
    if (ignoresResponseBody) {
      this.#settle?.resolve({ status, headers, body: Buffer.alloc(0) });
      this.#cancelTimer();
      this.#cancelTimer = this.#clock.schedule(IGNORED_BODY_MS_MAX, this.#cancel);
    }
    const sink = status < 300 ? this.#limits.responseSink : undefined;
    if (sink !== undefined) this.#limits.onResponse?.({ status, headers });
    const chunks: Buffer[] = [];
    let bytes = 0;
    let taking: Promise<void> | undefined;
    response.on('data', (chunk: Buffer) => {
      this.#waitFor('peer');
      if (sink !== undefined) {
        taking = this.#forward(chunk, sink, response);
        return;
      }
      bytes += chunk.length;
      if (bytes > responseBytesMax) {
        this.#fail(new StoreError('OVERLOADED', { reason: 'the response is too long' }));
      } else {
        chunks.push(chunk);
      }
    });
    response.on('error', (error) => this.#fail(connectionError(error)));
    response.on('aborted', () => this.#fail(unavailable('the response was truncated')));
    const finish = (): void => {
      this.#settle?.resolve({ status, headers, body: Buffer.concat(chunks) });
      this.#end();
      // A connection with an unfinished request body cannot be reused.
      if (!this.#isBodySent) this.#request.destroy();
    };
    response.on('end', () => (taking === undefined ? finish() : void taking.then(finish)));
  }

  /** Passes a chunk to the sink, pausing the response until it is consumed. Never rejects. */
  async #forward(chunk: Buffer, sink: ByteSink, response: IncomingMessage): Promise<void> {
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

  /** Rejects the request body's pending write, if any, so that its source stops. */
  #stop(): void {
    this.#stopSource?.(unavailable('the request has ended'));
  }
}

function unavailable(reason: string, cause?: Error): StoreError {
  return new StoreError('UNAVAILABLE', { reason }, cause);
}

/** Wraps a socket error. When all addresses of a name refuse, it has a code but no message. */
function connectionError(error: NodeJS.ErrnoException): StoreError {
  return unavailable(error.message || String(error.code), error);
}
