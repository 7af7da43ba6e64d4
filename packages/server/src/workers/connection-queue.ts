import type { Socket } from 'node:net';

import { descriptorBudget, getOrAdd, required, systemProcess, Tally } from '@azimuth/common';

import type { WorkerProcess } from './worker-process';

/** Maximum connections queued for a worker. Each holds a descriptor in the main process. */
export const WAITING_MAX = Math.min(
  4_096,
  descriptorBudget('workerQueue', systemProcess.descriptorLimit()),
);

export interface Connection {
  readonly socket: Socket;
  /** Which of the service's listening ports accepted the connection, as an index. */
  readonly nth: number;
  readonly address: string;
  readonly firstBytes: Uint8Array;
}

/**
 * Hands connections to one worker, one at a time, and counts its load. Unlike with `node:cluster`,
 * a crash loses only those that the worker accepted: the main process holds the others.
 *
 * Client addresses are served round-robin, so a flood delays and evicts only its own connections.
 */
export class ConnectionQueue {
  /** Waiting and open connections, by the address of the client. */
  readonly load = new Tally();
  /** The queued connections by client address, in round-robin order. No list is empty. */
  readonly #waiting = new Map<string, Connection[]>();
  #waitingCount = 0;
  #offered: { readonly id: number; readonly connection: Connection } | null = null;
  /** The client address of each connection that the worker has accepted, by connection id. */
  readonly #addresses = new Map<number, string>();
  #receiver: Pick<WorkerProcess, 'handOver'> | null = null;
  #lastId = 0;

  get offeredId(): number | null {
    return this.#offered?.id ?? null;
  }

  /** Queues a connection. On overflow, the client with the longest queue loses its oldest one. */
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

  /** Sets the process that receives connections; null when the worker has exited. */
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
    // Close the main process's descriptor. The worker's copy keeps the connection open.
    socket.destroy();
    this.#offer();
  }

  /** Drops connection `id`, whose socket was sent to the worker process but never arrived. */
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

  /** Removes and returns the queued connections that have not been sent to the worker yet. */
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

  /** Dequeues an address's oldest connection, and moves the address to the back of the queue. */
  #takeFirstOf(address: string): Connection {
    const connections = required(this.#waiting.get(address), 'connections of the address');
    this.#waiting.delete(address);
    if (connections.length > 1) this.#waiting.set(address, connections);
    this.#waitingCount -= 1;
    return required(connections.shift(), 'connection');
  }
}
