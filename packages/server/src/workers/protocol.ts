/** What the main process of a server and a worker say to each other. All of it is plain data. */
import type { LocalNodes, Staleness } from '@azimuth/clients';
import { refusalError, StoreError } from '@azimuth/common';
import type { ConfigSources } from '@azimuth/common';
import type { History } from '@azimuth/records';
import type { Address, PeerIdentity } from '@azimuth/rpc';
import type { DiskMethod, DiskReport, SessionSecret } from '@azimuth/storage-node';
import { createBirpc } from 'birpc';
import type { MetricObjectWithValues, MetricValue } from 'prom-client';

import type { NodeIdentity } from '../node-identity';
import type { NodeRole } from '../roles';

export type Metric = MetricObjectWithValues<MetricValue<string>>;

export interface WorkerSpec {
  readonly role: NodeRole;
  /** Its place among the workers of its role. */
  readonly index: number;
  readonly sources: ConfigSources;
  readonly identity: NodeIdentity;
  readonly history: History;
  readonly silentPeers: readonly string[];
  /** Only for the role `storage`. */
  readonly sessionSecret?: SessionSecret;
}

export interface Health {
  readonly isLive: boolean;
  readonly whyNotReady: string | null;
  readonly whyNotActive: string | null;
  readonly disks: readonly DiskReport[];
}

export interface WorkerCalls {
  start(spec: WorkerSpec): Promise<Health>;
  health(): Health;
  metrics(): Promise<Metric[]>;
  reload(): void;
  /** Lets the uploads of shards end. */
  drain(): Promise<void>;
  stop(): Promise<void>;
  noteHistory(history: History): void;
  noteSilence(nodeId: string, isSilent: boolean): void;
  /** A message of a sibling. */
  hear(topic: string, message: unknown): unknown;
  callMetadata(nodeId: string, body: Buffer, caller: PeerIdentity): Promise<Buffer>;
  callDisks(callId: number, method: DiskMethod, request: object): Promise<object>;
  cancel(callId: number): void;
}

export interface MainCalls {
  /** Opens the nth port of the role, unless a sibling has. Returns its number. */
  listen(nth: number, address: Address): Promise<number>;
  unlisten(nth: number): void;
  /** The worker may read the connection when this has returned. */
  accept(connectionId: number): void;
  noteClosed(connectionId: number): void;
  noteHistory(history: History, markIndex: number): void;
  noteSilence(nodeId: string, isSilent: boolean): void;
  onStale(staleness: Staleness): void;
  onUnreachable(address: Address): void;
  tell(topic: string, message: unknown): void;
  askAll(topic: string, message: unknown): Promise<unknown[]>;
}

/** The message that comes with the descriptor of a connection. */
export interface Handover {
  readonly connectionId: number;
  readonly nth: number;
  /** What the main process has read from it. */
  readonly firstBytes: Uint8Array;
}

type Functions<Calls> = { [Name in keyof Calls]: (...args: never[]) => unknown };

/** The other end. Calls reject with its StoreError, or with UNAVAILABLE when it has gone. */
export interface Channel<Calls extends Functions<Calls>> {
  call<Name extends keyof Calls>(
    name: Name,
    ...args: Parameters<Calls[Name]>
  ): Promise<Awaited<ReturnType<Calls[Name]>>>;
  /** A call without an answer. */
  tell<Name extends keyof Calls>(name: Name, ...args: Parameters<Calls[Name]>): void;
}

interface Pipe {
  send(message: object): void;
  onMessage(listener: (message: unknown) => void): void;
}

/** Serves `own` over a pipe that carries structured clones. */
export function openChannel<Remote extends Functions<Remote>>(
  own: object,
  pipe: Pipe,
): Channel<Remote> & { close(): void } {
  const gone = (): StoreError => new StoreError('UNAVAILABLE', { reason: 'the worker has ended' });
  const rpc = createBirpc<Record<string, (...args: unknown[]) => unknown>, object>(own, {
    post: (message: object) => pipe.send(message),
    on: (listener) => pipe.onMessage(listener),
    timeout: -1,
    // A clone of an error has only its message and its stack.
    serialize: (message: { e?: unknown }) =>
      message.e instanceof StoreError
        ? { ...message, e: { code: message.e.code, detail: message.e.detail } }
        : message,
    deserialize: (message: { e?: Error | StoreError }) =>
      message.e !== undefined && 'detail' in message.e
        ? { ...message, e: refusalError(message.e) }
        : message,
  });
  return {
    call: (name, ...args) =>
      (rpc.$closed ? Promise.reject(gone()) : rpc.$call(String(name), ...args)) as Promise<never>,
    tell(name, ...args) {
      if (!rpc.$closed) void rpc.$callEvent(String(name), ...args);
    },
    close: () => rpc.$close(gone()),
  };
}

/** Calls `pass` when the other end must learn of `seen`: at each step, or only at each recovery. */
export function followHistory(seen: LocalNodes['seen'], isEachStep: boolean, pass: () => void) {
  let epoch = seen.recoveryEpoch;
  return seen.listen(() => {
    // Later, because the metadata node sets `markIndex` after the history.
    if (isEachStep || seen.recoveryEpoch !== epoch) queueMicrotask(pass);
    epoch = seen.recoveryEpoch;
  });
}
