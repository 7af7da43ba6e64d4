import { StoreError, assert, hasCode, required } from '@azimuth/common';
import { SPACE_LEVELS } from '@azimuth/records';
import type { FailedEntry, SpaceLevel } from '@azimuth/records';

import { isConfigurationEntry } from '../core/configuration-entry';
import type { MembershipTarget } from '../core/membership';
import type { Entry, LogIndex, LogPosition, NodeId, Term } from '../core/message';
import type { RaftMembership, RaftNode } from '../core/raft-node';
import type { GroupWrite } from '../log/log-storage';
import { ApplyError } from './apply-error';
import { recoveryEntries } from './child-group';
import { isMajority } from './group-recovery';
import { GroupSnapshots } from './group-snapshots';
import type { GroupParts, SnapshotOwner } from './group-snapshots';
import { IDLE_MEMBERSHIP, IDLE_STATUS } from './idle-group';
import { MembershipChange } from './membership-change';
import { PendingProposals } from './pending-proposals';
import { PendingReads } from './pending-reads';
import { decodeSkip, encodeSkip } from './skipped-entries';
import type { SkippedEntries } from './skipped-entries';
import { SnapshotExchange } from './snapshot-exchange';
import type {
  ChildGroup,
  RaftGroup,
  RaftGroupStatus,
  SnapshotCounts,
  SnapshotPin,
  StateMachine,
} from './state-machine';

const APPLY_BYTES_MAX = 1024 * 1024;
/** A follower applies entries once it has this many, or at the next tick. */
const FOLLOWER_APPLY_ENTRIES = 64;
const NO_COMMAND = new Uint8Array(0);

interface Running extends GroupParts {
  readonly snapshots: GroupSnapshots;
  readonly exchange: SnapshotExchange;
  readonly skipped: SkippedEntries;
  /** The last entry and the term of this node when it started. */
  readonly start: { readonly index: LogIndex; readonly term: Term };
}

interface Halt {
  readonly entry: FailedEntry;
  /** How far the log was searched for an operator's command to skip the unappliable `entry`. */
  searchedIndex: LogIndex;
}

/**
 * One group on this node: its Raft node, its state machine, and the callers that wait for them.
 *
 * H1 A replica that cannot apply an entry halts before it. It refuses reads and commands, but still
 *    votes and stores entries. It must not go on by itself, because others may apply the entry.
 * H2 Only a later committed entry, which an operator asks for, makes it skip that entry.
 * H3 A replica that has applied an entry which the others skip halts too. `IntegrityGuard` rebuilds
 *    a replica that has halted while a majority went on.
 * C1 A split creates a new group from a copy of this group's state. No later entry is applied until
 *    that copy is durable, so that the same copy can be made again after a crash.
 */
export class DriverGroup implements RaftGroup, SnapshotOwner {
  readonly name: string;
  readonly stateMachine: StateMachine;
  readonly #proposals = new PendingProposals();
  readonly #reads = new PendingReads();
  readonly #listeners = new Set<(status: RaftGroupStatus) => void>();
  readonly #change = new MembershipChange();
  #running: Running | null = null;
  #knownStatus: RaftGroupStatus = IDLE_STATUS;
  #applying: Promise<void> | null = null;
  /** Followers batch committed entries until the next tick. True once that tick has come. */
  #isApplyOverdue = false;
  #halt: Halt | null = null;
  /** Pending while the local replica of a newly split-off Raft group is created. Never rejects. */
  #addingChild: Promise<void> | null = null;
  #isClosed = false;

  constructor(name: string, stateMachine: StateMachine) {
    this.name = name;
    this.stateMachine = stateMachine;
  }

