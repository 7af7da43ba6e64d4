import type { Socket } from 'node:net';

import { descriptorBudget, getOrAdd, required, systemProcess, Tally } from '@azimuth/common';

import type { WorkerProcess } from './worker-process';

/** Each takes a descriptor of the main process. A burst of uploads opens one for each shard. */
export const WAITING_MAX = Math.min(
  4_096,
  descriptorBudget('workerQueue', systemProcess.descriptorLimit()),
);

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
 *
 * Addresses take turns, so a flood delays and displaces only itself.
 */
export class ConnectionQueue {
  /** Waiting and open connections, by the address of the client. */
  readonly load = new Tally();
  /** By address, in the order of their turns. No list is empty. */
  readonly #waiting = new Map<string, Connection[]>();
  #waitingCount = 0;
  #offered: { readonly id: number; readonly connection: Connection } | null = null;
  /** Of the connections that the worker has. */
  readonly #addresses = new Map<number, string>();
  #receiver: Pick<WorkerProcess, 'handOver'> | null = null;
  #lastId = 0;

  /** The connection that the worker has been sent, and has not accepted yet. */
  get offeredId(): number | null {
    return this.#offered?.id ?? null;
  }

  /** When too many wait, the address with the most loses its oldest. */
  add(connection: Connection): void {
    getOrAdd(this.#waiting, connection.address, () => []).push(connection);
    this.#waitingCount += 1;
    this.load.add(connection.address, 1);
    if (this.#waitingCount > WAITING_MAX) {
      const [address] = [...this.#waiting].reduce((a, b) => (b[1].length > a[1].length ? b : a));
      this.#takeFirstOf(address).socket.destroy();
      this.load.add(address, -1);
    }
    this.#offer();
  }

  /** Null when the worker has ended, and its connections with it. */
  setReceiver(receiver: Pick<WorkerProcess, 'handOver'> | null): void {
    for (const id of [...this.#addresses.keys()]) this.noteClosed(id);
    const unaccepted = this.#offered?.connection;
    [this.#receiver, this.#offered] = [receiver, null];
    if (unaccepted !== undefined) {
      this.load.add(unaccepted.address, -1);
      this.add(unaccepted);
    }
    this.#offer();
  }

  accept(id: number): void {
    if (this.#offered?.id !== id) return;
    const { address, socket } = this.#offered.connection;
    this.#offered = null;
    this.#addresses.set(id, address);
    // This closes only our descriptor.
    socket.destroy();
    this.#offer();
  }

  /** Gives up an offered connection whose descriptor has not reached the worker. */
  abandon(id: number): void {
    if (this.#offered?.id !== id) return;
    this.accept(id);
    this.noteClosed(id);
  }

  noteClosed(id: number): void {
    const address = this.#addresses.get(id);
    if (address !== undefined) this.load.add(address, -1);
    this.#addresses.delete(id);
  }

  /** Removes the connections that the worker has not been offered. */
  takeBack(): Connection[] {
    const taken = [...this.#waiting.values()].flat();
    this.#waiting.clear();
    this.#waitingCount = 0;
    for (const { address } of taken) this.load.add(address, -1);
    return taken;
  }

  #offer(): void {
    const [address] = this.#waiting.keys();
    if (address === undefined || this.#receiver === null || this.#offered !== null) return;
    const connection = this.#takeFirstOf(address);
    const { nth, firstBytes, socket } = connection;
    this.#offered = { id: (this.#lastId += 1), connection };
    this.#receiver.handOver({ connectionId: this.#offered.id, nth, firstBytes }, socket);
  }

  /** The address then has the last turn. */
  #takeFirstOf(address: string): Connection {
    const connections = required(this.#waiting.get(address), 'connections of the address');
    this.#waiting.delete(address);
    if (connections.length > 1) this.#waiting.set(address, connections);
    this.#waitingCount -= 1;
    return required(connections.shift(), 'connection');
  }
}
