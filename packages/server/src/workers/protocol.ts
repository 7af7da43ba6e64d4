/** The IPC protocol between a server's main process and its workers. Messages are plain data. */
import type { LocalNodes, Staleness } from '@azimuth/cluster-client';
import type { ConfigSources, HostPort } from '@azimuth/common';
import type { History } from '@azimuth/records';
import type { PeerIdentity } from '@azimuth/rpc';
import type { DiskMethod, DiskReport, SessionSecret } from '@azimuth/storage-node';
import type { MetricObjectWithValues, MetricValue } from 'prom-client';

import type { NodeIdentity } from '../node-identity';
import type { NodeRole } from '../roles';

export type Metric = MetricObjectWithValues<MetricValue<string>>;

export interface WorkerSpec {
  readonly role: NodeRole;
  /** The worker's index among the workers of its role. */
  readonly index: number;
  readonly sources: ConfigSources;
  readonly identity: NodeIdentity;
  readonly history: History;
  readonly unresponsivePeers: readonly string[];
  /** Only for storage workers: the secret from which the keys that sign shard requests derive. */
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
  /** Waits for the shard uploads in flight to finish. */
  drain(): Promise<void>;
  stop(): Promise<void>;
  noteHistory(history: History): void;
  noteSilence(nodeId: string, isSilent: boolean): void;
  /** Delivers a message from a sibling worker to the topic's listeners. */
  hear(topic: string, message: unknown): unknown;
  callMetadata(nodeId: string, body: Buffer, caller: PeerIdentity): Promise<Buffer>;
  callDisks(callId: number, method: DiskMethod, request: object): Promise<object>;
  cancel(callId: number): void;
}

export interface MainCalls {
  /** Opens the worker's nth listening port, which its sibling workers share. Returns the port. */
  listen(nth: number, address: HostPort): Promise<number>;
  unlisten(nth: number): void;
  /** Acknowledges a connection handover. The worker may read the socket once this returns. */
  accept(connectionId: number): void;
  noteClosed(connectionId: number): void;
  noteHistory(history: History, markIndex: number): void;
  noteSilence(nodeId: string, isSilent: boolean): void;
  onStale(staleness: Staleness): void;
  onUnreachable(address: HostPort): void;
  tell(topic: string, message: unknown): void;
  askAll(topic: string, message: unknown): Promise<unknown[]>;
}

/** The message with which the main process passes a client's socket to a worker. */
export interface Handover {
  readonly connectionId: number;
  readonly nth: number;
  /** The bytes that the main process has already read from the connection. */
  readonly firstBytes: Uint8Array;
}

/**
 * Invokes the callback `pass` when this process learns of a new disaster recovery. With
 * `isEachStep`, also invokes it whenever the Raft log position in `seen` advances.
 */
export function followHistory(seen: LocalNodes['seen'], isEachStep: boolean, pass: () => void) {
  let epoch = seen.recoveryEpoch;
  return seen.listen(() => {
    // Call `pass` in a microtask, because `seen` notifies listeners before it is fully updated.
    if (isEachStep || seen.recoveryEpoch !== epoch) queueMicrotask(pass);
    epoch = seen.recoveryEpoch;
  });
}
