import type { RootCommandSet } from '@azimuth/catalog';
import { HistoryFile } from '@azimuth/cluster-client';
import type { SeenHistory, Staleness } from '@azimuth/cluster-client';
import { StoreError, sumOf } from '@azimuth/common';
import type { Clock, FileSystem, Logger } from '@azimuth/common';
import { ABSTAIN, NO_FLOOR } from '@azimuth/raft';
import type { LogPosition, Message, MetadataDriver, RaftNode } from '@azimuth/raft';
import { recoveryEpochOfTerm } from '@azimuth/records';
import type { Handshake, History, SessionRequest } from '@azimuth/records';
import { JobRunner } from '@azimuth/runtime';

import type { GroupEndpoint } from '../group-endpoint';
import type { HandshakeClient } from '../membership/peer-queries';
import { includes, isForked, isStale, isSuperseded, wasFurther } from './history';
import { planVotes, VOTERS_WAIT_MS } from './vote-plan';
import type { GroupVote } from './vote-plan';

const ROUND_MS = 1_000;
/** One-second rounds between polls of the peers' log indexes, which reveal a later rollback. */
const ROUNDS_PER_HANDSHAKE = 5;
/** The handshake interval is multiplied by `ceil(members / NODES_PER_HANDSHAKE)`. */
const NODES_PER_HANDSHAKE = 5;
/** One-second rounds between peer handshakes when idle. Many, as each opens a TLS connection. */
const QUIESCED_ROUNDS_PER_HANDSHAKE = 600;
const POLL_INTERVAL_MS = 100;

/**
 * Why a node has stopped serving clients. Several reasons can apply, and each lasts until restart.
 *
 * - `stale`: a peer proves that our data was rolled back (H4, H7). No peer is trusted any more.
 * - `contradicted`: a leader lacks a committed entry (H5). Raft gets no more messages.
 * - `older-than-disks`: this node is the only voter, and its log lacks a position that was saved on
 *   its server's storage disks. Raft continues.
 */
type FenceReason = 'stale' | 'contradicted' | 'older-than-disks';

export interface HistoryGuardOptions {
  readonly files: FileSystem;
  readonly nodeId: string;
  readonly host: string;
  readonly rpcPort: number;
  readonly clusterId: string;
  readonly dataDirectory: string;
  /** A file that must exist in the data directory. If it is missing, the volume was unmounted. */
  readonly requiredName?: string;
  readonly root: GroupEndpoint<RootCommandSet>;
  readonly driver: Pick<
    MetadataDriver,
    'isQuiesced' | 'logs' | 'droppedEnds' | 'setVoteFloor' | 'seekLeaders'
  >;
  /** The newest root Raft log position known to this process's other services or their disks. */
  readonly seen: SeenHistory;
  /** Sums the commit indexes of the Raft groups that have no replica on this node. */
  readonly commitsElsewhere: () => number;
  readonly handshakes: Pick<HandshakeClient, 'exchange' | 'disconnect'>;
  /** Receives the handshake of each peer whose `root` log has not diverged from ours. */
  readonly onPeer: (handshake: Handshake) => void;
  /** Called once if this node's metadata proves to be rolled back. It then serves no requests. */
  readonly onStale: (staleness: Staleness) => void;
  readonly clock: Clock;
  readonly logger: Logger;
}

/**
 * Protects the cluster from a rolled-back replica: a node whose directory was restored from a copy.
 * Nodes compare histories: the recent terms and the applied index of the `root` group's Raft log.
 *
 * H1 Raft messages pass only between nodes whose histories have not forked.
 * H2 A node serves a client only if it has all history that the client had seen before connecting.
 * H3 After startup, a node votes only for a log that is as new as those of the nodes it can reach.
 *    If it has provably lost entries, it must reach all voters of the Raft group. For a group that
 *    `root` has assigned to other hosts, it must reach a majority of those.
 * H4 A node that is stale (rolled back beyond what Raft can repair) stops serving once it knows.
 * H5 A node whose leader contradicts a committed entry stops serving, leaves Raft, and keeps its
 *    data. This catches the forks that H1 misses: outside `root`, or after the nodes connected.
 * H6 Objects commit in other Raft groups, so `root` logs a no-op within 2 × `ROUND_MS` of such a
 *    commit. Its history then also exposes a rollback that lost only objects.
 * H7 A replica from before a disaster recovery is always stale, even if its peers agree with it.
 */
