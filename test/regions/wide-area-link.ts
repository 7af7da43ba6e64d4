import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import type { AddressInfo, Socket } from 'node:net';

import { pause } from '../chaos/eventually';

const HOST = '127.0.0.1';
/** Bytes of one connection that may be on their way, like a TCP window. */
const WINDOW_BYTES = 512 * 1024;

/** A link to another region that can be cut or slowed. All connections share its rate. */
export class WideAreaLink {
  /** Delay in each direction. */
  delayMs = 0;
  bytesPerSecond = Infinity;
  readonly #server = createServer({ noDelay: true });
  readonly #sockets = new Set<Socket>();
  #isCut = false;

  /** Returns the URL that leads over this link to `endpoint`. */
  async open(endpoint: string): Promise<string> {
    const [forth, back] = [{ freeMs: 0 }, { freeMs: 0 }];
    this.#server.on('connection', (near) => {
      if (this.#isCut) {
        near.destroy();
        return;
      }
      const far = connect({ host: HOST, port: Number(new URL(endpoint).port), noDelay: true });
      this.#carry(near, far, forth);
      this.#carry(far, near, back);
    });
    await once(this.#server.listen(0, HOST), 'listening');
    return `http://${HOST}:${(this.#server.address() as AddressInfo).port}`;
  }

  cut(): void {
    this.#isCut = true;
    for (const socket of this.#sockets) socket.destroy();
  }

  heal(): void {
    this.#isCut = false;
  }

  close(): void {
    this.cut();
    this.#server.close();
  }

  /** Forwards bytes. @param wire when this direction of the shared link will be idle again */
  #carry(from: Socket, to: Socket, wire: { freeMs: number }): void {
    let delivered = Promise.resolve();
    let underWayBytes = 0;
    this.#sockets.add(from);
    from.on('data', (bytes: Buffer) => {
      const sendMs = (1_000 * bytes.length) / this.bytesPerSecond;
      wire.freeMs = Math.max(wire.freeMs, performance.now()) + sendMs;
      const arrival = pause(wire.freeMs + this.delayMs - performance.now());
      underWayBytes += bytes.length;
      if (underWayBytes >= WINDOW_BYTES) from.pause();
      delivered = Promise.all([delivered, arrival]).then(() => {
        to.write(bytes);
        underWayBytes -= bytes.length;
        if (underWayBytes < WINDOW_BYTES) from.resume();
      });
    });
    from.on('error', () => undefined);
    from.on('close', () => {
      this.#sockets.delete(from);
      void delivered.then(() => to.end());
    });
  }
}
