import { StoreError, assert, hasCode, required, Throttle } from '@azimuth/common';

import type { LogIndex, Message } from '../core/message';
import type { RaftNode } from '../core/raft-node';
import type { SnapshotMark } from '../core/ready';
import type { GroupLog } from '../log/log-storage';
import type { SnapshotAnswer, SnapshotTransfer } from '../transport/transport';
import type { GroupHost } from './group-host';
import { MERGE_TRANQUILITY, partsToMerge } from './merge-changes';
import { RoomMaker } from './room-maker';
import type { SnapshotStore, StoredSnapshot } from './snapshot-store';
import type { StateMachine } from './state-machine';

/** The group that the snapshots belong to. */
export interface SnapshotOwner {
  readonly name: string;
  readonly stateMachine: StateMachine;
  readonly isClosed: boolean;
  /** Makes a snapshot as soon as there is something new to include. */
  requestCompaction(): void;
}

/** The parts of a group that has started. */
export interface GroupParts {
  readonly host: GroupHost;
  readonly node: RaftNode;
  readonly log: GroupLog;
}

/** A compaction saves a snapshot, and then removes the start of the log. There is one at a time. */
type Compaction =
  | { readonly kind: 'none' }
  /** The snapshot is being written. `done` never rejects. */
  | { readonly kind: 'saving'; readonly done: Promise<void> }
  /** The snapshot is saved. With the next write, the log starts at `logStart`. */
  | {
      readonly kind: 'saved';
      readonly snapshot: StoredSnapshot;
      readonly logStart: SnapshotMark;
    };

/**
 * Most snapshots of changes that may follow a full snapshot. A reader opens all of them at once.
 * Merges normally keep the chain shorter.
 */
const CHANGES_MAX = 128;
const NO_COMPACTION: Compaction = { kind: 'none' };

/** The snapshots of one group: makes them, installs them, and exchanges them with other nodes. */
export class GroupSnapshots {
  readonly #group: SnapshotOwner;
  readonly #host: GroupHost;
  readonly #node: RaftNode;
  readonly #log: GroupLog;
  readonly #roomMaker: RoomMaker;
  #newest: StoredSnapshot | null;
  #compaction: Compaction = NO_COMPACTION;
  /** Make the next snapshot however little is new. */
  #isForced: boolean;
  /** The size of the log after the last snapshot. */
  #logBytesKept = 0;
  /** `done` never rejects. */
  #merge: { readonly abort: AbortController; readonly done: Promise<void> } | null = null;
  #isReceiving = false;
  #readersCount = 0;

  constructor(
    group: SnapshotOwner,
    { host, node, log }: GroupParts,
    newest: StoredSnapshot | null,
  ) {
    this.#group = group;
    this.#host = host;
    this.#node = node;
    this.#log = log;
    this.#roomMaker = new RoomMaker(group.stateMachine);
    this.#newest = newest;
    // A follower that is far behind needs the missing snapshot file, so make a new one.
    this.#isForced = newest === null && log.snapshotIndex() > 0;
    if (newest?.index === group.stateMachine.lastApplied()) group.stateMachine.resumeChanges?.();
  }

  // Compaction.

  force(): void {
    this.#isForced = true;
  }

  get isLogFull(): boolean {
    return this.#log.sizeBytes() > this.#host.logBytesMax;
  }