export class HistoryGuard {
  readonly #options: HistoryGuardOptions;
  /**
   * Persists the root group's applied position to detect a rollback. The state machine cannot tell,
   * because a crash resets it to the last snapshot.
   */
  readonly #file: HistoryFile;
  readonly #kept: History;
  readonly #keptEnd: LogPosition;
  readonly #seenAtStart: History;
  readonly #rounds: JobRunner;
  readonly #fences = new Set<FenceReason>();
  readonly #loggedMessages = new Set<string>();
  readonly #forked = new Set<string>();
  readonly #progress: Map<string, number>;
  /** Each index group's last committed entry, for H5. Saved here, as Raft does not save it. */
  readonly #committed: Map<string, LogPosition>;
  readonly #stop = new AbortController();
  /**
   * The startup task that withholds our vote from candidates behind the reachable peers (H3). Raft
   * compares only with our own log, which may be restored from an old copy. Null once done.
   */
  #electing: Promise<void> | null = null;
  /**
   * Our position in the root Raft log at startup. The first handshakes report it, so that peers can
   * tell if our data was restored from an old copy, even if we have caught up since.
   */
  #historyAtStart: History | null = null;
  #roundCount = 0;
  /**
   * Selects the shorter interval for polling peers. Set when Raft is not idle or this node is the
   * only voter, and cleared by each poll.
   */
  #wasActive = false;
  /** The last recorded sum of the index groups' commit indexes. A change means new commits. */
  #markedSum = 0;
  #isMarking = false;

  constructor(options: HistoryGuardOptions) {
    const { dataDirectory, seen, clock, logger } = options;
    this.#options = options;
    this.#file = new HistoryFile(dataDirectory, options);
    const { committed, ...kept } = this.#file.read();
    this.#kept = kept;
    this.#keptEnd = { term: kept.epochs.at(-1)?.term ?? 0, index: kept.index };
    this.#committed = new Map(committed);
    this.#progress = new Map(this.#kept.peers);
    this.#seenAtStart = seen.current;
    seen.advance(this.#kept);
    this.#rounds = new JobRunner(
      [
        { name: 'history', intervalMs: ROUND_MS, isDelayed: true, run: () => this.#runRound() },
        // A separate job, so that a hung peer cannot delay saving the commit indexes to disk.
        {
          name: 'greetings',
          intervalMs: ROUND_MS,
          isDelayed: true,
          run: () => this.#handshakeIfDue(),
        },
      ],
      {
        clock,
        logger,
        beatMs: ROUND_MS,
        onFailure: (error) => logger.error({ error }, 'cannot check the history'),
      },
    );
  }

  get isFenced(): boolean {
    return this.#fences.size > 0;
  }

  get isOlderThanDisks(): boolean {
    return this.#fences.has('older-than-disks');
  }

  /** False while this node is fenced, or has yet to ask its peers whether it was rolled back. */
  get isTrusted(): boolean {
    return !this.isFenced && this.#historyAtStart === null;
  }

  /**
   * Withholds our votes until peers confirm that this node was not restored to an older state (H3).
   * Call before Raft receives messages.
   */
  holdVotes(): void {
    const { driver } = this.#options;
    if (this.#isAlone() || driver.logs().every(({ last }) => last.index === 0)) return;
    for (const { group } of driver.logs()) driver.setVoteFloor(group, ABSTAIN);
    this.#historyAtStart = this.#history();
    this.#electing = this.#raiseFloors().finally(() => {
      this.#electing = null;
      this.#options.handshakes.disconnect();
    });
  }

  start(): void {
    this.#rounds.start();
  }

  async close(): Promise<void> {
    this.#stop.abort();
    this.#options.handshakes.disconnect();
    await this.#electing;
    await this.#rounds.close();
    await this.#file.flush(this.#record());
  }

  handshake(): Handshake {
    const { nodeId, host, rpcPort: port, root, driver } = this.#options;
    const { state } = root.commands;
    return {
      nodeId,
      host,
      port,
      history: this.#historyAtStart ?? this.#history(),
      recoveryEpoch: recoveryEpochOfTerm(root.group.status().term),
      isAlone: this.#isAlone(),
      members: state.metadataNodes(),
      mapVersion: state.counters.mapVersion,
      logs: driver.logs(),
      dropped: driver.droppedEnds(),
    };
  }

