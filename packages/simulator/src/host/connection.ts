import { required } from '@azimuth/common';
import type { HostPort } from '@azimuth/common';

import type { Link } from './link';
import type { SimulatedProcess } from './scheduler';

/** The first retransmission timeout, which doubles, and the number of timeouts until ETIMEDOUT. */
interface Backoff {
  readonly timeoutMs: number;
  readonly count: number;
}

/** Linux's retransmission defaults (tcp(7)): a handshake fails after 127 s, data after 15 min. */
const SYN_BACKOFF: Backoff = { timeoutMs: 1_000, count: 7 };
const DATA_BACKOFF: Backoff = { timeoutMs: 200, count: 16 };
const RETRANSMISSION_MS_MAX = 120_000;

/** The callbacks of one end of a simulated connection. */
export interface ConnectionHandler<Message> {
  /** The peer's kernel has accepted the connection. Only the client's end gets this. */
  onOpen?(): void;
  onMessage(message: Message): void;
  /** Called when packets may start to be delayed or lost. Until then, no keepalives are needed. */
  onImpaired?(): void;
  /** The final event; `error` is null for a clean close. Not called on the end that closes. */
  onClose(error: NodeJS.ErrnoException | null): void;
}

export interface Route {
  readonly local: HostPort;
  readonly remote: HostPort;
  readonly outbound: Link;
  readonly inbound: Link;
}

type Packet =
  | { readonly kind: 'message'; readonly message: unknown }
  | { readonly kind: 'accept'; readonly accept: () => ConnectionHandler<unknown> | null }
  | { readonly kind: 'error'; readonly syscall: string; readonly code: string }
  | { readonly kind: 'open' | 'probe' | 'close' };

const RESET: Packet = { kind: 'error', syscall: 'read', code: 'ECONNRESET' };

/**
 * One end of a reliable, ordered message connection that fails like TCP. Messages are passed by
 * reference. Flow control is left to the layer above.
 *
 * While a link is down, the sender retransmits with exponential backoff. So after a partition
 * heals, a connection can stay silent for as long as the partition lasted, up to two minutes.
 */
export class Connection<Message> {
  readonly process: SimulatedProcess;
  readonly local: HostPort;
  readonly remote: HostPort;
  readonly #route: Route;
  /** The connections that the kernel of this machine knows. */
  readonly #table: Set<Connection<unknown>>;
  #handler: ConnectionHandler<unknown> | null = null;
  #peer: Connection<unknown> | null = null;
  /** Packets that wait for the handshake or for a retransmission; null while packets flow. */
  #unsent: Packet[] | null = null;
  /** Packets on their way to this process, delivered in order. */
  readonly #inbox: Packet[] = [];
  #lastArrivalMs = 0;

  /** Internal: open connections with `TcpStack.connect` and `TcpStack.listen`. */
  constructor(process: SimulatedProcess, route: Route, table: Set<Connection<unknown>>) {
    this.process = process;
    this.local = route.local;
    this.remote = route.remote;
    this.#route = route;
    this.#table = table;
    table.add(this);
  }

  /** True when a ping may be late or lost: a link is cut or slow, or the peer stalled or gone. */
  get isImpaired(): boolean {
    const { outbound, inbound } = this.#route;
    const peer = this.#peer;
    if (peer === null || outbound.isImpaired || inbound.isImpaired) return true;
    const isRetransmitting = this.#unsent !== null || peer.#unsent !== null;
    return isRetransmitting || peer.process.isStalled || !peer.#table.has(peer);
  }