  /** Starts the group after log recovery. `skipped`: entries that an operator said not to apply. */
  run(parts: GroupParts, skipped: SkippedEntries): void {
    assert(this.#running === null, 'a group starts once');
    const { node, log } = parts;
    const start = { index: log.lastIndex(), term: node.term };
    const snapshots = new GroupSnapshots(this, parts);
    const exchange = new SnapshotExchange(this, parts, snapshots);
    this.#running = { ...parts, snapshots, exchange, skipped, start };
    this.noteStatus();
  }

  get node(): RaftNode {
    return this.#require().node;
  }

  get snapshots(): GroupSnapshots {
    return this.#require().snapshots;
  }

  get exchange(): SnapshotExchange {
    return this.#require().exchange;
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  propose(data: Buffer, onApplied?: (index: LogIndex) => void): Promise<unknown> {
    assert(data.length > 0, 'an empty entry is the no-op');
    const refusal = this.#refusal() ?? this.#halted() ?? this.#overload();
    if (refusal !== null) return Promise.reject(refusal);
    this.#require().host.wake();
    return this.#proposals.enqueue(data, onApplied);
  }

  readIndex(): Promise<void> {
    const refusal = this.#refusal() ?? this.#halted();
    if (refusal !== null) return Promise.reject(refusal);
    this.#require().host.wake();
    return this.#reads.enqueue();
  }

  failedEntry(): FailedEntry | null {
    return this.#halt?.entry ?? null;
  }

  async skipEntry(entry: LogPosition): Promise<void> {
    const refusal = this.#refusal();
    if (refusal !== null) throw refusal;
    const { host, skipped } = this.#require();
    if (skipped.has(entry)) return;
    const failed = this.failedEntry();
    if (failed?.index !== entry.index || failed.term !== entry.term) {
      const reason = `the leader of ${this.name} has not halted at entry ${entry.index}`;
      throw new StoreError('PRECONDITION_FAILED', { reason });
    }
    host.wake();
    await this.#proposals.enqueue(encodeSkip(entry));
  }

  pinSnapshot(): Promise<SnapshotPin> {
    if (this.#running === null || this.#isClosed) return Promise.reject(notRunning());
    this.#running.host.wake();
    return this.snapshots.pin();
  }

  snapshotCounts(): Readonly<SnapshotCounts> | null {
    return this.#running?.snapshots.counts ?? null;
  }

  hasCorruptFile(): boolean {
    return this.#running?.snapshots.hasCorruptFile ?? false;
  }

  status(): RaftGroupStatus {
    return this.#running?.node.status() ?? IDLE_STATUS;
  }

  spaceLevel(): SpaceLevel {
    return SPACE_LEVELS[this.#running?.node.shortage ?? 0] ?? 'exhausted';
  }

  leader(): NodeId | null {
    return this.#running?.node.leader ?? null;
  }

  isReplayed(index: LogIndex): boolean {
    const { node, start } = this.#require();
    // If the entry's term is later than ours at startup, a new leader has written it since.
    return index <= start.index && (node.termOf(index) ?? 0) <= start.term;
  }

  onLeadershipChange(callback: (status: RaftGroupStatus) => void): () => void {
    this.#listeners.add(callback);
    return () => this.#listeners.delete(callback);
  }

  membership(): RaftMembership {
    return this.#running?.node.membership() ?? IDLE_MEMBERSHIP;
  }

  changeMembership(target: MembershipTarget, expectedIndex: LogIndex): Promise<void> {
    const refusal = this.#refusal();
    if (refusal !== null) return Promise.reject(refusal);
    const { node, host } = this.#require();
    const begun = this.#change.begin(node, target, expectedIndex, () => this.#notLeader());
    host.wake();
    return begun;
  }

  async transferLeadership(target: NodeId): Promise<void> {
    const { node, host } = this.#require();
    const refused = node.transferLeadership(target);
    if (refused === 'not-leader') throw this.#notLeader();
    if (refused === 'unknown-target') throw new StoreError('INVALID_ARGUMENT', { target });
    if (target === node.id) return;
    host.wake();
    await new Promise<void>((resolve, reject) => {
      const finish = (outcome: () => void): void => {
        cancel();
        unsubscribe();
        outcome();
      };
      const cancel = host.clock.schedule(host.transferTimeoutMs, () => {
        finish(() => reject(new StoreError('UNAVAILABLE', { target })));
      });
      const unsubscribe = this.onLeadershipChange(({ role }) => {
        if (role !== 'leader') finish(resolve);
      });
    });
  }

  get hasWork(): boolean {
    return this.node.hasReady || this.snapshots.logStart !== null;
  }

  /** Advances the Raft timers, snapshot maintenance and any pending split by one tick. */
  tick(): void {
    this.node.noteShortage(SPACE_LEVELS.indexOf(this.#require().host.spaceLevel()));
    this.node.tick();
    this.snapshots.tick();
    this.exchange.tick();
    this.noteStatus();
    this.#isApplyOverdue = this.node.committedEntriesCount > 0;
    if (this.#applying === null) this.#addMissingChild();
  }

  /** Submits the queued proposals and reads to the Raft node, and applies committed entries. */
  startTurn(): void {
    const { node, host } = this.#require();
    this.#proposals.submit(node, () => this.#notLeader());
    this.#reads.submit(node, host, () => this.#notLeader());
    this.noteStatus();
    this.#settleReads();
    this.#apply();
  }

  /** The write that `ready` asks for. Null when nothing must become durable. */
  takeWrite(ready: Pick<GroupWrite, 'hardState' | 'snapshot' | 'entries'>): GroupWrite | null {
    const { hardState, entries } = ready;
    const snapshot = ready.snapshot ?? this.snapshots.logStart;
    if (hardState === null && snapshot === null && entries.length === 0) return null;
    return { group: this.name, hardState, snapshot, entries };
  }

  /** Tells the Raft core and the log compaction that `write` is durable. */
  written(write: GroupWrite | null): void {
    this.node.advance();
    if (write?.snapshot != null) this.snapshots.logStarted(write.snapshot);
  }

  /**
   * Reports a change of role, term or leader to the listeners. When this node stops leading, it
   * also rejects all waiting proposals, reads and changes.
   */
  noteStatus(): void {
    const { node } = this.#require();
    this.#change.settle(node);
    const known = this.#knownStatus;
    if (node.role === known.role && node.term === known.term && node.leader === known.leader) {
      return;
    }
    this.#knownStatus = this.status();
    if (known.role === 'leader') {
      this.#proposals.rejectAll(new StoreError('OUTCOME_UNKNOWN', { group: this.name }));
      this.#reads.rejectAll(this.#notLeader());
      this.#change.reject(new StoreError('OUTCOME_UNKNOWN', { group: this.name }));
    }
    for (const listener of this.#listeners) listener(this.#knownStatus);
  }

  /** Rejects all waiting calls and ends the work in progress. */
  async close(): Promise<void> {
    this.#isClosed = true;
    this.#proposals.rejectAll(new StoreError('OUTCOME_UNKNOWN', { group: this.name }));
    this.#reads.rejectAll(new StoreError('UNAVAILABLE', { reason: 'the group is closing' }));
    this.#change.reject(new StoreError('OUTCOME_UNKNOWN', { group: this.name }));
    await this.#applying;
    await this.#running?.snapshots.close();
    await this.#addingChild;
  }

  #missingChild(): ChildGroup | undefined {
    const { host } = this.#require();
    const isClone = ({ start }: ChildGroup): boolean =>
      start?.index === this.stateMachine.lastApplied();
    return this.stateMachine.children?.find(
      (child) => !host.hasGroup(child.name) && (isClone(child) || host.wantsChild(child.name)),
    );
  }

  /** True from applying a split until the new Raft group's local replica runs. */
  get isSplitting(): boolean {
    return this.#addingChild !== null || this.#missingChild() !== undefined;
  }

  /**
   * Starts creating our replica of a Raft group split off from this one. It may copy our state, so
   * it must not run while entries are being applied.
   */
  #addMissingChild(): void {
    const child = this.#missingChild();
    if (child === undefined || this.#addingChild !== null || this.#isClosed) return;
    const { host } = this.#require();
    this.#addingChild = this.#addChild(child)
      .catch((error: unknown) => host.fail(error))
      .finally(() => {
        this.#addingChild = null;
        host.wake();
      });
  }

  async #addChild({ name, start }: ChildGroup): Promise<void> {
    const { host, node, log, store } = this.#require();
    // A group split off from this one is seeded with our state as of the split (`start.index`). If
    // a leader's snapshot has taken us past that point, its local replica starts empty instead.
    if (start?.index !== this.stateMachine.lastApplied()) return host.addChild(name, null);
    let pin: SnapshotPin;
    try {
      pin = await this.pinSnapshot();
    } catch (error) {
      // These errors are temporary. The next tick tries again to create the child group.
      if (hasCode(error, 'UNAVAILABLE', 'DISK_FULL')) return;
      throw error;
    }
    try {
      const { manifest } = pin;
      if (manifest.index !== start.index) return;
      const isAlone = isMajority(node.id, node.membership().configuration);
      const entries = isAlone ? recoveryEntries(log, start.index) : [];
      const files = store.filesOf(manifest);
      await host.addChild(name, { manifest, files, entries, incarnations: start.incarnations });
    } finally {
      pin.release();
    }
  }

  #apply(): void {
    if (this.#applying !== null || this.#isClosed || !this.#isApplyDue()) return;
    this.#applying = this.#applyAll()
      .catch((error: unknown) => this.#require().host.fail(error))
      .finally(() => {
        this.#applying = null;
        this.#apply();
      });
  }

  async #applyAll(): Promise<void> {
    const { node, snapshots } = this.#require();
    while (!this.#isClosed) {
      const snapshotIndex = node.snapshotToInstall;
      if (snapshotIndex !== null) {
        await snapshots.install(snapshotIndex);
        this.#halt = null;
        continue;
      }
      if (!this.#areEntriesDue()) break;
      if (this.#halt !== null) {
        await this.#searchSkip(this.#halt);
        continue;
      }
      const entries = node.committedEntries(APPLY_BYTES_MAX);
      if (entries.length === 0) break;
      this.#isApplyOverdue = false;
      await this.#applyEntries(entries);
      this.#settleReads();
      this.#addMissingChild();
      if (snapshots.isCompactionDue) await snapshots.compact();
    }
    if (snapshots.isReclaimDue) await snapshots.reclaimSpace();
    if (!this.#isClosed && snapshots.isCompactionDue) await snapshots.compact();
  }

  #isApplyDue(): boolean {
    const { node, snapshots } = this.#require();
    if (snapshots.isCompactionDue || snapshots.isReclaimDue) return true;
    return node.snapshotToInstall !== null || this.#areEntriesDue();
  }

  /**
   * True if committed entries should be applied now. A leader applies at once, as a client waits. A
   * follower batches to save writes, but only a few: a backlog would delay it as a new leader.
   */
  #areEntriesDue(): boolean {
    const { node } = this.#require();
    const count = node.committedEntriesCount;
    if (count > 0 && this.#missingChild() !== undefined) return false;
    if (this.#halt !== null)
      return this.stateMachine.lastApplied() + count > this.#halt.searchedIndex;
    if (count === 0) return false;
    return node.role === 'leader' || this.#isApplyOverdue || count >= FOLLOWER_APPLY_ENTRIES;
  }

  async #applyEntries(committed: readonly Entry[]): Promise<void> {
    const { node } = this.#require();
    const contradicted = await this.#noteSkips(committed);
    const entries = committed.filter(({ index }) => index < (contradicted?.index ?? Infinity));
    const { results, failure } = await this.#tryToApply(entries);
    const applied = entries.slice(0, results.length);
    const last = applied.at(-1)?.index ?? node.status().lastApplied;
    const isComplete = results.length === entries.length;
    const isSplit = this.stateMachine.children?.at(-1)?.start?.index === last;
    assert(failure !== null || isComplete || isSplit, 'one result an entry');
    assert(this.stateMachine.lastApplied() === last, 'the state machine skipped an entry');
    node.applied(last);
    for (const [position, entry] of applied.entries()) {
      this.#proposals.settle(entry, results[position]);
    }
    if (failure !== null) this.#haltAt(failure.entry, failure.cause);
    else if (contradicted !== null && isComplete) this.#haltAt(contradicted, null);
  }

  async #tryToApply(
    entries: readonly Entry[],
  ): Promise<{ readonly results: readonly unknown[]; readonly failure: ApplyError | null }> {
    try {
      const commands = entries.map((entry) => this.#commandOf(entry));
      if (commands.length === 0) return { results: [], failure: null };
      const results = await this.stateMachine.apply(commands, (entry, result) =>
        this.#proposals.settle(entry, result),
      );
      return { results, failure: null };
    } catch (error) {
      if (!(error instanceof ApplyError)) throw error;
      return { results: error.results, failure: error };
    }
  }

  /** Returns the entry to apply, or a no-op if it is internal to Raft or marked to be skipped. */
  #commandOf(entry: Entry): Entry {
    const isCommand = !isConfigurationEntry(entry.data) && decodeSkip(entry) === null;
    return isCommand && !this.#require().skipped.has(entry)
      ? entry
      : { ...entry, data: NO_COMMAND };
  }

  /**
   * Persists any skip commands in `entries`, which tell all replicas to ignore an earlier, failing
   * entry. Returns a failure if this replica has applied that entry, and so has diverged (H3).
   */
  async #noteSkips(entries: readonly Entry[]): Promise<FailedEntry | null> {
    const { node, skipped } = this.#require();
    for (const entry of entries) {
      const target = decodeSkip(entry);
      if (target === null || skipped.has(target)) continue;
      const isApplied = target.index <= this.stateMachine.lastApplied();
      // A sole voter ignores a request to skip an entry that it has already applied: it is too
      // late, and there is no other voter whose state could differ.
      if (isApplied && isMajority(node.id, node.membership().configuration)) continue;
      await skipped.add(target);
      if (!isApplied) continue;
      const error = `this replica has applied entry ${target.index}, which the others skip`;
      return { index: entry.index, term: entry.term, command: 'skip', error };
    }
    return null;
  }

  /** Halts the replica before an entry that it cannot apply, and rejects waiting calls (H1). */
  #haltAt(entry: FailedEntry, error: unknown): void {
    this.#halt = { entry, searchedIndex: entry.index };
    const fields = { group: this.name, entry, error };
    this.#require().host.logger.error(fields, 'cannot apply a log entry; the replica has halted');
    this.#proposals.rejectAll(new StoreError('OUTCOME_UNKNOWN', { group: this.name }));
    this.#reads.rejectAll(required(this.#halted(), 'halt'));
  }

  /** Resumes a halted replica if a later committed entry says to skip the failed entry (H2). */
  async #searchSkip(halt: Halt): Promise<void> {
    const { node, host, skipped } = this.#require();
    const entries = node.committedEntries(APPLY_BYTES_MAX, halt.searchedIndex);
    halt.searchedIndex = required(entries.at(-1), 'last entry').index;
    if (!entries.some((entry) => decodeSkip(entry)?.index === halt.entry.index)) return;
    await skipped.add(halt.entry);
    host.logger.warn(
      { group: this.name, entry: halt.entry },
      'an operator has skipped a log entry',
    );
    this.#halt = null;
  }

  #settleReads(): void {
    const { node } = this.#require();
    this.#reads.settle(node.takeReadStates(), this.stateMachine.lastApplied());
  }

  #refusal(): StoreError | null {
    if (this.#running === null || this.#isClosed) return notRunning();
    return this.#running.node.role === 'leader' ? null : this.#notLeader();
  }

  #halted(): StoreError | null {
    if (this.#halt === null) return null;
    return new StoreError('UNAVAILABLE', {
      reason: `the metadata group ${this.name} has halted at entry ${this.#halt.entry.index}`,
      hint: 'run `azimuth status`',
    });
  }

  #overload(): StoreError | null {
    return this.snapshots.isLogFull ? new StoreError('OVERLOADED', { limit: 'logBytesMax' }) : null;
  }

  #notLeader(): StoreError {
    const leader = this.leader();
    return new StoreError('NOT_LEADER', leader === null ? {} : { leader });
  }

  #require(): Running {
    return required(this.#running, 'a running group');
  }
}

function notRunning(): StoreError {
  return new StoreError('UNAVAILABLE', { reason: 'the group is not running' });
}
