/** The requests that a starting metadata node sends to its peers, over dedicated sessions. */
import { getOrAdd, StoreError } from '@azimuth/common';
import { addressOfPeer } from '@azimuth/raft';
import type { LogDisk, LogPosition, RaftPeer } from '@azimuth/raft';
import { decodeRecord, encodeRecord, handshakeSchema } from '@azimuth/records';
import type { Handshake, SessionRequest } from '@azimuth/records';
import { SessionClient } from '@azimuth/rpc';
import type { NodeRuntime } from '@azimuth/runtime';
import * as z from 'zod';

import { meaningOfEmptyLog } from '../integrity/lost-log';
import { waitUntilHeldByOthers } from './log-holders';

/** How long to wait until the peers have elected a leader and hold all of this node's log. */
const HOLDERS_TIMEOUT_MS = 10_000;
const HANDSHAKE_TIMEOUT_MS = 2_000;
const handshakeResponseSchema = z.object({ result: handshakeSchema });

interface PeerQueryOptions extends Pick<
  NodeRuntime,
  'rpc' | 'tls' | 'clock' | 'random' | 'logger'
> {
  readonly nodeId: string;
  readonly clusterId: string;
  readonly whenEmpty: 'bootstrap' | 'rejoin' | 'join';
  readonly peers: readonly RaftPeer[];
}

/** Asks the peers, and decides whether a node with an empty log bootstraps, joins or rejoins. */
export async function resolveEmptyLog(
  options: PeerQueryOptions,
  disk: LogDisk,
): Promise<PeerQueryOptions['whenEmpty']> {
  const { logger, nodeId, whenEmpty } = options;
  const sessions = openPeerSessions(options, options.peers);
  try {
    const meaning = await meaningOfEmptyLog({ nodeId, whenEmpty }, disk, sessions);
    if (meaning !== whenEmpty) {
      logger.warn({}, 'Raft log is missing; not voting until it is restored from peers');
    }
    return meaning;
  } finally {
    for (const session of sessions) session.close();
  }
}

/** True if a majority of `group`, without this node, has our Raft log up to `tail`. */
export async function confirmLogIsReplicated(
  options: PeerQueryOptions,
  peers: readonly RaftPeer[],
  group: string,
  tail: LogPosition,
): Promise<boolean> {
  const { nodeId: self, clock } = options;
  const sessions = openPeerSessions(options, peers);
  try {
    const timeoutMs = HOLDERS_TIMEOUT_MS;
    return await waitUntilHeldByOthers({ self, group, tail }, sessions, { clock, timeoutMs });
  } finally {
    for (const session of sessions) session.close();
  }
}

/**
 * Exchanges handshakes with the peers. It reuses connections, because TLS setup is slow under load.
 * It accepts any node id at an address, because restoring a metadata backup changes all node ids.
 */
export class HandshakeClient {
  readonly #options: PeerQueryOptions;
  readonly #peers: () => readonly RaftPeer[];
  readonly #sessions = new Map<string, readonly SessionClient[]>();

  constructor(options: PeerQueryOptions, peers: () => readonly RaftPeer[]) {
    this.#options = options;
    this.#peers = peers;
  }

  /** Sends our handshake to all peers, and returns their timely responses. Never rejects. */
  async exchange(greeting: Handshake): Promise<Handshake[]> {
    const { clusterId } = this.#options;
    const body = encodeRecord({ kind: 'greet', clusterId, greeting } satisfies SessionRequest);
    const sessions = new Set(this.#peers().flatMap((peer) => this.#sessionsTo(peer)));
    const responses = await Promise.allSettled(
      Array.from(sessions, async (session) => {
        return decodeWith(handshakeResponseSchema, await session.call(body, HANDSHAKE_TIMEOUT_MS))
          .result;
      }),
    );
    return responses.flatMap((response) =>
      response.status === 'fulfilled' ? [response.value] : [],
    );
  }

  /** Closes the connections. The next handshake opens new ones. */
  disconnect(): void {
    for (const session of [...this.#sessions.values()].flat()) session.close();
    this.#sessions.clear();
  }

  #sessionsTo(peer: RaftPeer): readonly SessionClient[] {
    const key = `${peer.nodeId} ${peer.host}:${peer.port}`;
    return getOrAdd(this.#sessions, key, () => openPeerSessions(this.#options, [peer], 'any'));
  }
}

/** Connects to all `peers` but this node. `accepted: 'any'` skips verifying their node ids. */
function openPeerSessions(
  options: PeerQueryOptions,
  peers: readonly RaftPeer[],
  accepted: 'named' | 'any' = 'named',
): SessionClient[] {
  const { clock, random, nodeId } = options;
  return peers
    .filter((peer) => peer.nodeId !== nodeId)
    .map((peer) => {
      const expectedNodeId = accepted === 'named' ? peer.nodeId : undefined;
      const address = { ...addressOfPeer(peer, options), expectedNodeId };
      return new SessionClient(address, { clock, random });
    });
}

/** Decodes and validates a peer's message. @throws StoreError INVALID_ARGUMENT */
export function decodeWith<T>(schema: z.ZodType<T>, bytes: Buffer): T {
  try {
    return schema.parse(decodeRecord(bytes));
  } catch (error) {
    throw new StoreError('INVALID_ARGUMENT', { reason: 'the handshake is malformed' }, error);
  }
}
