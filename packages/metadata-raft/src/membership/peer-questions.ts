/** What a starting metadata node asks the others, over sessions of its own. */
import { StoreError } from '@azimuth/common';
import { addressOfPeer } from '@azimuth/raft';
import type { LogDisk, LogPosition, RaftPeer } from '@azimuth/raft';
import { decodeRecord, encodeRecord, greetingSchema } from '@azimuth/records';
import type { Greeting, SessionRequest } from '@azimuth/records';
import { SessionClient } from '@azimuth/rpc';
import type { NodeRuntime } from '@azimuth/runtime';
import * as z from 'zod';

import { meaningOfEmptyLog } from '../integrity/lost-log';
import { waitUntilHeldByOthers } from './log-holders';

/** Enough time for the others to elect a leader without this node and to catch up with its log. */
const HOLDERS_TIMEOUT_MS = 10_000;
const GREETING_TIMEOUT_MS = 2_000;
const greetingAnswer = z.object({ result: greetingSchema });

interface PeerQuestionOptions extends Pick<
  NodeRuntime,
  'rpc' | 'tls' | 'clock' | 'random' | 'logger'
> {
  readonly nodeId: string;
  readonly clusterId: string;
  readonly whenEmpty: 'bootstrap' | 'rejoin' | 'join';
  readonly peers: readonly RaftPeer[];
}

/** Decides what an empty log means, from the setting and from the answers of the other nodes. */
export async function askPeers(
  options: PeerQuestionOptions,
  disk: LogDisk,
): Promise<PeerQuestionOptions['whenEmpty']> {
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

/** Asks whether the other nodes have the entries that the rebuild of a replica would drop. */
export async function askHolders(
  options: PeerQuestionOptions,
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
 * Greets the other nodes. It keeps its connections, because a handshake is slow under load. Any
 * metadata node may answer at an address, because all have new ids after a restore.
 */
export class PeerGreeter {
  readonly #options: PeerQuestionOptions;
  readonly #peers: () => readonly RaftPeer[];
  readonly #sessions = new Map<string, readonly SessionClient[]>();

  constructor(options: PeerQuestionOptions, peers: () => readonly RaftPeer[]) {
    this.#options = options;
    this.#peers = peers;
  }

  /** Returns the answers that come in time. Never rejects. */
  async greet(greeting: Greeting): Promise<Greeting[]> {
    const { clusterId } = this.#options;
    const body = encodeRecord({ kind: 'greet', clusterId, greeting } satisfies SessionRequest);
    const sessions = new Set(this.#peers().flatMap((peer) => this.#sessionsTo(peer)));
    const answers = await Promise.allSettled(
      Array.from(sessions, async (session) => {
        return decodeWith(greetingAnswer, await session.call(body, GREETING_TIMEOUT_MS)).result;
      }),
    );
    return answers.flatMap((answer) => (answer.status === 'fulfilled' ? [answer.value] : []));
  }

  /** Closes the connections. The next greeting opens new ones. */
  hangUp(): void {
    for (const session of [...this.#sessions.values()].flat()) session.close();
    this.#sessions.clear();
  }

  #sessionsTo(peer: RaftPeer): readonly SessionClient[] {
    const key = `${peer.nodeId} ${peer.host}:${peer.port}`;
    const sessions = this.#sessions.get(key) ?? openPeerSessions(this.#options, [peer], 'any');
    this.#sessions.set(key, sessions);
    return sessions;
  }
}

/** Opens sessions to all `peers` except this node. */
function openPeerSessions(
  options: PeerQuestionOptions,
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

/** Decodes a record of another process. @throws StoreError INVALID_ARGUMENT */
export function decodeWith<T>(schema: z.ZodType<T>, bytes: Buffer): T {
  try {
    return schema.parse(decodeRecord(bytes));
  } catch (error) {
    throw new StoreError('INVALID_ARGUMENT', { reason: 'the greeting is malformed' }, error);
  }
}
