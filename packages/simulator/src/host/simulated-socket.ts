import type { Socket } from 'node:net';
import { Duplex } from 'node:stream';

import { assert, scheduleTimeout } from '@azimuth/common';
import type { InPlaceReader } from '@azimuth/common';

import { socketError } from './connection';
import type { Connection, ConnectionHandler } from './connection';
import type { TcpStack } from './tcp-stack';

/** A TCP segment: data, null for FIN, or a window update with the number of bytes read. */
export type Segment = Buffer | null | number;

type Callback = (error?: Error | null) => void;

/** libuv's read size. Also our `highWaterMark`, as the default differs by Node version. */
const READ_BYTES_MAX = 64 * 1024;
/** The smallest TCP window. Each socket multiplies it by 1, 2, 4, 8 or 16. */
const WINDOW_BYTES_MIN = 256 * 1024;
const WINDOW_SCALES = 5;
/** The share of reads that return only a part of what has arrived. */
const SHORT_READ_SHARE = 1 / 8;
const READ_MS = 1 / 64;
/** libuv sends ten keep-alive probes, one each second. */
const KEEP_ALIVE_PROBING_MS = 10_000;

/** A simulated `net.Socket`, with flow control, half-close, short reads and virtual timeouts. */
export class SimulatedSocket extends Duplex implements ConnectionHandler<Segment> {
  connecting = false;
  bytesRead = 0;
  bytesWritten = 0;
  timeout = 0;
  readonly #tcp: TcpStack;
  readonly #connection: Connection<Segment>;
  /** The receive buffer of the kernel. */
  readonly #received: (Buffer | null | Error)[] = [];
  #inPlace: { readonly reader: InPlaceReader; target: Uint8Array } | null = null;
  #isReading = true;
  #isReadScheduled = false;
  #hasReceivedEnd = false;
  #unacknowledgedBytes = 0;
  #windowBytes: number;
  /** The write in progress. Its chunks are still the caller's memory, as in libuv. */
  #write: { readonly chunks: Buffer[]; readonly callback: Callback } | null = null;
  /** The state of the peer's end. A write to a `closed` peer succeeds, and provokes a reset. */
  #peerState: 'open' | 'closed' | 'reset' = 'open';
  #activeAtMs = 0;
  #cancelTimeout: (() => void) | undefined;
  #cancelKeepAlive: (() => void) | undefined;

  constructor(tcp: TcpStack, open: (handler: ConnectionHandler<Segment>) => Connection<Segment>) {
    super({ allowHalfOpen: false, highWaterMark: READ_BYTES_MAX });
    this.#tcp = tcp;
    this.#windowBytes = WINDOW_BYTES_MIN << tcp.random.below(WINDOW_SCALES);
    this.#connection = open(this);
  }

  /** Casts to `net.Socket`. Only the members that Node's HTTP code and our servers use exist. */
  asSocket(): Socket {
    return this as unknown as Socket;
  }

  get localAddress(): string {
    return this.#connection.local.host;
  }

  get localPort(): number {
    return this.#connection.local.port;
  }

  get remoteAddress(): string {
    return this.#connection.remote.host;
  }

  get remotePort(): number {
    return this.#connection.remote.port;
  }

  readInPlace(reader: InPlaceReader): void {
    this.#inPlace = { reader, target: reader.buffer() };
    this.#startReading();
  }

  setTimeout(timeoutMs: number): this {
    this.timeout = timeoutMs;
    this.#cancelTimeout?.();
    if (timeoutMs === 0 || this.destroyed) return this;
    const { clock, scheduler } = this.#tcp.process;
    this.#touch();
    const leftMs = (): number => this.#activeAtMs + timeoutMs - scheduler.nowMs;
    this.#cancelTimeout = scheduleTimeout(clock, timeoutMs, leftMs, () => this.emit('timeout'));
    return this;
  }

