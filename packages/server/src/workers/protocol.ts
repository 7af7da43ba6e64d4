/** What the main process of a server and a worker say to each other. All of it is plain data. */
import type { LocalNodes, Staleness } from '@azimuth/cluster-client';
import type { ConfigSources } from '@azimuth/common';
import type { History } from '@azimuth/records';
import type { Address, PeerIdentity } from '@azimuth/rpc';
import type { DiskMethod, DiskReport, SessionSecret } from '@azimuth/storage-node';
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

/** Calls `pass` when the other end must learn of `seen`: at each step, or only at each recovery. */
export function followHistory(seen: LocalNodes['seen'], isEachStep: boolean, pass: () => void) {
  let epoch = seen.recoveryEpoch;
  return seen.listen(() => {
    // Later, because the metadata node sets `markIndex` after the history.
    if (isEachStep || seen.recoveryEpoch !== epoch) queueMicrotask(pass);
    epoch = seen.recoveryEpoch;
  });
}
