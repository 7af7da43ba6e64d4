import { Socket } from 'node:net';
import type { Server } from 'node:net';

import { getOrAdd, invalidArgument, required, StoreError, systemFiles } from '@azimuth/common';
import type { Listen, Siblings } from '@azimuth/common';
import { systemHost } from '@azimuth/runtime';
import type { DiskGroup } from '@azimuth/storage-node';

import { hostIdentitiesOf } from '../admin-settings';
import { openChannel } from '../channel';
import type { Channel } from '../channel';
import { NodeSet } from '../node-set';
import { startRole } from '../roles';
import { followHistory } from './protocol';
import type { Handover, Health, MainCalls, WorkerCalls, WorkerSpec } from './protocol';

/**
 * Runs this process as a worker of the server that forked it. It exits with that server.
 *
 * @throws StoreError INVALID_ARGUMENT when the process was not forked
 */
export function runWorker(): void {
  const send = process.send?.bind(process);
  if (send === undefined) throw invalidArgument('only `azimuth server` starts a worker');
  // A terminal signals all processes at once. Ignore that: the parent stops its workers in order.
  for (const signal of ['SIGTERM', 'SIGINT', 'SIGHUP']) process.on(signal, () => undefined);
  process.on('disconnect', () => process.exit(0));
  const worker = new HostedWorker((calls) =>
    openChannel<MainCalls>(calls, {
      send: (message) => send(message, undefined, {}, () => undefined),
      onMessage: (listener) =>
        process.on('message', (message, handle?: object) => {
          if (handle === undefined) listener(message);
          else void worker.take(message as Handover, handle);
        }),
    }),
  );
}

/** The worker side of the IPC protocol. Runs one node, or some disks of a storage node. */
class HostedWorker {
  readonly #main: Channel<MainCalls>;
  readonly #nodes = new NodeSet(systemHost);
  /** The worker's TCP servers, in the order in which they began to listen; null once closed. */
  readonly #servers: (Server | null)[] = [];
  readonly #listeners = new Map<string, ((message: never) => unknown)[]>();
  readonly #diskCalls = new Map<number, AbortController>();
  #group: DiskGroup | null = null;

  constructor(connect: (calls: WorkerCalls) => Channel<MainCalls>) {
    const nodes = this.#nodes;
    const { seen, unresponsivePeers, metadata } = nodes.local;
    this.#main = connect({
      start: (spec) => this.#start(spec),
      health: () => this.#health(),
      metrics: () => nodes.metrics().then((registry) => registry.getMetricsAsJSON()),
      reload: () => nodes.reload(),
      drain: async () => this.#group?.drain(),
      stop: () => nodes.close(),
      noteHistory: (history) => seen.advance(history),
      noteSilence: (nodeId, isSilent) => unresponsivePeers.set(nodeId, isSilent),
      hear: (topic, message) =>
        this.#listeners.get(topic)?.map((hear) => hear(message as never))[0],
      callMetadata: (nodeId, body, caller) =>
        metadata.get(nodeId)?.(body, caller) ??
        Promise.reject(new StoreError('UNAVAILABLE', { sent: false })),
      callDisks: async (callId, method, request) => {
        const { signal } = getOrAdd(this.#diskCalls, callId, () => new AbortController());
        try {
          return await required(this.#group, 'disks').calls[method](request as never, signal);
        } finally {
          this.#diskCalls.delete(callId);
        }
      },
      cancel: (callId) => this.#diskCalls.get(callId)?.abort(new StoreError('CANCELLED')),
    });
  }

  /** Passes a connection that the main process accepted to the matching server in this worker. */
  async take({ connectionId, nth, firstBytes }: Handover, handle: object): Promise<void> {
    await this.#main.call('accept', connectionId);
    const server = this.#servers[nth] as
      (Server & { readonly pauseOnConnect: boolean; readonly allowHalfOpen: boolean }) | null;
    const { pauseOnConnect: pauseOnCreate = true, allowHalfOpen = false } = server ?? {};
    const options = { handle, pauseOnCreate, allowHalfOpen, readable: true, writable: true };
    const socket = new Socket(options);
    socket.once('close', () => this.#main.tell('noteClosed', connectionId));
    if (firstBytes.length > 0) socket.unshift(Buffer.from(firstBytes));
    if (server === null) socket.destroy();
    else server.emit('connection', socket);
  }

  async #start({ role, index, sources, identity, ...shared }: WorkerSpec): Promise<Health> {
    const { sessionSecret } = shared;
    const [nodes, main] = [this.#nodes, this.#main];
    const { local } = nodes;
    const { seen, unresponsivePeers } = local;
    seen.advance(shared.history);
    for (const nodeId of shared.unresponsivePeers) unresponsivePeers.set(nodeId, true);
    followHistory(seen, role === 'metadata', () =>
      main.tell('noteHistory', seen.current, seen.markIndex),
    );
    if (role === 'metadata')
      unresponsivePeers.listen((...change) => main.tell('noteSilence', ...change));
    local.onStale = (staleness) => main.tell('onStale', staleness);
    local.onUnreachable = ({ host, port }) => main.tell('onUnreachable', { host, port });
    const worker = { siblings: this.#siblingsAt(index), listen: this.#listen };
    await nodes.start(role, role, hostIdentitiesOf(systemFiles, identity), async (host) => {
      if (sessionSecret === undefined) return startRole(role, sources, { ...host, worker });
      const { runDisks } = await import('@azimuth/storage-node');
      return (this.#group = await runDisks(sources, { ...host, worker }, sessionSecret));
    });
    nodes.waitsFor = null;
    return this.#health();
  }

  #health(): Health {
    const endpoints = this.#nodes.endpoints();
    return {
      isLive: endpoints.isLive?.() !== false,
      whyNotReady: endpoints.whyNotReady(),
      whyNotActive: endpoints.conditions?.['/active']?.() ?? null,
      disks: this.#group?.disks() ?? [],
    };
  }

  readonly #listen: Listen = async (server, { host, port }) => {
    const nth = this.#servers.push(server) - 1;
    const shared = await this.#main.call('listen', nth, { host, port });
    server.once('close', () => {
      this.#servers[nth] = null;
      this.#main.tell('unlisten', nth);
    });
    // Node's HTTP server starts enforcing its timeouts at the `listening` event.
    server.emit('listening');
    return shared;
  };

  #siblingsAt(index: number): Siblings {
    return {
      index,
      topic: (name, hear) => {
        getOrAdd(this.#listeners, name, () => []).push(hear);
        return {
          tell: (message) => this.#main.tell('tell', name, message),
          askAll: (message) => this.#main.call('askAll', name, message) as Promise<never>,
        };
      },
    };
  }
}
