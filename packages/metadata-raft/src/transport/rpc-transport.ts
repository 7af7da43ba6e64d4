import { StoreError } from '@azimuth/common';
import type { Clock, Logger, Random } from '@azimuth/common';
import { raftService } from '@azimuth/proto';
import type { MessageBatch, SnapshotResult, SnapshotStep } from '@azimuth/proto';
import { peerOf, toServiceError } from '@azimuth/rpc';
import type { PeerAddress, Registration, TlsMaterial } from '@azimuth/rpc';
import type { sendUnaryData, ServerReadableStream, ServerUnaryCall } from '@grpc/grpc-js';

import type { NodeId } from '../core/message';
import { PeerStream } from './peer-stream';
import { callInstallSnapshot, decodeSnapshotRequest, encodeSnapshotAnswer } from './snapshot-call';
import type { RaftTransport, TransportReceiver } from './transport';
import { decodeMessage } from './wire-message';

type Empty = Record<string, never>;
type RequireSender = (call: object, opening?: Buffer) => { sender: NodeId; to: TransportReceiver };

export interface RaftPeer {
  readonly nodeId: NodeId;
  readonly host: string;
  readonly port: number;
}

/** Decides whose messages Raft may see. Each stream begins with a greeting of its sender. */
export interface PeerGate {
  greeting(): Buffer;
  /** @throws StoreError INVALID_ARGUMENT */
  hear(sender: NodeId, greeting: Buffer): void;
  trusts(sender: NodeId): boolean;
}

export interface RpcTransportOptions {
  readonly gate: PeerGate;
  readonly nodeId: NodeId;
  readonly clusterId: string;
  readonly tls: TlsMaterial;
  /** All voters. This node is skipped. */
  readonly peers: readonly RaftPeer[];
  /** Called each time the stream to a peer breaks or cannot be opened. */
  readonly onUnreachable?: (peer: RaftPeer) => void;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
}

export interface RpcTransport extends RaftTransport {
  /** The service for the node's RPC server. */
  readonly registration: Registration;
  /** Replaces the list of peers. Messages to removed peers are dropped. */
  setPeers(peers: readonly RaftPeer[]): void;
}

/**
 * Connects Raft nodes with one stream per peer and direction. Only metadata nodes that are peers
 * may call.
 */
export function createRpcTransport(options: RpcTransportOptions): RpcTransport {
  const { clock, random, logger, gate } = options;
  const greeting = (): Buffer => gate.greeting();
  let receiver: TransportReceiver | null = null;
  const streams = new Map<NodeId, PeerStream>();
  const setPeers = (peers: readonly RaftPeer[]): void => {
    const others = new Map(peers.map((peer) => [peer.nodeId, peer]));
    others.delete(options.nodeId);
    for (const [nodeId, stream] of streams) {
      const peer = others.get(nodeId);
      if (peer?.host === stream.address.host && peer.port === stream.address.port) continue;
      stream.close();
      streams.delete(nodeId);
    }
    for (const [nodeId, peer] of others) {
      if (streams.has(nodeId)) continue;
      const address = addressOfPeer(peer, options);
      const onEnded = (): void => options.onUnreachable?.(peer);
      streams.set(nodeId, new PeerStream({ address, greeting, onEnded, clock, random, logger }));
    }
  };
  setPeers(options.peers);
  const requireSender: RequireSender = (call, opening) => {
    const sender = peerOf(call).nodeId;
    if (receiver === null)
      throw new StoreError('UNAVAILABLE', { reason: 'the node has not started' });
    // Also from a stranger: its greeting may show that our list of peers is out of date.
    if (opening !== undefined) gate.hear(sender, opening);
    if (!streams.has(sender) || !gate.trusts(sender)) {
      throw new StoreError('PERMISSION_DENIED', { nodeId: sender });
    }
    return { sender, to: receiver };
  };
  return {
    registration: makeRegistration(requireSender, (from) => receiver?.disconnected?.(from), logger),
    setPeers,
    start: (to) => {
      receiver = to;
    },
    send: (to, messages) => streams.get(to)?.send(messages),
    wake: (to) => streams.get(to)?.wake(),
    sendSnapshot: (to, request) => {
      const stream = streams.get(to);
      if (stream === undefined) return Promise.reject(new StoreError('INVALID_ARGUMENT', { to }));
      return callInstallSnapshot(stream.stub, request);
    },
    close: () => {
      receiver = null;
      for (const stream of streams.values()) stream.close();
      return Promise.resolve();
    },
  };
}

/** Where a metadata node listens, and what its certificate must say. */
export function addressOfPeer(
  { host, port, nodeId }: RaftPeer,
  { tls, clusterId }: Pick<PeerAddress, 'tls' | 'clusterId'>,
): PeerAddress {
  return { host, port, tls, clusterId, expectedRole: 'metadata', expectedNodeId: nodeId };
}

function makeRegistration(
  requireSender: RequireSender,
  onDisconnected: (from: NodeId) => void,
  logger: Logger,
): Registration {
  return {
    service: raftService,
    allow: { Messages: ['metadata'], InstallSnapshot: ['metadata'] },
    implementation: {
      Messages(call: ServerReadableStream<MessageBatch, Empty>, done: sendUnaryData<Empty>): void {
        let isGreeted = false;
        call.on('data', (batch: MessageBatch) => {
          try {
            const { sender, to } = requireSender(call, isGreeted ? undefined : batch.greeting);
            isGreeted = true;
            const messages = batch.messages.map(decodeMessage);
            if (messages.some(({ message }) => message.from !== sender)) {
              throw new StoreError('PERMISSION_DENIED', { nodeId: sender });
            }
            if (batch.wakes) to.woken();
            if (messages.length > 0) to.receive(messages);
          } catch (error) {
            logger.warn({ error }, 'raft stream refused');
            done(toServiceError(error));
            call.pause();
          }
        });
        call.on('end', () => done(null, {}));
        call.once('close', () => onDisconnected(peerOf(call).nodeId));
        // The connection is broken. The peer opens a new one.
        call.on('error', () => undefined);
      },
      InstallSnapshot(
        call: ServerUnaryCall<SnapshotStep, SnapshotResult>,
        done: sendUnaryData<SnapshotResult>,
      ): void {
        const receive = async (): Promise<SnapshotResult> => {
          const { sender, to } = requireSender(call);
          const request = decodeSnapshotRequest(sender, call.request);
          return encodeSnapshotAnswer(await to.receiveSnapshot(request));
        };
        receive().then(
          (result) => done(null, result),
          (error: unknown) => done(toServiceError(error)),
        );
      },
    },
  };
}