  /** Processes a peer's handshake. Returns whether Raft may accept the peer's messages (H1). */
  hear(other: Handshake): boolean {
    const { logger, onPeer } = this.#options;
    const own = this.handshake();
    const { nodeId: peer } = other;
    if (isStale(own, other)) {
      const reason = isSuperseded(own, other)
        ? `this metadata is from before a recovery: ${peer} is in epoch ${other.recoveryEpoch}`
        : `this metadata was rolled back: ${peer} has changes that it lacks`;
      this.#fence({ reason, newer: other });
    } else if (isForked(own.history, other.history) || isSuperseded(other, own)) {
      if (!this.#forked.has(peer)) logger.error({ peer }, 'ignoring a rolled-back metadata node');
      this.#forked.add(peer);
    } else {
      this.#forked.delete(peer);
      this.#progress.set(peer, Math.max(other.history.index, this.#progress.get(peer) ?? 0));
      onPeer(other);
    }
    return this.trusts(peer);
  }

  trusts(peer: string): boolean {
    return !this.#fences.has('stale') && !this.#forked.has(peer);
  }

  /**
   * Whether to process a Raft message. Always false once a leader has proved to lack an entry that
   * this node knows is committed, since following it would lose data (H5).
   */
  admits(group: string, node: RaftNode, message: Message): boolean {
    if (this.#fences.has('contradicted')) return false;
    const committed = group === 'root' ? this.#keptEnd : this.#committed.get(group);
    if (!node.contradicts(message, committed ?? NO_FLOOR)) return true;
    this.#fences.add('contradicted');
    const hint = 'see "A rolled-back server" in docs/operations/server.md';
    const fields = { group, leader: message.from, hint };
    this.#options.logger.error(fields, 'the leader lacks committed entries; not following it');
    return false;
  }

  /** Processes a peer's `greet` request, and returns this node's handshake. */
  respond({ clusterId, greeting }: Extract<SessionRequest, { kind: 'greet' }>): Handshake {
    if (clusterId === this.#options.clusterId) {
      if (greeting !== null) this.hear(greeting);
    } else if (this.#isAlone()) {
      const reason = `the cluster ${clusterId} has the same secret, and expects one of its servers here`;
      this.#fence({ reason, newer: null });
    } else {
      // Another cluster claims this address. Only log: it must not stop our multi-server cluster.
      const hint = 'see "A server that lost its disks" in docs/operations/server.md';
      const message = 'another cluster with the same secret expects one of its servers here';
      this.#logOnce({ clusterId, hint }, message);
    }
    return this.handshake();
  }

  /**
   * Returns a check to run before each of a client's requests. It throws UNAVAILABLE if this node
   * was rolled back, or lacks entries of the root Raft log that the client has seen (H2, H4).
   *
   * @param seen the client's log position. Default: the latest that this process knew at startup.
   */
  admission(seen = this.#seenAtStart): () => void {
    let isIncluded = false;
    return () => {
      // Once this node has applied all entries that the client has seen, that stays true.
      isIncluded ||= includes(this.#applied(), seen);
      if (isIncluded && !this.isFenced) return;
      const reason = isForked(this.#applied(), seen)
        ? 'the caller has followed another history of the metadata; see `azimuth server declare-lost`'
        : 'the metadata of this node is older than what the cluster has seen';
      throw new StoreError('UNAVAILABLE', { reason });
    };
  }

  #fence(staleness: Staleness): void {
    if (this.#fences.has('stale')) return;
    this.#fences.add('stale');
    this.#options.logger.error({ reason: staleness.reason }, 'metadata is stale; stopped serving');
    this.#options.onStale(staleness);
  }

  #logOnce(fields: Record<string, unknown>, message: string): void {
    if (!this.#loggedMessages.has(message)) this.#options.logger.error(fields, message);
    this.#loggedMessages.add(message);
  }

  #applied(): History {
    return this.#options.root.commands.history;
  }

  #history(): History {
    const applied = this.#applied();
    const members = this.#members();
    const peers = [...this.#progress].filter(([nodeId]) => members.includes(nodeId));
    return { ...(applied.index >= this.#kept.index ? applied : this.#kept), peers };
  }

  /** Returns each Raft group's commit position, saved to detect if its log later reverts. */
  #record(): History {
    for (const { group, committed } of this.#options.driver.logs()) {
      const isNewer = committed.index > (this.#committed.get(group)?.index ?? 0);
      if (group !== 'root' && isNewer) this.#committed.set(group, committed);
    }
    return { ...this.#history(), committed: [...this.#committed] };
  }

  #voters(): readonly string[] {
    const { voters, outgoing } = this.#options.root.group.membership().configuration;
    return [...new Set([...voters, ...(outgoing ?? [])])];
  }

  #members(): readonly string[] {
    return [...this.#voters(), ...this.#options.root.group.membership().configuration.learners];
  }

  #isAlone(): boolean {
    return this.#voters().join() === this.#options.nodeId;
  }

  #runRound(): Promise<void> {
    const { root, logger } = this.#options;
    const isComplete = this.#isAlone() && root.group.status().isTermApplied;
    if (isComplete && !this.isFenced && !includes(this.#applied(), this.#seenAtStart)) {
      // Our log was rolled back. Refuse clients, but stay reachable for peers with the entries.
      this.#fences.add('older-than-disks');
      const hint = 'restore the newer metadata, or run `azimuth server declare-lost history`';
      logger.error({ hint }, 'metadata is older than the disks of this server; not serving');
    }
    if (!this.isFenced) {
      this.#publish();
      this.#file.update(this.#record());
      void this.#mark();
    }
    return Promise.resolve();
  }

  async #handshakeIfDue(): Promise<void> {
    if (this.isFenced) return;
    this.#roundCount += 1;
    this.#wasActive ||= !this.#options.driver.isQuiesced || this.#isAlone();
    const slowness = Math.max(1, Math.ceil(this.#members().length / NODES_PER_HANDSHAKE));
    const rounds = this.#wasActive
      ? slowness * ROUNDS_PER_HANDSHAKE
      : QUIESCED_ROUNDS_PER_HANDSHAKE;
    if (this.#electing !== null || this.#roundCount % rounds !== 0) return;
    this.#wasActive = false;
    await this.#exchangeHandshakes();
    this.#options.handshakes.disconnect();
  }

  /**
   * Shares our position in the `root` Raft log with the rest of this server, which saves it on its
   * disks. A log that later ends before that position was restored from an old copy.
   */
  #publish(): void {
    const { root, seen } = this.#options;
    if (this.isFenced || !includes(this.#history(), seen.current)) return;
    seen.advance(this.#history());
    seen.mark(root.commands.state.markIndex);
  }

  /**
   * Appends a no-op to the `root` Raft log if another Raft group has committed since the last one.
   * Nodes compare only `root` logs to detect a restored old copy. Object writes go to other logs,
   * so a copy that lacks only those would otherwise look current (H6). Never rejects.
   */
  async #mark(): Promise<void> {
    const { root, logger, commitsElsewhere } = this.#options;
    const sum =
      commitsElsewhere() + sumOf(Array.from(this.#committed.values(), ({ index }) => index));
    if (sum === this.#markedSum || this.#isMarking || !root.isLeader) return;
    this.#isMarking = true;
    try {
      await root.propose('MarkHistory', {});
      this.#markedSum = sum;
      if (!this.#stop.signal.aborted) this.#publish();
    } catch (error) {
      logger.debug({ error }, 'cannot mark the history; will retry');
    } finally {
      this.#isMarking = false;
    }
  }

  async #exchangeHandshakes(): Promise<Handshake[]> {
    const responses = await this.#options.handshakes.exchange(this.handshake());
    return responses.filter(
      (response) => response.nodeId !== this.#options.nodeId && this.hear(response),
    );
  }

  /**
   * A restarted node may have lost log entries. So until it has caught up, it votes only for
   * candidates whose log reaches a floor, which this raises to the position that peers report (H3).
   */
  async #raiseFloors(): Promise<void> {
    const { driver, clock } = this.#options;
    const { signal } = this.#stop;
    const startedMs = clock.monotonicMs();
    const held = new Map<string, GroupVote>();
    // True if this node lost entries: its root Raft log is shorter than a peer once saw it. Decided
    // only once, as that log may catch up while the other groups' logs still lack entries.
    let isRolledBack: boolean | undefined;
    const atStart = this.handshake();
    while (!signal.aborted && !this.#fences.has('stale')) {
      const peers = await this.#exchangeHandshakes();
      isRolledBack ??= wasFurther(atStart, peers);
      this.#historyAtStart = null;
      const waitedMs = clock.monotonicMs() - startedMs;
      const own = this.handshake();
      const votes = planVotes(held, {
        own,
        peers,
        seen: this.#seenAtStart,
        isRolledBack,
        waitedMs,
      });
      for (const [group, vote] of votes) {
        held.set(group, vote);
        driver.setVoteFloor(group, vote.isReached ? NO_FLOOR : vote.floor);
        if (vote.blockedBy.length > 0 && peers.length > 0) this.#logBlocked(vote.blockedBy);
      }
      if ([...votes.values()].every(({ isReached }) => isReached)) {
        // Lift the voting restrictions that guard against a rolled-back log. Include the Raft
        // groups that have left this node, as they may come back.
        for (const group of held.keys()) driver.setVoteFloor(group, NO_FLOOR);
        break;
      }
      const pauseMs = waitedMs < 2 * VOTERS_WAIT_MS ? POLL_INTERVAL_MS : ROUND_MS;
      await clock.sleep(pauseMs, signal).catch(() => undefined);
    }
    if (!signal.aborted) driver.seekLeaders();
  }

  #logBlocked(silent: readonly string[]): void {
    const hint = 'start them; see "A rolled-back server" in docs/operations/server.md';
    this.#logOnce(
      { silent, hint },
      'metadata was rolled back; not voting until all voters respond',
    );
  }
}
