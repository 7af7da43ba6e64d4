import { createServer } from 'node:net';
import type { Server, Socket } from 'node:net';

import type { LocalNodes } from '@azimuth/cluster-client';
import { clientNetworkOf, getOrAdd, systemNetwork, withTimeout } from '@azimuth/common';
import type { Clock, HostPort, Logger } from '@azimuth/common';
import type { NodeEndpoints } from '@azimuth/runtime';

import type { NodeRole } from '../roles';
import type { Connection } from './connection-queue';
import { followHistory } from './protocol';
import type { WorkerSpec } from './protocol';
import { Worker } from './worker';
import type { WorkerOptions } from './worker';
import { WorkerMetrics } from './worker-metrics';
import type { Launch } from './worker-process';

/** Timeout of a call between one server's workers. Shorter than that between gateways. */
const SIBLING_TIMEOUT_MS = 500;
/** Consecutive failed starts of a metadata or storage worker after which the server exits. */
const FAILED_STARTS_MAX = 3;
const NO_BYTES = Buffer.alloc(0);

export interface WorkerPoolOptions {
  readonly role: NodeRole;
  readonly count: number;
  readonly specOf: (
    index: number,
    isReplacement: boolean,
  ) => Pick<WorkerSpec, 'sources' | 'identity' | 'sessionSecret'>;
  /** Routes each accepted connection to a worker. Default: `WorkerPool.dispatch`. */
  readonly route?: (accepted: Socket) => void;
  /** Called when a metadata or storage worker cannot restart. The server must then exit. */
  readonly onFatal: (error: unknown) => void;
  readonly launch: Launch;
  readonly local: LocalNodes;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** Runs the worker processes of one role, listens on their ports, and relays their messages. */
export class WorkerPool implements NodeEndpoints {
  readonly workers: readonly Worker[];
  readonly registry: WorkerMetrics;
  readonly conditions: NonNullable<NodeEndpoints['conditions']>;
  readonly #options: WorkerPoolOptions;
  readonly #ports = new Map<number, { server: Server; port: Promise<number> }>();
  #stopSharing = (): void => undefined;
  #isClosing = false;