  /** Queues a message, even before the connection is open. Does nothing after its end. */
  send(message: Message): void {
    if (this.#table.has(this)) this.#transmit({ kind: 'message', message });
  }

  /** Closes both directions. The peer first receives what was sent. */
  close(): void {
    this.#end({ kind: 'close' });
  }

  /** Aborts the connection. The peer gets ECONNRESET. */
  reset(): void {
    this.#end(RESET);
  }

  /** Sends a keep-alive probe, which a rebooted peer resets. Returns false if it is lost. */
  probe(): boolean {
    if (!this.#isReachable()) return false;
    if (this.#peer !== null) this.#peer.#resetIfUnknown();
    return true;
  }

  // The remaining methods are the kernel's side, for `TcpStack` and `Fabric`.

  /** Starts the handshake. `findPeer` returns the other end, or null when nothing listens. */
  dial(handler: ConnectionHandler<Message>, findPeer: () => Connection<unknown> | null): void {
    this.#handler = handler;
    this.#unsent = [];
    const { outbound, inbound } = this.#route;
    const shakeHands = (): boolean => {
      if (!this.#table.has(this)) return true;
      if (!this.#isReachable()) return false;
      this.#peer = findPeer();
      if (this.#peer === null) {
        this.fail('connect', 'ECONNREFUSED', inbound.nextDelayMs());
      } else {
        this.#peer.#peer = this;
        this.#enqueue({ kind: 'open' }, inbound.nextDelayMs());
        this.#flush();
      }
      return true;
    };
    this.#after(outbound.nextDelayMs(), () => this.#retry(shakeHands, SYN_BACKOFF));
  }

  /** Queues the connection for the server. The callback returns a handler, or null to reset it. */
  accept(accept: () => ConnectionHandler<Message> | null): void {
    this.#enqueue({ kind: 'accept', accept }, this.#route.inbound.nextDelayMs());
  }

  /** Raises a socket error on the local end of the connection, without notifying the peer. */
  fail(syscall: string, code: string, delayMs = 0): void {
    this.#unsent = null;
    if (this.#table.delete(this)) this.#enqueue({ kind: 'error', syscall, code }, delayMs);
  }

  /** Resets both ends, as a firewall does. */
  injectReset(): void {
    this.fail('read', 'ECONNRESET');
    this.#resetIfUnknown();
  }

  /** Calls `onImpaired` at each end whose packets may now be delayed or lost. */
  reportImpairment(): void {
    for (const end of [this, this.#peer]) {
      if (end?.isImpaired === true) end.process.post(0, () => end.#handler?.onImpaired?.());
    }
  }

  /** Forgets the connection at a power loss. */
  vanish(): void {
    this.#release();
    this.#unsent = null;
    this.reportImpairment();
    // The peer would retransmit undelivered data, and get a reset once this machine is back up.
    if (this.#inbox.length > 0 && this.#peer !== null) this.#peer.#transmit({ kind: 'probe' });
  }

  #end(last: Packet): void {
    if (this.#release() && this.#peer !== null) this.#transmit(last);
  }

  /** Removes the connection from the kernel's table. Returns false if it was already gone. */
  #release(): boolean {
    this.#handler = null;
    return this.#table.delete(this);
  }

  #isReachable(): boolean {
    return this.#route.outbound.isUp && this.#route.inbound.isUp;
  }

  #transmit(packet: Packet): void {
    const { outbound } = this.#route;
    const peer = this.#peer;
    if (this.#unsent !== null || peer === null) {
      this.#unsent?.push(packet);
    } else if (!outbound.isUp) {
      this.#unsent = [packet];
      this.#retry(() => this.#flush(), DATA_BACKOFF);
    } else if (peer.#table.has(peer)) {
      peer.#enqueue(packet, outbound.nextDelayMs());
    } else if (this.#table.has(this)) {
      peer.#resetIfUnknown();
    }
  }

  #resetIfUnknown(): void {
    if (!this.#table.has(this)) this.#transmit(RESET);
  }

  /** Transmits the queued packets. Returns false while the link is down. */
  #flush(): boolean {
    if (!this.#route.outbound.isUp) return false;
    const unsent = this.#unsent ?? [];
    this.#unsent = null;
    for (const packet of unsent) this.#transmit(packet);
    return true;
  }

  #retry(attempt: () => boolean, { timeoutMs, count }: Backoff): void {
    if (count === 0) {
      this.fail(this.#peer === null ? 'connect' : 'read', 'ETIMEDOUT');
    } else if (!attempt()) {
      const next = { timeoutMs: Math.min(2 * timeoutMs, RETRANSMISSION_MS_MAX), count: count - 1 };
      this.#after(timeoutMs, () => this.#retry(attempt, next));
    }
  }

  /** A timer of the kernel: it outlives the process, but not a power loss. */
  #after(delayMs: number, callback: () => void): void {
    const { scheduler } = this.process;
    const machine = this.#route.outbound.from;
    const { powerLossCount } = machine;
    scheduler.at(scheduler.nowMs + delayMs, () => {
      if (machine.powerLossCount === powerLossCount) callback();
      else this.#unsent = null;
    });
  }

  #enqueue(packet: Packet, delayMs: number): void {
    const { scheduler } = this.process;
    this.#lastArrivalMs = Math.max(this.#lastArrivalMs, scheduler.nowMs + delayMs);
    this.#inbox.push(packet);
    scheduler.at(this.#lastArrivalMs, this.#deliver, this.process);
  }

  readonly #deliver = (): void => {
    const packet = required(this.#inbox.shift(), 'a packet for each event');
    const handler = this.#handler;
    switch (packet.kind) {
      case 'message':
        handler?.onMessage(packet.message);
        break;
      case 'open':
        handler?.onOpen?.();
        break;
      case 'accept':
        this.#adopt(packet.accept);
        break;
      case 'probe':
        break;
      case 'close':
      case 'error':
        this.#release();
        handler?.onClose(packet.kind === 'error' ? socketError(packet.syscall, packet.code) : null);
    }
  };

  #adopt(accept: () => ConnectionHandler<unknown> | null): void {
    const handler = this.#table.has(this) ? accept() : null;
    if (handler === null) this.reset();
    // Check again that the connection is open: `accept` may have closed it.
    else if (this.#table.has(this)) this.#handler = handler;
  }
}

/** Creates an error like those of `node:net`. */
export function socketError(syscall: string, code: string): NodeJS.ErrnoException {
  return Object.assign(new Error(`${syscall} ${code}`), { syscall, code });
}
