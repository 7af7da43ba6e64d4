import { backoffMs, formatAddress, StoreError } from '@azimuth/common';
import type { Clock, Random } from '@azimuth/common';

import { FRAMES_BYTES_MAX, FrameWriter } from './frame-writer';
import type { Frames__Output as Frames } from './gen/azimuth/metadata/v1/Frames';
import { HandshakeTimer } from './handshake-timer';
import { KEEPALIVE_INTERVAL_MS, KEEPALIVE_TIMEOUT_MS } from './limits';
import { RpcClient } from './rpc-client';
import type { PeerAddress } from './rpc-client';
import { metadataService } from './services';
import type { ClientCall } from './transport';

const IN_FLIGHT_CALLS_MAX = 8_192;
const IN_FLIGHT_BYTES_MAX = 64 * 1024 * 1024;
const RECONNECT_BACKOFF = { baseMs: 100, maxMs: 1_000 };
const RECONNECT_DELAY_MS_MIN = 20;
/** A connection closes after this long without calls. Also the gRPC keepalive interval. */
const IDLE_MS = 30_000;
/** A response that is this late makes the client ping the peer (C5). */
const OVERDUE_MS = 200;

/** The frame id of a ping, to which the server responds at once, without its handler. */
export const PING_ID = 0;
const PING = { id: PING_ID, body: Buffer.alloc(0) };

export const PREFACE_HEADER = 'azimuth-preface-bin';

export interface SessionClientOptions {
  /** Returns opaque bytes to send as a header of each new gRPC stream. */
  readonly preface?: () => Buffer;
  readonly clock: Clock;
  readonly random: Random;
  readonly inFlightCallsMax?: number;
}

interface Pending {
  readonly bodyBytes: number;
  readonly resolve: (body: Buffer) => void;
  readonly reject: (error: StoreError) => void;
  cancelTimer: () => void;
  isSent: boolean;
}

type MetadataStub = RpcClient<typeof metadataService>;

type State =
  | { readonly kind: 'idle' }
  /** `error` is why the previous connection or attempt failed; null on the first attempt. */
  | {
      readonly kind: 'connecting';
      readonly stub: MetadataStub;
      readonly error: StoreError | null;
    }
  | { readonly kind: 'open'; readonly stub: MetadataStub; readonly stream: ClientCall<Frames> }
  | { readonly kind: 'waiting'; readonly error: StoreError; readonly cancelTimer: () => void }
  | { readonly kind: 'closed' };

/**
 * The client side of `Metadata/Session`: one long-lived stream to one metadata node. All calls of
 * one event loop iteration are sent in one message.
 *
 * C1 A call ends exactly once: with its response, or UNAVAILABLE, TIMEOUT, OVERLOADED or CANCELLED.
 * C2 UNAVAILABLE has `detail.sent`. False means that the body never left this process, so the peer
 *    cannot have acted on it.
 * C3 There are at most `inFlightCallsMax` calls and IN_FLIGHT_BYTES_MAX bytes of bodies at a time.
 * C4 While the peer is known to be unreachable, calls fail at once, so that the caller can try
 *    another. This includes attempts to reconnect: the address of a deleted pod never responds.
 * C5 While a response is overdue, the client pings the peer. If then nothing at all arrives for
 *    KEEPALIVE_TIMEOUT_MS, the peer counts as unreachable. Timely responses need no pings.
 *
 * The client connects at the first call. After that it reconnects by itself, with backoff, until
 * `close`. Without calls for IDLE_MS it closes the connection or stops trying, until the next call.
 */
export class SessionClient {
  readonly #peer: PeerAddress;
  readonly #clock: Clock;
  readonly #random: Random;
  readonly #handshakes: HandshakeTimer;
  readonly #preface: (() => Buffer) | undefined;
  readonly #inFlightCallsMax: number;
  readonly #pending = new Map<number, Pending>();
  #state: State = { kind: 'idle' };
  readonly #outgoing: FrameWriter;
  #inFlightBytes = 0;
  #nextId = 1;
  #attempt = 0;
  /** When a connection was last needed but missing. Reconnecting stops IDLE_MS later. */
  #wantedMs = 0;
  #cancelIdleCheck: () => void = () => undefined;
  #cancelPing: (() => void) | null = null;

