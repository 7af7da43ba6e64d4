import { StoreError } from '@azimuth/common';
import type { Clock, Logger, Random } from '@azimuth/common';
import { raftService, unaryHandler } from '@azimuth/rpc';
import type {
  MessageBatch,
  PeerAddress,
  Registration,
  RpcAccess,
  SnapshotStep,
} from '@azimuth/rpc';

import type { NodeId } from '../core/message';
import { PeerStream } from './peer-stream';
import {
  callInstallSnapshot,
  decodeSnapshotRequest,
  encodeSnapshotResponse,
} from './snapshot-call';
import type { RaftTransport, TransportReceiver } from './transport';
import { decodeMessage } from './wire-message';

type RequireSender = (sender: NodeId, opening?: Buffer) => TransportReceiver;

export interface RaftPeer {
  readonly nodeId: NodeId;
  readonly host: string;
  readonly port: number;
}

/** Decides whose messages Raft may see. Each stream begins with a handshake of its sender. */
export interface PeerGate {
  handshake(): Buffer;
  /** Processes a peer's handshake. @throws StoreError INVALID_ARGUMENT if it is malformed */
  hear(sender: NodeId, handshake: Buffer): void;
  trusts(sender: NodeId): boolean;
}

export interface RpcTransportOptions extends RpcAccess {
  readonly gate: PeerGate;
  readonly nodeId: NodeId;
  /** The nodes to connect to. An entry for this node itself is ignored. */
  readonly peers: readonly RaftPeer[];
  /** Called each time the stream to a peer breaks or cannot be opened. */
  readonly onUnreachable?: (peer: RaftPeer) => void;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
}

export interface RaftRpcTransport extends RaftTransport {
  readonly registration: Registration;
  /** Replaces the list of peers. Messages to removed peers are dropped. */
  setPeers(peers: readonly RaftPeer[]): void;
}

/** Creates a Raft transport with one stream per peer and direction. Only known peers may call. */
export function createRpcTransport(options: RpcTransportOptions): RaftRpcTransport {
  const { clock, random, logger, gate } = options;
  const handshake = (): Buffer => gate.handshake();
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
      streams.set(nodeId, new PeerStream({ address, handshake, onEnded, clock, random, logger }));
    }
  };
  setPeers(options.peers);
  const requireSender: RequireSender = (sender, opening) => {
    if (receiver === null)
      throw new StoreError('UNAVAILABLE', { reason: 'the node has not started' });
    // Process the handshake (`opening`) first: it may add an unknown sender to our peer list.
    if (opening !== undefined) gate.hear(sender, opening);
    if (!streams.has(sender) || !gate.trusts(sender)) {
      throw new StoreError('PERMISSION_DENIED', { nodeId: sender });
    }
    return receiver;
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
  { rpc, tls, clusterId }: RpcAccess,
): PeerAddress {
  return { host, port, rpc, tls, clusterId, expectedRole: 'metadata', expectedNodeId: nodeId };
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
      Messages(call) {
        const sender = call.peer.nodeId;
        let hasHandshake = false;
        const onMessage = (batch: MessageBatch): void => {
          try {
            const to = requireSender(sender, hasHandshake ? undefined : batch.greeting);
            hasHandshake = true;
            const messages = batch.messages.map(decodeMessage);
            if (messages.some(({ message }) => message.from !== sender)) {
              throw new StoreError('PERMISSION_DENIED', { nodeId: sender });
            }
            if (batch.wakes) to.woken();
            if (messages.length > 0) to.receive(messages);
          } catch (error) {
            logger.warn({ error }, 'raft stream refused');
            call.fail(error);
          }
        };
        return {
          onMessage,
          onHalfClose: () => call.write({}, () => call.end()),
          onClose: () => onDisconnected(sender),
        };
      },
      InstallSnapshot: unaryHandler(async (step: SnapshotStep, { nodeId }) => {
        const to = requireSender(nodeId);
        return encodeSnapshotResponse(
          await to.receiveSnapshot(decodeSnapshotRequest(nodeId, step)),
        );
      }),
    },
  };
}