  constructor(options: WorkerPoolOptions) {
    this.#options = options;
    this.workers = Array.from({ length: options.count }, (_, index) => this.#workerAt(index));
    this.registry = new WorkerMetrics(this.workers, options.clock);
    const whyNotActive = (): string | null => this.#notReadyReason('whyNotActive');
    this.conditions = options.role === 'gateway' ? { '/active': whyNotActive } : {};
  }

  /** Starts all workers. If one fails, stops the others and throws its error. */
  async start(): Promise<void> {
    this.#stopSharing = this.#share();
    const starts = this.workers.map((worker) => worker.start());
    if ((await Promise.allSettled(starts)).some(({ status }) => status === 'rejected'))
      await this.close();
    await Promise.all(starts);
  }

  async close(): Promise<void> {
    this.#isClosing = true;
    await Promise.all(this.workers.map((worker) => worker.stop()));
    for (const { server } of this.#ports.values()) server.close();
    this.#stopSharing();
    if (this.#options.role === 'metadata') this.#options.local.unresponsivePeers.clear();
  }

  reload(): void {
    for (const worker of this.workers) worker.tell('reload');
  }

  isLive(): boolean {
    return this.workers.every(({ isRunning, health }) => !isRunning || health?.isLive === true);
  }

  whyNotReady(): string | null {
    return this.#notReadyReason('whyNotReady');
  }

  /** Picks the worker with the fewest connections from that address, as limits are per worker. */
  dispatch(connection: Connection): void {
    const rank = ({ isAvailable, isRunning, connections: { load } }: Worker): number[] => [
      Number(!isAvailable) + Number(!isRunning),
      load.of(connection.address),
      load.total,
    ];
    const best = this.workers.reduce((a, b) => (isLower(rank(b), rank(a)) ? b : a));
    if (this.#isClosing && !best.isRunning) connection.socket.destroy();
    else best.connections.add(connection);
  }

  /**
   * Returns why a worker fails the health check `what`, or null. Gateway workers that are not
   * running are ignored, as long as one runs.
   */
  #notReadyReason(what: 'whyNotReady' | 'whyNotActive'): string | null {
    const running = this.workers.filter(({ isRunning }) => isRunning);
    const needed = this.#options.role === 'gateway' && running.length > 0 ? running : this.workers;
    const reasons = needed.map(({ name, isRunning, health }) =>
      isRunning ? (health?.[what] ?? null) : `the start of its worker ${name}`,
    );
    return reasons.find((reason) => reason !== null) ?? null;
  }

  #workerAt(index: number): Worker {
    const { role, local, specOf, onFatal } = this.#options;
    const worker: Worker = new Worker({
      ...this.#options,
      name: `${role}-${index}`,
      specOf: (isReplacement) => ({
        ...specOf(index, isReplacement),
        role,
        index,
        history: local.seen.current,
        unresponsivePeers: local.unresponsivePeers.nodeIds,
      }),
      calls: this.#callsOf(index),
      onUnavailable: () => {
        if (role === 'metadata') local.unresponsivePeers.clear();
        if (!worker.isRunning) this.registry.retire(worker);
        // Gateway workers are interchangeable, so give this one's waiting connections to others.
        if (role === 'gateway')
          for (const each of worker.connections.takeBack()) this.dispatch(each);
      },
      onFailedStart: (error, failures) => {
        for (const { socket } of worker.connections.takeBack()) socket.destroy();
        if (['metadata', 'storage'].includes(role) && failures === FAILED_STARTS_MAX)
          onFatal(error);
      },
    });
    return worker;
  }

  #callsOf(index: number): WorkerOptions['calls'] {
    const { local, clock } = this.#options;
    return {
      listen: (nth, address) => getOrAdd(this.#ports, nth, () => this.#listen(nth, address)).port,
      unlisten: (nth) => {
        // All workers share the port, so close it only at shutdown, not when one of them fails.
        if (this.#isClosing) this.#ports.get(nth)?.server.close();
      },
      noteHistory(history, markIndex) {
        if (markIndex > 0) local.seen.mark(markIndex);
        local.seen.advance(history);
      },
      noteSilence: (nodeId, isSilent) => local.unresponsivePeers.set(nodeId, isSilent),
      onStale: (staleness) => local.onStale(staleness),
      onUnreachable: (address) => local.onUnreachable(address),
      tell: (topic, message) => {
        for (const [at, other] of this.workers.entries())
          if (at !== index) other.tell('hear', topic, message);
      },
      askAll: (topic, message) =>
        Promise.all(
          this.workers.map((each) =>
            withTimeout(each.call('hear', topic, message), SIBLING_TIMEOUT_MS, clock).catch(
              () => null,
            ),
          ),
        ),
    };
  }

  #listen(nth: number, address: HostPort): { server: Server; port: Promise<number> } {
    const { route, logger } = this.#options;
    const server = createServer({ pauseOnConnect: true, noDelay: true }, (socket) => {
      socket.on('error', () => socket.destroy());
      const client = clientNetworkOf(socket.remoteAddress);
      if (route !== undefined) route(socket);
      else this.dispatch({ socket, nth, address: client, firstBytes: NO_BYTES });
    });
    // An accept error such as EMFILE is transient, so only log it.
    server.on('error', (error) => logger.warn({ ...address, error }, 'cannot accept connections'));
    return { server, port: systemNetwork.listen(server, address) };
  }

  /** Sends workers the newest Raft position seen and peer health. Returns a stop function. */
  #share(): () => void {
    const { role, local } = this.#options;
    const isMetadata = role === 'metadata';
    const stops = [
      followHistory(local.seen, isMetadata, () => {
        for (const worker of this.workers) worker.tell('noteHistory', local.seen.current);
      }),
      local.unresponsivePeers.listen((nodeId, isSilent) => {
        if (!isMetadata)
          for (const worker of this.workers) worker.tell('noteSilence', nodeId, isSilent);
      }),
    ];
    return () => stops.forEach((stop) => stop());
  }
}

function isLower(a: readonly number[], b: readonly number[]): boolean {
  return (
    (a.map((value, at) => value - (b[at] ?? 0)).find((difference) => difference !== 0) ?? 0) < 0
  );
}