  constructor(peer: PeerAddress, options: SessionClientOptions) {
    this.#peer = peer;
    this.#clock = options.clock;
    this.#random = options.random;
    this.#handshakes = new HandshakeTimer(this.#clock);
    this.#outgoing = new FrameWriter(this.#clock, ({ id }) => id === PING_ID || this.#markSent(id));
    this.#preface = options.preface;
    this.#inFlightCallsMax = options.inFlightCallsMax ?? IN_FLIGHT_CALLS_MAX;
  }

  get isConnected(): boolean {
    return this.#state.kind === 'open';
  }

  /**
   * Sends `body` and resolves with the response.
   *
   * @param waitMs how long the server may hold the response back, as part of `timeoutMs`
   * @throws StoreError UNAVAILABLE, TIMEOUT, OVERLOADED, CANCELLED (see C1 to C4 on the class)
   */
  call(body: Buffer, timeoutMs: number, waitMs = 0): Promise<Buffer> {
    const refusal = this.#refusal(body.length);
    if (this.#state.kind !== 'open') this.#wantedMs = this.#clock.monotonicMs();
    if (refusal !== null) return Promise.reject(refusal);
    if (this.#state.kind === 'idle') this.#connect(null);
    const id = this.#nextId;
    this.#nextId += 1;
    return new Promise((resolve, reject) => {
      const wait = (stepMs: number, leftMs: number): (() => void) =>
        this.#clock.schedule(Math.min(stepMs, leftMs), () => {
          this.#ping();
          if (leftMs > stepMs) pending.cancelTimer = wait(KEEPALIVE_INTERVAL_MS, leftMs - stepMs);
          else this.#fail(id, new StoreError('TIMEOUT', { timeoutMs, sent: pending.isSent }));
        });
      const cancelTimer = wait(waitMs + OVERDUE_MS, timeoutMs);
      const bodyBytes = body.length;
      const pending: Pending = { bodyBytes, resolve, reject, cancelTimer, isSent: false };
      this.#pending.set(id, pending);
      this.#inFlightBytes += body.length;
      this.#outgoing.push({ id, body });
    });
  }

  /** Fails the calls in flight with UNAVAILABLE, and keeps the connection. */
  abandonCalls(): void {
    this.#failAll((sent) => new StoreError('UNAVAILABLE', { peer: this.#address(), sent }));
  }

  /** Ends the stream. Calls in flight reject with CANCELLED. */
  close(): void {
    if (this.#state.kind === 'closed') return;
    this.#release();
    this.#state = { kind: 'closed' };
    this.#failAll((sent) => new StoreError('CANCELLED', { sent }));
  }

  #refusal(bodyBytes: number): StoreError | null {
    if (this.#state.kind === 'closed') return new StoreError('CANCELLED', { sent: false });
    const error = 'error' in this.#state ? this.#state.error : null;
    if (error !== null) return new StoreError(error.code, { ...error.detail, sent: false });
    if (bodyBytes > FRAMES_BYTES_MAX) return new StoreError('INVALID_ARGUMENT', { bodyBytes });
    if (
      this.#pending.size >= this.#inFlightCallsMax ||
      this.#inFlightBytes + bodyBytes > IN_FLIGHT_BYTES_MAX
    ) {
      return new StoreError('OVERLOADED', { inFlight: this.#pending.size, sent: false });
    }
    return null;
  }

  #connect(error: StoreError | null): void {
    const stub = new RpcClient(metadataService, this.#peer, {
      pingIntervalMs: IDLE_MS,
      handshakeTimer: this.#handshakes,
    });
    this.#state = { kind: 'connecting', stub, error };
    stub.connect(this.#handshakes.timeoutMs).then(
      () => {
        if (this.#isCurrent(stub)) this.#open(stub);
      },
      (failure: unknown) => {
        if (this.#isCurrent(stub)) this.#lose(failure as StoreError);
      },
    );
  }

  #isCurrent(stub: MetadataStub): boolean {
    return 'stub' in this.#state && this.#state.stub === stub;
  }

  #open(stub: MetadataStub): void {
    const stream = stub.stream('Session', {
      headers: this.#preface === undefined ? {} : { [PREFACE_HEADER]: this.#preface() },
      onMessage: (frames) => {
        if (this.#isCurrent(stub)) this.#receive(frames);
      },
      onEnd: (error) => {
        if (this.#isCurrent(stub)) this.#lose(error ?? new StoreError('UNAVAILABLE'));
      },
    });
    this.#state = { kind: 'open', stub, stream };
    this.#outgoing.use(stream);
    this.#checkIdle();
  }

  /** Closes the connection after an IDLE_MS period without calls. One timer serves all calls. */
  #checkIdle(): void {
    const nextId = this.#nextId;
    this.#cancelIdleCheck = this.#clock.schedule(IDLE_MS, () => {
      if (this.#nextId !== nextId || this.#pending.size > 0) {
        this.#checkIdle();
      } else {
        this.#release();
        this.#state = { kind: 'idle' };
      }
    });
  }

