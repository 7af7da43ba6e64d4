import { StoreError } from '@azimuth/common';
import type { Clock } from '@azimuth/common';
import { CHANNEL_BACKOFF, HandshakeTimer } from '@azimuth/rpc';
import type {
  CallOptions,
  Channel,
  ChannelOptions,
  ClientCall,
  ResponseListener,
} from '@azimuth/rpc';

import { verifyCertificate } from '../certificates';
import type { TcpStack } from '../tcp-stack';
import type { Frame } from './frame';
import { Session } from './session';
import { Stream } from './stream';

/** Reconnect backoff growth: https://github.com/grpc/grpc/blob/master/doc/connection-backoff.md */
const BACKOFF_MULTIPLIER = 1.6;
const BACKOFF_JITTER = 0.2;

type State =
  | { readonly kind: 'idle' | 'connecting' | 'closed' }
  | { readonly kind: 'ready'; readonly session: Session }
  | { readonly kind: 'backoff'; readonly cancel: () => void };

type Waiter = (outcome: Session | string) => void;

/** A channel with the connectivity states of the `pick_first` policy of grpc-js. */
export class SimulatedChannel implements Channel {
  readonly handshakeTimer: HandshakeTimer;
  readonly #tcp: TcpStack;
  readonly #clock: Clock;
  readonly #options: ChannelOptions;
  readonly #waiters = new Set<Waiter>();
  #state: State = { kind: 'idle' };
  /** Why the last connection attempt failed. While this is set, calls fail at once. */
  #failure: string | null = null;
  #lastId = 0;

  constructor(tcp: TcpStack, options: ChannelOptions) {
    this.#tcp = tcp;
    this.#clock = tcp.process.clock;
    this.#options = options;
    this.handshakeTimer = options.handshakeTimer ?? new HandshakeTimer(this.#clock);
  }

  connect(timeoutMs: number, { failsFast }: { readonly failsFast: boolean }): Promise<void> {
    if (this.#state.kind === 'ready') return Promise.resolve();
    return new Promise((resolve, reject) => {
      const cancel = this.#clock.schedule(timeoutMs, () => reject(new StoreError('TIMEOUT')));
      const waiter: Waiter = (outcome) => {
        if (typeof outcome === 'string' && !failsFast && this.#state.kind !== 'closed') {
          this.#waiters.add(waiter);
          return;
        }
        cancel();
        if (typeof outcome === 'string') reject(new StoreError('UNAVAILABLE'));
        else resolve();
      };
      this.#awaitSession(waiter);
    });
  }

  startCall(path: string, options: CallOptions, listener: ResponseListener): ClientCall {
    const { headers = {}, timeoutMs } = options;
    const id = (this.#lastId += 1);
    const start = { kind: 'start', id, path, headers, timeoutMs } as const;
    const unsent: Frame[] = [start];
    let session: Session | null = null;
    const stream = new Stream(start, this.#clock, {
      send: (frame) => {
        if (session !== null) session.send(frame);
        else if (frame.kind === 'end') this.#waiters.delete(waiter);
        else unsent.push(frame);
      },
      onMessage: (message) => listener.onMessage(message),
      onEnd: (status) => {
        session?.remove(id);
        listener.onStatus(status);
      },
    });
    const waiter: Waiter = (outcome) => {
      if (typeof outcome === 'string') {
        stream.disconnect(outcome);
        return;
      }
      session = outcome;
      session.add(id, stream);
      for (const frame of unsent.splice(0)) session.send(frame);
    };
    this.#awaitSession(waiter);
    return stream;
  }

  close(): void {
    const state = this.#state;
    this.#state = { kind: 'closed' };
    this.#settle('the channel is closed');
    if (state.kind === 'backoff') state.cancel();
    // Like grpc-js, end only an established connection, and let a pending handshake run on.
    if (state.kind === 'ready') state.session.drain();
  }

  #awaitSession(waiter: Waiter): void {
    if (this.#state.kind === 'idle') this.#attempt(CHANNEL_BACKOFF.baseMs);
    if (this.#state.kind === 'ready') waiter(this.#state.session);
    else if (this.#failure !== null) waiter(this.#failure);
    else this.#waiters.add(waiter);
  }

  #settle(outcome: Session | string): void {
    this.#failure = typeof outcome === 'string' ? outcome : null;
    const waiters = [...this.#waiters];
    this.#waiters.clear();
    for (const waiter of waiters) waiter(outcome);
  }

  /** Starts a connection attempt. As in grpc-js, only the kernel times out the TCP handshake. */
  #attempt(backoffMs: number): void {
    const { tls, pingIntervalMs } = this.#options;
    const startedMs = this.#clock.monotonicMs();
    let endHandshake: ((isComplete: boolean) => void) | undefined;
    const connection = this.#tcp.connect<Frame>(this.#options, {
      onOpen: () => {
        endHandshake = this.handshakeTimer.start(() => session.destroy('handshake timed out'));
        session.send({ kind: 'clientHello', certPem: tls.certPem });
      },
      onMessage: (frame) => {
        if (frame.kind === 'serverHello') {
          endHandshake?.(true);
          this.#authenticate(session, frame);
        } else session.receive(frame);
      },
      onImpaired: () => session.keepAlive(),
      onClose: (error) => session.destroy(error?.message ?? 'connection dropped'),
    });
    const session: Session = new Session(connection, {
      pingIntervalMs,
      pingsWithoutCalls: false,
      onDestroyed: (reason) => {
        endHandshake?.(false);
        if (this.#state.kind === 'ready') this.#state = { kind: 'idle' };
        if (this.#state.kind === 'connecting') this.#backOff(reason, startedMs, backoffMs);
      },
    });
    this.#state = { kind: 'connecting' };
  }

  #authenticate(session: Session, hello: Extract<Frame, { kind: 'serverHello' }>): void {
    const { tls, checkPeer } = this.#options;
    const certificate = verifyCertificate(hello.certPem, tls.caPem, this.#clock.wallMs());
    if (certificate === null || checkPeer(certificate) !== undefined || !hello.isAccepted) {
      session.destroy('certificate rejected');
    } else if (this.#state.kind === 'closed') {
      session.drain();
    } else {
      this.#state = { kind: 'ready', session };
      this.#settle(session);
    }
  }

  /** Schedules a reconnect. The backoff counts from the start of the failed attempt. */
  #backOff(reason: string, startedMs: number, backoffMs: number): void {
    const jitter = 1 + BACKOFF_JITTER * (2 * this.#tcp.random.next() - 1);
    const delayMs = Math.max(0, startedMs + backoffMs * jitter - this.#clock.monotonicMs());
    const cancel = this.#clock.schedule(delayMs, () => {
      this.#attempt(Math.min(backoffMs * BACKOFF_MULTIPLIER, CHANNEL_BACKOFF.maxMs));
    });
    this.#state = { kind: 'backoff', cancel };
    this.#settle(reason);
  }
}
