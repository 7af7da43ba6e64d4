import type { RootCommandSet } from '@azimuth/catalog';
import { HistoryFile } from '@azimuth/cluster-client';
import type { SeenHistory, Staleness } from '@azimuth/cluster-client';
import { StoreError, sumOf } from '@azimuth/common';
import type { Clock, FileSystem, Logger } from '@azimuth/common';
import { ABSTAIN, NO_FLOOR } from '@azimuth/raft';
import type { LogPosition, Message, MetadataDriver, RaftNode } from '@azimuth/raft';
import { recoveryEpochOfTerm } from '@azimuth/records';
import type { Greeting, History, SessionRequest } from '@azimuth/records';
import { JobRunner } from '@azimuth/runtime';

import type { GroupEndpoint } from '../group-endpoint';
import type { PeerGreeter } from '../membership/peer-questions';
import { includes, isForked, isStale, isSuperseded, wasFurther } from './history';
import { planVotes, VOTERS_WAIT_MS } from './vote-plan';
import type { GroupVote } from './vote-plan';

const ROUND_MS = 1_000;
/** A running node greets the others this seldom. It remembers their progress for their next start. */
const ROUNDS_PER_GREETING = 5;
/** With more nodes than this, each greets less often. */
const NODES_PER_GREETING = 5;
/** Each greeting costs a TLS handshake, and a quiet cluster makes no progress that matters. */
const QUIET_ROUNDS_PER_GREETING = 600;
const ASK_INTERVAL_MS = 100;

/**
 * Why a node has stopped serving sessions. Several reasons can apply, and each lasts until restart.
 *
 * - `stale`: a peer has a newer history (H4, H7). No peer is trusted any more.
 * - `contradicted`: a leader lacks a committed entry (H5). Raft gets no more messages.
 * - `older-than-disks`: the only voter lacks entries that its disks have seen. Raft continues.
 */
type FenceReason = 'stale' | 'contradicted' | 'older-than-disks';

export interface HistoryGuardOptions {
  readonly files: FileSystem;
  readonly nodeId: string;
  readonly host: string;
  readonly rpcPort: number;
  readonly clusterId: string;
  readonly dataDirectory: string;
  /** See `HistoryFile`. */
  readonly requiredName?: string;
  readonly root: GroupEndpoint<RootCommandSet>;
  readonly driver: Pick<
    MetadataDriver,
    'isQuiet' | 'logs' | 'droppedEnds' | 'setVoteFloor' | 'seekLeaders'
  >;
  /** What the other roles of this process and their disks have seen. */
  readonly seen: SeenHistory;
  /** Changes when a group commits that this node does not hold (H6). */
  readonly commitsElsewhere: () => number;
  readonly greeter: Pick<PeerGreeter, 'greet' | 'hangUp'>;
  /** Receives the greetings of nodes on the same history. */
  readonly onPeer: (greeting: Greeting) => void;
  /** Called at most once. From then on this node answers nobody. */
  readonly onStale: (staleness: Staleness) => void;
  readonly clock: Clock;
  readonly logger: Logger;
}

/**
 * Protects the cluster from a node that runs on an old copy of its directory.
 *
 * H1 Raft messages pass only between nodes whose histories have not forked.
 * H2 A node answers a session only when it has all that the caller had seen at the session's start.
 * H3 After a start, a node votes only for a log that is as new as those of the nodes it can reach.
 *    If it has provably forgotten entries, it must reach all voters of the group.
 *    In a group that the record has given to other hosts, it must reach most of those.
 * H4 A node that learns that it is stale answers nobody any more.
 * H5 A node never gives up a committed entry. An index group may fork while `root` stands still,
 *    which no history shows. And `root` may fork after the greeting that opened a stream. The node
 *    then leaves Raft as in H4, and keeps its replica.
 * H6 Within two rounds after an index group has committed, `root` gets an entry. So the history of
 *    `root` also exposes a copy that lacks only objects.
 * H7 A replica from before a recovery is stale, whatever it has and whoever agrees with it.
 */
export class HistoryGuard {
  readonly #options: HistoryGuardOptions;
  /** After a crash the state begins at an old snapshot. The file remembers what came after it. */
  readonly #file: HistoryFile;
  readonly #kept: History;
  readonly #keptEnd: LogPosition;
  readonly #seenAtStart: History;
  readonly #rounds: JobRunner;
  readonly #fences = new Set<FenceReason>();
  readonly #loggedMessages = new Set<string>();
  readonly #forked = new Set<string>();
  readonly #progress: Map<string, number>;
  /** By index group. Raft itself forgets in a crash what was committed. */
  readonly #committed: Map<string, LogPosition>;
  readonly #stop = new AbortController();
  /** Null once this node votes by its own log. */
  #electing: Promise<void> | null = null;
  /**
   * What this node says until the others have told what they remember of it. They must not hear of
   * progress first.
   */
  #historyAtStart: History | null = null;
  #roundCount = 0;
  /** Since the last greeting. */
  #wasAlert = false;
  /** The sum of the commit indexes of the index groups at the last mark (H6). */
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
        // Apart, because a peer that hangs must not delay the record of what is committed.
        { name: 'greetings', intervalMs: ROUND_MS, isDelayed: true, run: () => this.#greetIfDue() },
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

  /** False while this node is fenced, or has not asked the others about its past yet. */
  get isTrusted(): boolean {
    return !this.isFenced && this.#historyAtStart === null;
  }

  /** Call this before any Raft message can arrive. */
  holdVotes(): void {
    const { driver } = this.#options;
    if (this.#isAlone() || driver.logs().every(({ last }) => last.index === 0)) return;
    for (const { group } of driver.logs()) driver.setVoteFloor(group, ABSTAIN);
    this.#historyAtStart = this.#history();
    this.#electing = this.#raiseFloors().finally(() => {
      this.#electing = null;
      this.#options.greeter.hangUp();
    });
  }

