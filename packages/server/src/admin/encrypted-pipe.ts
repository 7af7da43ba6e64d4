import type { Duplex } from 'node:stream';

import { decryptBytes, encryptBytes } from '@azimuth/common';
import type { Clock } from '@azimuth/common';
import { decodeRecord, encodeRecord } from '@azimuth/records';

import type { Pipe } from '../channel';

const LENGTH_BYTES = 4;
const FRAME_BYTES_MAX = 256 * 1024 * 1024;
/** Size limit of the first frame, a heartbeat. Bounds buffering for unauthenticated peers. */
const FIRST_FRAME_BYTES_MAX = 64;
const HEARTBEAT_MS = 10_000;
const MISSED_HEARTBEATS_MAX = 3;
const HEARTBEAT = Buffer.alloc(0);

interface EncryptedPipeOptions {
  /** The session key. It must be unique to this connection. */
  readonly key: Buffer;
  readonly side: 'client' | 'server';
  readonly clock: Clock;
  /** Called when the peer has proven that it has the key. */
  readonly onAuthenticated?: () => void;
}

/**
 * Carries messages over a socket, encrypted with AES-256-GCM. Each frame is bound to its direction
 * and sequence number, so it cannot be replayed, reordered or reflected. An invalid frame or an
 * unresponsive peer destroys the socket.
 */
export class EncryptedPipe implements Pipe {
  readonly #socket: Duplex;
  readonly #options: EncryptedPipeOptions;
  #sentCount = 0;
  #receivedCount = 0;
  /** The size of the next frame; null while its length prefix is expected. */
  #frameBytes: number | null = null;
  /** Heartbeats sent since the peer's last data. A timeout would misfire if our process paused. */
  #missedHeartbeats = 0;
  #cancelBeat: () => void = () => undefined;

  constructor(socket: Duplex, options: EncryptedPipeOptions) {
    this.#socket = socket;
    this.#options = options;
    socket.on('error', () => undefined).once('end', () => socket.destroy());
    socket.once('close', () => this.#cancelBeat());
    this.#beat();
  }

  send(message: object): void {
    this.#write(encodeRecord(message));
  }

  onMessage(listener: (message: unknown) => void): void {
    const socket = this.#socket;
    let chunks: Buffer[] = [];
    let bufferedBytes = 0;
    socket.on('data', (chunk: Buffer) => {
      this.#missedHeartbeats = 0;
      chunks.push(chunk);
      bufferedBytes += chunk.length;
      if (bufferedBytes < this.#neededBytes) return;
      let rest = Buffer.concat(chunks);
      while (rest.length >= this.#neededBytes && !socket.destroyed) {
        const piece = rest.subarray(0, this.#neededBytes);
        rest = rest.subarray(piece.length);
        if (this.#frameBytes === null) this.#readLength(piece);
        else this.#readFrame(piece, listener);
      }
      [chunks, bufferedBytes] = [[rest], rest.length];
    });
  }

  get #neededBytes(): number {
    return this.#frameBytes ?? LENGTH_BYTES;
  }

  #readLength(prefix: Buffer): void {
    this.#frameBytes = prefix.readUInt32BE();
    const bytesMax = this.#receivedCount === 0 ? FIRST_FRAME_BYTES_MAX : FRAME_BYTES_MAX;
    if (this.#frameBytes > bytesMax) this.#socket.destroy();
  }

  #readFrame(frame: Buffer, listener: (message: unknown) => void): void {
    const { key, side, onAuthenticated } = this.#options;
    const sender = side === 'client' ? 'server' : 'client';
    const body = decryptBytes(key, `${sender} ${this.#receivedCount}`, frame);
    if (body === null) {
      this.#socket.destroy();
      return;
    }
    if (this.#receivedCount === 0) onAuthenticated?.();
    this.#receivedCount += 1;
    this.#frameBytes = null;
    if (body.length > 0) listener(decodeRecord(body));
  }

  #write(body: Buffer): void {
    const { key, side } = this.#options;
    const frame = encryptBytes(key, `${side} ${this.#sentCount}`, body);
    const prefix = Buffer.alloc(LENGTH_BYTES);
    prefix.writeUInt32BE(frame.length);
    this.#sentCount += 1;
    this.#socket.write(Buffer.concat([prefix, frame]));
  }

  #beat(): void {
    if (this.#missedHeartbeats >= MISSED_HEARTBEATS_MAX) {
      this.#socket.destroy();
      return;
    }
    this.#missedHeartbeats += 1;
    this.#write(HEARTBEAT);
    this.#cancelBeat = this.#options.clock.schedule(HEARTBEAT_MS, () => this.#beat());
  }
}
