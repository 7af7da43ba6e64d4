import type { Socket } from 'node:net';

import { Tally } from '@azimuth/common';

import type { WorkerProcess } from './worker-process';

const WAITING_MAX = 1_024;

/** An accepted connection that no worker has yet. Its socket does not read. */
export interface Connection {
  readonly socket: Socket;
  /** The port of the role that it came to. */
  readonly nth: number;
  readonly address: string;
  readonly firstBytes: Uint8Array;
}

/**
 * Hands connections to one worker, one at a time, and counts those that it has. The main process
 * keeps each until the worker accepts it. So a worker that dies takes only its own with it, whereas
 * `node:cluster` would leave the client of the next one waiting for ever.
 */
export class ConnectionQueue {
  /** Waiting and open connections, by the address of the client. */
  readonly load = new Tally();
  /** The id of the first waiting connection, while the worker has not accepted it. */
  offeredId: number | null = null;
  readonly #waiting: Connection[] = [];
  readonly #addresses = new Map<number, string>();
  #receiver: Pick<WorkerProcess, 'handOver'> | null = null;
  #lastId = 0;

  /** Closes the connection when too many wait. */
  add(connection: Connection): void {
    if (this.#waiting.length >= WAITING_MAX) {
      connection.socket.destroy();
      return;
    }
    this.#waiting.push(connection);
    this.load.add(connection.address, 1);
    this.#offer();
  }

  /** Null when the worker has ended, and its connections with it. */
  setReceiver(receiver: Pick<WorkerProcess, 'handOver'> | null): void {
    for (const id of [...this.#addresses.keys()]) this.noteClosed(id);
    [this.#receiver, this.offeredId] = [receiver, null];
    this.#offer();
  }

  accept(id: number): void {
    const connection = id === this.offeredId ? this.#waiting.shift() : undefined;
    if (connection === undefined) return;
    this.offeredId = null;
    this.#addresses.set(id, connection.address);
    // This closes only our descriptor.
    connection.socket.destroy();
    this.#offer();
  }

  noteClosed(id: number): void {
    const address = this.#addresses.get(id);
    if (address !== undefined) this.load.add(address, -1);
    this.#addresses.delete(id);
  }

  /** Removes the connections that the worker has not been offered. */
  takeBack(): Connection[] {
    const taken = this.#waiting.splice(this.offeredId === null ? 0 : 1);
    for (const { address } of taken) this.load.add(address, -1);
    return taken;
  }

  #offer(): void {
    const [next] = this.#waiting;
    if (next === undefined || this.#receiver === null || this.offeredId !== null) return;
    this.offeredId = this.#lastId += 1;
    const { nth, firstBytes, socket } = next;
    this.#receiver.handOver({ connectionId: this.offeredId, nth, firstBytes }, socket);
  }
}