  start(): void {
    this.#rounds.start();
  }

  async close(): Promise<void> {
    this.#stop.abort();
    this.#options.greeter.hangUp();
    await this.#electing;
    await this.#rounds.close();
    await this.#file.flush(this.#record());
  }

  greeting(): Greeting {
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

  /** Takes the greeting of a node of this cluster. Returns whether Raft may listen to it (H1). */
  hear(other: Greeting): boolean {
    const { logger, onPeer } = this.#options;
    const own = this.greeting();
    const { nodeId: peer } = other;
    if (isStale(own, other)) {
      const reason = isSuperseded(own, other)
        ? `this metadata is from before a recovery: ${peer} is in epoch ${other.recoveryEpoch}`
        : `this metadata is an old copy: ${peer} has changes that it lacks`;
      this.#fence({ reason, newer: other });
    } else if (isForked(own.history, other.history) || isSuperseded(other, own)) {
      if (!this.#forked.has(peer))
        logger.error({ peer }, 'ignoring an old copy of a metadata node');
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

  /** Returns whether Raft may see a message (H5). */
  admits(group: string, node: RaftNode, message: Message): boolean {
    if (this.#fences.has('contradicted')) return false;
    const committed = group === 'root' ? this.#keptEnd : this.#committed.get(group);
    if (!node.contradicts(message, committed ?? NO_FLOOR)) return true;
    this.#fences.add('contradicted');
    const hint = 'see "An old copy of a server" in docs/operations/server.md';
    const fields = { group, leader: message.from, hint };
    this.#options.logger.error(fields, 'the leader lacks committed entries; not following it');
    return false;
  }

  /** Answers the request `greet`. */
  answer({ clusterId, greeting }: Extract<SessionRequest, { kind: 'greet' }>): Greeting {
    if (clusterId === this.#options.clusterId) {
      if (greeting !== null) this.hear(greeting);
    } else if (this.#isAlone()) {
      const reason = `the cluster ${clusterId} has the same secret, and expects one of its servers here`;
      this.#fence({ reason, newer: null });
    } else {
      // One caller must not stop a cluster of several servers.
      const hint = 'see "A server that lost its disks" in docs/operations/server.md';
      const message = 'another cluster with the same secret expects one of its servers here';
      this.#logOnce({ clusterId, hint }, message);
    }
    return this.greeting();
  }

  /**
   * Returns the check for each request of one session (H2, H4). The check throws UNAVAILABLE.
   *
   * @param seen what the caller has seen; by default, what this process had seen before this node
   */
  admission(seen = this.#seenAtStart): () => void {
    let isIncluded = false;
    return () => {
      // A history only grows, so one success is enough.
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

  /** The content of the file. */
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
      // The node keeps running, so that the servers of a newer history can reach it.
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

  async #greetIfDue(): Promise<void> {
    if (this.isFenced) return;
    this.#roundCount += 1;
    this.#wasAlert ||= !this.#options.driver.isQuiet || this.#isAlone();
    const slowness = Math.max(1, Math.ceil(this.#members().length / NODES_PER_GREETING));
    const rounds = this.#wasAlert ? slowness * ROUNDS_PER_GREETING : QUIET_ROUNDS_PER_GREETING;
    if (this.#electing !== null || this.#roundCount % rounds !== 0) return;
    this.#wasAlert = false;
    await this.#greetAll();
    this.#options.greeter.hangUp();
  }

  /** Shows the history to the other roles of this process, which record it on the disks. */
  #publish(): void {
    const { root, seen } = this.#options;
    if (this.isFenced || !includes(this.#history(), seen.current)) return;
    seen.advance(this.#history());
    seen.mark(root.commands.state.markIndex);
  }

  /** H6. Never rejects. */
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

  async #greetAll(): Promise<Greeting[]> {
    const answers = await this.#options.greeter.greet(this.greeting());
    return answers.filter((answer) => answer.nodeId !== this.#options.nodeId && this.hear(answer));
  }

  /** H3. Ends when each log of this node has reached its floor, because the log then suffices. */
  async #raiseFloors(): Promise<void> {
    const { driver, clock } = this.#options;
    const { signal } = this.#stop;
    const startedMs = clock.monotonicMs();
    const held = new Map<string, GroupVote>();
    // Decided in the first round. `root` may catch up before an index group, and erase the proof.
    let isRolledBack: boolean | undefined;
    const atStart = this.greeting();
    while (!signal.aborted && !this.#fences.has('stale')) {
      const peers = await this.#greetAll();
      isRolledBack ??= wasFurther(atStart, peers);
      this.#historyAtStart = null;
      const waitedMs = clock.monotonicMs() - startedMs;
      const own = this.greeting();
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
        // A group that has moved away meanwhile may come back.
        for (const group of held.keys()) driver.setVoteFloor(group, NO_FLOOR);
        break;
      }
      const pauseMs = waitedMs < 2 * VOTERS_WAIT_MS ? ASK_INTERVAL_MS : ROUND_MS;
      await clock.sleep(pauseMs, signal).catch(() => undefined);
    }
    if (!signal.aborted) driver.seekLeaders();
  }

  #logBlocked(silent: readonly string[]): void {
    const hint = 'start them; see "An old copy of a server" in docs/operations/server.md';
    this.#logOnce({ silent, hint }, 'metadata is an old copy; not voting until all voters answer');
  }
}