  get isCompactionDue(): boolean {
    if (this.#compaction.kind !== 'none') return false;
    const lastApplied = this.#group.stateMachine.lastApplied();
    // An idle group already has its snapshot, but old entries before it keep their segment alive. A
    // full log may need several cuts, because its newest half can contain most of its bytes.
    if (this.#isPressing && lastApplied > this.#log.snapshotIndex()) return true;
    if (lastApplied <= (this.#newest?.index ?? 0)) return false;
    // The log becomes shorter when a leader replaces its end.
    this.#logBytesKept = Math.min(this.#logBytesKept, this.#log.sizeBytes());
    const newBytes = this.#log.sizeBytes() - this.#logBytesKept;
    return this.#isForced || newBytes > this.#host.compactionBytesMin;
  }

  /** True when a compaction is due and should not wait for the next entry. */
  get isCompactionUrgent(): boolean {
    return this.#isPressing && this.isCompactionDue;
  }

  get #isPressing(): boolean {
    return this.#isForced || this.isLogFull;
  }

  get isRoomMakingDue(): boolean {
    return this.#isRoomWanted && this.#roomMaker.isDue(this.#nowMs);
  }

  async makeRoom(): Promise<void> {
    if (await this.#roomMaker.work(this.#nowMs)) this.#isForced = true;
  }

  /** The volume is short of room, and there is enough room for the snapshot that frees some. */
  get #isRoomWanted(): boolean {
    const host = this.#host;
    return host.room() !== 'ample' && host.hasRoomFor(host.snapshots.sizeOf(this.#group.name));
  }

  /** Freezes the state. The file is written while later entries are applied. */
  async compact(): Promise<void> {
    const { stateMachine } = this.#group;
    const startedMs = this.#nowMs;
    const isForced = this.#isForced;
    this.#isForced = false;
    const current = this.#newest;
    if (current !== null && current.index === stateMachine.lastApplied()) {
      this.#cutLog(current, isForced);
      return;
    }
    if (this.#isRoomWanted) await this.#endMerge();
    const base = this.#baseOfNext();
    const made = await stateMachine.createSnapshot(base);
    const { lastIncludedIndex: index, baseIndex = null, chunks } = made;
    assert(baseIndex === null || baseIndex === base, 'changes since another snapshot');
    const term = this.#node.termOf(index);
    assert(term !== null, 'the snapshot is not of this log');
    const mark = { index, term, baseIndex, configuration: this.#node.configurationAt(index) };
    const done = this.#save(mark, chunks, isForced, startedMs);
    this.#compaction = {
      kind: 'saving',
      done: done.catch((error: unknown) => this.#host.fail(error)),
    };
  }

  async #save(
    mark: SnapshotMark & { readonly baseIndex: LogIndex | null },
    chunks: AsyncIterable<Buffer>,
    isForced: boolean,
    startedMs: number,
  ): Promise<void> {
    const { name } = this.#group;
    let snapshot: StoredSnapshot | null = null;
    try {
      snapshot = await this.#host.snapshots.save(name, mark, chunks);
    } catch (error) {
      if (!hasCode(error, 'DISK_FULL')) throw error;
      this.#host.logger.warn({ group: name, error }, 'no room for a snapshot');
    } finally {
      this.#compaction = NO_COMPACTION;
      this.#roomMaker.pause(startedMs, this.#nowMs);
    }
    // Drop the snapshot when the one that it builds on was damaged or was replaced by the leader's.
    const isUseless = mark.baseIndex !== null && this.#newest?.index !== mark.baseIndex;
    if (snapshot !== null && !this.#group.isClosed && !isUseless) this.#cutLog(snapshot, isForced);
  }

  /**
   * Saves the changes since the last snapshot after the group has closed. They are only in memory,
   * so the next start would otherwise need a full snapshot. Never rejects.
   */
  async saveLastChanges(): Promise<void> {
    const { name, stateMachine } = this.#group;
    const { snapshots, logger } = this.#host;
    const index = stateMachine.lastApplied();
    const baseIndex = snapshots.newest(name)?.index;
    if (baseIndex === undefined || this.#newest === null || this.#host.room() !== 'ample') return;
    try {
      const term = this.#node.termOf(index);
      if (term === null) return;
      const mark = { index, term, baseIndex, configuration: this.#node.configurationAt(index) };
      const changes = stateMachine.createChanges?.(baseIndex) ?? null;
      if (changes === null) return;
      await snapshots.save(name, mark, changes.chunks);
      await stateMachine.releaseCheckpoints?.(index);
    } catch (error) {
      logger.warn({ group: name, error }, 'cannot save a last snapshot; the log has its entries');
    }
  }

  /** Gives up a merge, and resolves when no snapshot is being saved. */
  async saved(): Promise<void> {
    await this.#endMerge();
    if (this.#compaction.kind === 'saving') await this.#compaction.done;
  }

  /**
   * The snapshot that the next one may build on. Null when the next one must be a full snapshot.
   */
  #baseOfNext(): LogIndex | null {
    // Only a full snapshot lets the older snapshots go, and with them the files that they refer to.
    if (this.#newest === null || this.#isRoomWanted) return null;
    const { index } = this.#newest;
    const isLong = this.#host.snapshots.chain(this.#group.name, index).length > CHANGES_MAX;
    return isLong ? null : index;
  }

  /** Asks for the log to start at `snapshot`, or a little before it. */
  #cutLog(snapshot: StoredSnapshot, isForced: boolean): void {
    const { index, term } = snapshot;
    const start = isForced ? index : this.#startBehind(index);
    const startTerm = this.#node.termOf(start);
    // A snapshot from the leader may have replaced this one.
    if (startTerm === null || this.#node.termOf(index) !== term) return;
    const configuration = this.#node.configurationAt(start);
    const logStart = { index: start, term: startTerm, configuration };
    this.#compaction = { kind: 'saved', snapshot, logStart };
    this.#host.wake();
  }

  /** The index at which the log should start when there is a snapshot up to `index`. */
  #startBehind(index: LogIndex): LogIndex {
    const snapshotIndex = this.#log.snapshotIndex();
    // Remove at least half of the log. Otherwise it would grow from one snapshot to the next.
    const { trailingEntries, keptLogBytesMax } = this.#host;
    const trailing = Math.min(trailingEntries, Math.floor((index - snapshotIndex) / 2));
    const start = Math.max(snapshotIndex, index - trailing);
    if (this.#log.sizeBytes() > keptLogBytesMax) return start;
    // Keep the entries that a late member still needs. This saves the transfer of the whole state.
    const needed = this.#node.membership().members.map(({ matchIndex }) => matchIndex);
    return Math.max(snapshotIndex, Math.min(start, ...needed));
  }

  /** Where the log starts after the next write. Null when that write changes nothing about it. */
  get logStart(): SnapshotMark | null {
    return this.#compaction.kind === 'saved' ? this.#compaction.logStart : null;
  }

  /** The driver calls this once the log durably starts at `start`. */
  async logStarted(start: SnapshotMark): Promise<void> {
    const compaction = this.#compaction;
    // The leader's snapshots also move the start of the log.
    if (compaction.kind !== 'saved' || compaction.logStart !== start) return;
    this.#compaction = NO_COMPACTION;
    this.#logBytesKept = this.#log.sizeBytes();
    // A snapshot from the leader may have replaced this one.
    if (compaction.snapshot.index <= (this.#newest?.index ?? 0)) return;
    this.#newest = compaction.snapshot;
    await this.#removeUnused(compaction.snapshot);
    this.#startMerge();
  }

  /**
   * Shortens the chain in the background, so that a growing state never needs a full snapshot. The
   * result replaces the file of the last part. A reader of the old chain may read either file.
   */
  #startMerge(): void {
    const { name, stateMachine, isClosed } = this.#group;
    const { snapshots, clock } = this.#host;
    if (this.#newest === null || this.#merge !== null || isClosed || this.#host.room() !== 'ample')
      return;
    const parts = partsToMerge(snapshots.chain(name, this.#newest.index));
    if (parts === null || stateMachine.mergedChanges === undefined) return;
    const { index, term, configuration } = required(parts.at(-1), 'last part');
    const mark = { index, term, configuration, baseIndex: required(parts[0], 'part').baseIndex };
    const whole = this.#wholeOf(this.#newest);
    const abort = new AbortController();
    const chunks = stateMachine.mergedChanges(
      parts.map((part) => snapshots.read(name, part.index)),
    );
    const done = snapshots
      .save(name, mark, new Throttle(clock, MERGE_TRANQUILITY).each(chunks, abort.signal))
      .catch((error: unknown) => {
        if (hasCode(error, 'STATE_CORRUPT', 'CHECKSUM_MISMATCH')) this.#replaceDamaged(whole);
        else if (!hasCode(error, 'CANCELLED', 'DISK_FULL')) this.#host.fail(error);
      })
      .then(() => {
        this.#merge = null;
      });
    this.#merge = { abort, done };
  }

  async #endMerge(): Promise<void> {
    this.#merge?.abort.abort(new StoreError('CANCELLED'));
    await this.#merge?.done;
  }

  /** Removes the snapshot files that `newest` does not need. */
  async #removeUnused(newest: StoredSnapshot): Promise<void> {
    const whole = this.#wholeOf(newest);
    const { name, stateMachine } = this.#group;
    if (whole === newest.index) await this.#endMerge();
    await this.#host.snapshots.removeOlder(name, whole);
    await stateMachine.releaseCheckpoints?.(newest.index);
    // A snapshot that is being read may refer to files that this would release. Leave them until
    // the next time.
    if (this.#readersCount > 0) return;
    await stateMachine.releaseSnapshots?.(whole);
    if (this.#newest === newest) await this.#host.snapshots.removeMerged(name, newest.index);
  }

  // Exchange with other nodes.

  /** Streams the newest snapshot to a follower that needs entries that are compacted away. */
  send(request: Extract<Message, { type: 'InstallSnapshot' }>): void {
    const { name } = this.#group;
    const snapshot = this.#newest;
    if (snapshot === null || snapshot.index < request.lastIncludedIndex) {
      this.#host.logger.error({ group: name }, 'no snapshot to send');
      this.#node.reportSnapshot(request.to, false);
      this.#group.requestCompaction();
      return;
    }
    const transfer: SnapshotTransfer = {
      group: name,
      from: request.from,
      term: request.term,
      lastIncludedIndex: snapshot.index,
      lastIncludedTerm: snapshot.term,
      configuration: snapshot.configuration,
      chunks: this.#readWhole(snapshot.index),
    };
    const whole = this.#wholeOf(snapshot);
    this.#readersCount += 1;
    const report = (isAccepted: boolean): void => {
      this.#readersCount -= 1;
      if (this.#group.isClosed) return;
      this.#node.reportSnapshot(request.to, isAccepted);
      this.#host.wake();
    };
    this.#host.sendSnapshot(request.to, transfer).then(
      (answer) => report(answer.isAccepted),
      (error: unknown) => {
        this.#host.logger.warn(
          { group: name, to: request.to, error },
          'cannot send a snapshot to a follower; will retry',
        );
        if (hasCode(error, 'STATE_CORRUPT')) this.#replaceDamaged(whole);
        report(false);
      },
    );
  }

  async receive(transfer: SnapshotTransfer): Promise<SnapshotAnswer> {
    const { lastIncludedIndex, lastIncludedTerm, configuration, term, from } = transfer;
    const node = this.#node;
    if (this.#isReceiving || term < node.term) return { isAccepted: false, term: node.term };
    this.#isReceiving = true;
    try {
      if (lastIncludedIndex > node.status().commitIndex) {
        const mark = {
          index: lastIncludedIndex,
          term: lastIncludedTerm,
          baseIndex: null,
          configuration,
        };
        await this.#host.snapshots.save(this.#group.name, mark, transfer.chunks);
      }
    } catch (error) {
      if (hasCode(error, 'DISK_FENCED')) this.#host.fail(error);
      throw error;
    } finally {
      this.#isReceiving = false;
    }
    if (this.#group.isClosed) {
      throw new StoreError('UNAVAILABLE', { reason: 'the group is closing' });
    }
    node.step({
      type: 'InstallSnapshot',
      from,
      to: node.id,
      term,
      lastIncludedIndex,
      lastIncludedTerm,
      configuration,
    });
    this.#host.wake();
    return { isAccepted: true, term: node.term };
  }

  /** Replaces the state by the snapshot up to `index`, which a leader sent. */
  async install(index: LogIndex): Promise<void> {
    const { name, stateMachine } = this.#group;
    const snapshot = this.#host.snapshots.at(name, index);
    assert(snapshot !== null, 'an adopted snapshot has no file');
    // The compaction reads the state that the snapshot is about to replace.
    await this.saved();
    await stateMachine.installSnapshot(index, this.#read(index));
    assert(stateMachine.lastApplied() === index, 'the snapshot was not taken over');
    this.#node.applied(index);
    this.#newest = snapshot;
    this.#logBytesKept = 0;
    await this.#removeUnused(snapshot);
  }

  // Damage.

  /**
   * Reads the newest snapshot and the files that it refers to, and checks their checksums. Replaces
   * a damaged snapshot by a new one of the current state. Awaits `pace` after each piece.
   */
  async verify(pace: (bytes: number) => Promise<void>): Promise<void> {
    const snapshot = this.#newest;
    if (snapshot === null) return;
    const whole = this.#wholeOf(snapshot);
    this.#readersCount += 1;
    try {
      for await (const chunk of this.#readWhole(snapshot.index)) {
        await pace(chunk.length);
        if (!this.#isInUse(whole)) return;
      }
    } catch (error) {
      if (!hasCode(error, 'STATE_CORRUPT')) throw error;
      this.#replaceDamaged(whole);
    } finally {
      this.#readersCount -= 1;
    }
  }

  /**
   * Replaces a damaged snapshot. The state machine still has the state; only the files are damaged.
   * `whole` is the last index of the full snapshot among them.
   */
  #replaceDamaged(whole: LogIndex): void {
    // The snapshot was removed in the meantime. It was replaced, not damaged.
    if (!this.#isInUse(whole)) return;
    const { name } = this.#group;
    this.#host.logger.error({ group: name, index: whole }, 'snapshot is damaged');
    this.#host.found({ group: name, problem: 'snapshot', remedy: 'local' });
    this.#newest = null;
    // Drop a new snapshot of changes, because it builds on the damaged one.
    const compaction = this.#compaction;
    if (compaction.kind === 'saved' && compaction.snapshot.baseIndex !== null) {
      this.#compaction = NO_COMPACTION;
    }
    this.#group.requestCompaction();
  }

  /** True when the newest snapshot is the full one up to `whole`, or builds on it. */
  #isInUse(whole: LogIndex): boolean {
    return !this.#group.isClosed && this.#newest !== null && this.#wholeOf(this.#newest) === whole;
  }

  /** The last index of the full snapshot that `snapshot` is or builds on. */
  #wholeOf({ index }: StoredSnapshot): LogIndex {
    const chain = this.#host.snapshots.chain(this.#group.name, index);
    return required(chain[0], 'base').index;
  }

  #read(index: LogIndex): AsyncIterable<Buffer> {
    return readSnapshot(this.#group, this.#host.snapshots, index);
  }

  /** The same snapshot in a form that other nodes can use. */
  #readWhole(index: LogIndex): AsyncIterable<Buffer> {
    const chunks = this.#read(index);
    return this.#group.stateMachine.wholeSnapshot?.(chunks) ?? chunks;
  }

  get #nowMs(): number {
    return this.#host.clock.monotonicMs();
  }
}

/** The snapshot up to `index`, in the form that the state machine created. */
export function readSnapshot(
  { name, stateMachine }: Pick<SnapshotOwner, 'name' | 'stateMachine'>,
  snapshots: SnapshotStore,
  index: LogIndex,
): AsyncIterable<Buffer> {
  const parts = snapshots.chain(name, index).map((part) => snapshots.read(name, part.index));
  if (parts.length === 1) return required(parts[0], 'part');
  return required(stateMachine.mergedSnapshot?.(parts), 'a machine that merges');
}