  /** Pings the peer, and drops the connection if nothing arrives in time (C5). */
  #ping(): void {
    if (this.#state.kind !== 'open' || this.#cancelPing !== null) return;
    this.#outgoing.push(PING);
    this.#cancelPing = this.#clock.schedule(KEEPALIVE_TIMEOUT_MS, () => {
      // Wait a little longer: if this process stalled, the reply may still be unread in the socket.
      this.#cancelPing = this.#clock.schedule(OVERDUE_MS / 10, () =>
        this.#lose(new StoreError('TIMEOUT', { peer: this.#address() })),
      );
    });
  }

  #endPing(): void {
    this.#cancelPing?.();
    this.#cancelPing = null;
  }

  /** Marks a call as sent. Returns false when it has timed out in the queue and must be dropped. */
  #markSent(id: number): boolean {
    const pending = this.#pending.get(id);
    if (pending !== undefined) pending.isSent = true;
    return pending !== undefined;
  }

  #receive({ frames }: Frames): void {
    this.#attempt = 0;
    this.#endPing();
    for (const { id, body } of frames) {
      const pending = this.#settle(id);
      pending?.resolve(body);
    }
  }

  #settle(id: number): Pending | undefined {
    const pending = this.#pending.get(id);
    if (pending === undefined) return undefined;
    this.#pending.delete(id);
    this.#inFlightBytes -= pending.bodyBytes;
    pending.cancelTimer();
    return pending;
  }

  #fail(id: number, error: StoreError): void {
    this.#settle(id)?.reject(error);
  }

  #failAll(errorOf: (isSent: boolean) => StoreError): void {
    this.#outgoing.clear();
    this.#endPing();
    for (const [id, pending] of [...this.#pending]) this.#fail(id, errorOf(pending.isSent));
  }

  /**
   * Handles a lost or failed connection. All calls in flight fail, and the client reconnects later.
   */
  #lose(cause: StoreError): void {
    if (this.#state.kind === 'open') this.#wantedMs = this.#clock.monotonicMs();
    this.#release();
    const delayMs =
      RECONNECT_DELAY_MS_MIN + backoffMs(this.#attempt, RECONNECT_BACKOFF, this.#random);
    this.#attempt += 1;
    // Report a refused identity as such. Every other cause means that the peer is unreachable.
    const isRefusal = cause.code === 'UNAUTHENTICATED' || cause.code === 'PERMISSION_DENIED';
    const code = isRefusal ? cause.code : 'UNAVAILABLE';
    const detail = { peer: this.#address(), cause: cause.code };
    const error = new StoreError(code, detail, cause);
    const cancelTimer = this.#clock.schedule(delayMs, () => {
      if (this.#clock.monotonicMs() - this.#wantedMs < IDLE_MS) this.#connect(error);
      else this.#state = { kind: 'idle' };
    });
    this.#state = { kind: 'waiting', error, cancelTimer };
    this.#failAll((sent) => new StoreError(code, { ...detail, sent }, cause));
  }

  #release(): void {
    const state = this.#state;
    this.#cancelIdleCheck();
    this.#endPing();
    this.#outgoing.use(null);
    if (state.kind === 'waiting') state.cancelTimer();
    if (state.kind === 'open') state.stream.cancel();
    if (state.kind === 'open' || state.kind === 'connecting') state.stub.close();
  }

  #address(): string {
    return formatAddress(this.#peer);
  }
}