  /** Simulates TCP keepalive, with fewer probes for speed: two lost in a row fail the socket. */
  setKeepAlive(isEnabled: boolean, idleMs = 0): this {
    const scheduleProbe = (wasLost: boolean): void => {
      const delayMs = KEEP_ALIVE_PROBING_MS + (wasLost ? 0 : idleMs);
      this.#cancelKeepAlive = this.#tcp.process.post(delayMs, () => {
        const isLost = !this.#connection.probe();
        if (isLost && wasLost) this.#connection.fail('read', 'ETIMEDOUT');
        else scheduleProbe(isLost);
      });
    };
    this.#cancelKeepAlive?.();
    if (isEnabled && !this.destroyed) scheduleProbe(false);
    return this;
  }

  setNoDelay(): this {
    return this;
  }

  ref(): this {
    return this;
  }

  unref(): this {
    return this;
  }

  destroySoon(): void {
    if (this.writable) this.end();
    if (this.writableFinished) this.destroy();
    else this.once('finish', () => this.destroy());
  }

  resetAndDestroy(): this {
    this.#connection.reset();
    return this.destroy();
  }

  override pause(): this {
    if (this.#inPlace !== null) this.#isReading = false;
    return super.pause();
  }

  override resume(): this {
    if (this.#inPlace !== null) this.#startReading();
    return super.resume();
  }

  override _read(): void {
    if (this.#inPlace === null) this.#startReading();
  }

  override _writev(chunks: { chunk: Buffer }[], callback: Callback): void {
    this.#write = { chunks: chunks.map(({ chunk }) => chunk), callback };
    for (const { chunk } of chunks) this.bytesWritten += chunk.length;
    this.#send();
  }

  override _final(callback: Callback): void {
    this.#connection.send(null);
    if (this.connecting) this.once('connect', callback);
    else this.#tcp.process.post(0, callback);
  }

  override _destroy(error: Error | null, callback: Callback): void {
    this.#cancelTimeout?.();
    this.#cancelKeepAlive?.();
    this.connecting = false;
    // Closing a socket with unread data resets the connection (RFC 2525, section 2.17).
    if (Buffer.isBuffer(this.#received[0])) this.#connection.reset();
    else this.#connection.close();
    this.#received.length = 0;
    this.#tcp.process.post(0, () => {
      this.#endWrite(error ?? socketError('write', 'ECANCELED'));
      callback(error);
    });
  }

  onOpen(): void {
    this.connecting = false;
    this.#send();
    this.emit('connect');
  }

  onMessage(segment: Segment): void {
    if (typeof segment === 'number') {
      this.#windowBytes += segment;
      this.#send();
    } else {
      this.#receive(segment);
    }
  }

  onClose(error: Error | null): void {
    if (this.connecting) {
      this.destroy(error ?? undefined);
      return;
    }
    this.#peerState = error === null && this.#write === null ? 'closed' : 'reset';
    this.#receive(error);
    this.#send();
  }

  #send(): void {
    if (this.#write === null || this.connecting || this.destroyed) return;
    if (this.#peerState !== 'open') {
      const error = this.#peerState === 'reset' ? socketError('write', 'EPIPE') : null;
      this.#peerState = 'reset';
      this.#endWrite(error);
      return;
    }
    const bytes = Buffer.concat(takePieces(this.#write.chunks, this.#windowBytes));
    this.#windowBytes -= bytes.length;
    this.#touch();
    if (bytes.length > 0) this.#connection.send(bytes);
    if (this.#write.chunks.length === 0) this.#endWrite(null);
  }

  #endWrite(error: Error | null): void {
    const write = this.#write;
    this.#write = null;
    write?.callback(error);
  }

  #receive(item: Buffer | null | Error): void {
    if (this.#hasReceivedEnd) return;
    this.#hasReceivedEnd = !Buffer.isBuffer(item);
    this.#received.push(item);
    if (!this.#isReadScheduled) this.#readOnce();
  }

  #startReading(): void {
    this.#isReading = true;
    this.#scheduleRead();
  }

  /** Schedules the next read as its own event, so that promise callbacks run between reads. */
  #scheduleRead(): void {
    if (this.#isReadScheduled || !this.#isReading || this.#received.length === 0) return;
    this.#isReadScheduled = true;
    this.#tcp.process.post(READ_MS, () => {
      this.#isReadScheduled = false;
      this.#readOnce();
    });
  }

  #readOnce(): void {
    const [next] = this.#received;
    if (next === undefined || !this.#isReading) return;
    this.#touch();
    if (next === null) {
      this.#received.shift();
      this.push(null);
      this.read(0);
    } else if (!Buffer.isBuffer(next)) {
      this.destroy(next);
    } else if (this.#readBytes()) {
      this.#scheduleRead();
    } else {
      this.#isReading = false;
    }
  }

  /** Delivers one read to the consumer. Returns false for backpressure. */
  #readBytes(): boolean {
    const inPlace = this.#inPlace;
    if (inPlace === null) return this.push(Buffer.concat(this.#dequeue(READ_BYTES_MAX)));
    const { reader, target } = inPlace;
    assert(target.length > 0, 'an empty read buffer, for which libuv reports ENOBUFS');
    let count = 0;
    for (const piece of this.#dequeue(target.length)) count += piece.copy(target, count);
    const wantsMore = reader.callback(count, target);
    inPlace.target = reader.buffer();
    return wantsMore;
  }

  /** Takes the bytes of one read out of the receive buffer, and opens the peer's window. */
  #dequeue(bytesMax: number): Buffer[] {
    const { random } = this.#tcp;
    // The size of a short read is log-uniform, so that it often ends within a protocol header.
    const isShort = random.next() < SHORT_READ_SHARE;
    const pieces = takePieces(
      this.#received,
      isShort ? Math.ceil(bytesMax ** random.next()) : bytesMax,
    );
    for (const { length } of pieces) {
      this.bytesRead += length;
      this.#unacknowledgedBytes += length;
    }
    if (this.#unacknowledgedBytes >= WINDOW_BYTES_MIN / 2) {
      this.#connection.send(this.#unacknowledgedBytes);
      this.#unacknowledgedBytes = 0;
    }
    return pieces;
  }

  #touch(): void {
    this.#activeAtMs = this.#tcp.process.scheduler.nowMs;
  }
}

/** Removes up to `bytesMax` bytes from the buffers at the front of a queue, without a copy. */
function takePieces(queue: unknown[], bytesMax: number): Buffer[] {
  const pieces: Buffer[] = [];
  let leftBytes = bytesMax;
  for (let [first] = queue; Buffer.isBuffer(first); [first] = queue) {
    if (first.length > leftBytes) {
      pieces.push(first.subarray(0, leftBytes));
      queue[0] = first.subarray(leftBytes);
      break;
    }
    pieces.push(first);
    leftBytes -= first.length;
    queue.shift();
  }
  return pieces;
}
