import type { SnapshotManifest } from '@azimuth/records';

import type { Message, NodeId, Term } from '../core/message';

export interface GroupMessage {
  readonly group: string;
  readonly message: Message;
}

export interface FilePosition {
  readonly fileId: string;
  readonly offset: number;
}

export interface SnapshotPiece extends FilePosition {
  readonly data: Buffer;
}

/** One step of a snapshot transfer. Each has its own deadline, so the total time is unbounded. */
export interface SnapshotRequest {
  readonly group: string;
  readonly from: NodeId;
  readonly term: Term;
  readonly index: number;
  /** The snapshot's file list. Sent only in the first request of a transfer. */
  readonly manifest: SnapshotManifest | null;
  /** The file chunk that the receiver requested in its last response, if any. */
  readonly piece: SnapshotPiece | null;
}

export interface SnapshotResponse {
  /** `done`: the snapshot is durable, or not needed. `refused`: the transfer must begin again. */
  readonly state: 'receiving' | 'done' | 'refused';
  readonly wanted: FilePosition | null;
}

/** Receives the messages from other nodes. The transport has authenticated the senders. */
export interface TransportReceiver {
  receive(messages: readonly GroupMessage[]): void;
  /** Called when the connection from peer `from` has ended. Its process may have died. */
  disconnected?(from: NodeId): void;
  /** Called when a peer asks this node to leave its idle mode and resume fast Raft ticks. */
  woken(): void;
  receiveSnapshot(request: SnapshotRequest): Promise<SnapshotResponse>;
}

/** Carries messages to other nodes. It may lose, repeat and reorder them, which Raft tolerates. */
export interface RaftTransport {
  start(receiver: TransportReceiver): void;
  /** Never blocks and never throws. Drops messages that do not fit in the queue. */
  send(to: NodeId, messages: readonly GroupMessage[]): void;
  /** Asks an idle node to resume its normal Raft tick rate. Delivery is not guaranteed. */
  wake(to: NodeId): void;
  /** Sends one snapshot transfer step. @throws StoreError UNAVAILABLE, TIMEOUT, receiver errors */
  sendSnapshot(to: NodeId, request: SnapshotRequest): Promise<SnapshotResponse>;
  close(): Promise<void>;
}
