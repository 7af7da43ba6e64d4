import { assert, hasCode, StoreError, sumOf } from '@azimuth/common';
import type { SnapshotFile, SnapshotManifest } from '@azimuth/records';
import { crc32c } from '@node-rs/crc32';

import type { LogIndex, NodeId } from '../core/message';
import type { RaftNode } from '../core/raft-node';
import type { SnapshotMark } from '../core/ready';
import type { GroupLog } from '../log/log-storage';
import type { SnapshotStore } from '../snapshot/snapshot-store';
import type { GroupHost } from './group-host';
import { restoreSnapshot } from './restore-snapshot';
import { RoomMaker } from './room-maker';
import type { SnapshotCounts, SnapshotLoan, StateMachine } from './state-machine';

/** The group that the snapshots belong to. */
export interface SnapshotOwner {
  readonly name: string;
  readonly stateMachine: StateMachine;
  readonly isClosed: boolean;
}

/** The parts of a group that has started. */
export interface GroupParts {
  readonly host: GroupHost;
  readonly node: RaftNode;
  readonly log: GroupLog;
  readonly store: SnapshotStore;
}

/** A compaction saves a snapshot, and then removes the start of the log. There is one at a time. */
type Compaction =
  | { readonly kind: 'none' }
  /** `done` never rejects. */
  | { readonly kind: 'saving'; readonly done: Promise<void> }
  /** With the next write, the log starts at `logStart`. */
  | { readonly kind: 'cutting'; readonly logStart: SnapshotMark };

/** What a compaction leaves of the log before its snapshot, from the most to the least. */
const CUTS = ['keep-trailing', 'keep-needed', 'keep-nothing'] as const;
type Cut = (typeof CUTS)[number];

interface Borrower {
  readonly index: LogIndex;
  resolve(loan: SnapshotLoan): void;
  reject(error: unknown): void;
}

const NO_COMPACTION: Compaction = { kind: 'none' };
const FULL_RETRY_MS = 1_000;
/** Two rotten replicas pass the leadership back and forth no faster than this. */
const HAND_OVER_PAUSE_MS = 10_000;
/** Each entry of the log takes about 100 bytes of memory. */
const KEPT_ENTRIES_MAX = 5_000_000;

/** The snapshots of one group: makes, checks and installs them, and cuts the log behind them. */
export class GroupSnapshots {
  readonly counts: SnapshotCounts = {
    count: 0,
    durationMs: 0,
    pauseMs: 0,
    receivedBytes: 0,
    sizeBytes: 0,
  };
  /** Of the newest snapshot. See {@link StateMachine.rewrittenBytes}. */
  rewrittenBytes = 0;
  /** The members whose transfer runs or can be resumed. */
  readonly receivers = new Set<NodeId>();
  readonly #group: SnapshotOwner;
  readonly #host: GroupHost;
  readonly #node: RaftNode;
  readonly #log: GroupLog;
  readonly #store: SnapshotStore;
  readonly #roomMaker: RoomMaker;
  #newest: SnapshotManifest | null = null;
  #compaction: Compaction = NO_COMPACTION;
  /** Asks for a compaction however little is new. */
  #requested: Cut | null = null;
  /** The next compaction makes a snapshot even if no entry is new, because the files are. */
  #isRenewalDue = false;
  /** Where the log would start if no member needed its entries. */
  #deferredStart: LogIndex | null = null;
  /** Members that will need a snapshot anyway, so no log is kept until they answer. */
  readonly #givenUp = new Set<NodeId>();
  #retryMs = 0;
  #borrowers: Borrower[] = [];
  /** The damaged files that no new snapshot has replaced yet. */
  readonly #damagedIds = new Set<string>();
  /** When the next step against a rotten file is due. */
  #rotStepMs = 0;

  constructor(group: SnapshotOwner, { host, node, log, store }: GroupParts) {
    this.#group = group;
    this.#host = host;
    this.#node = node;
    this.#log = log;
    this.#store = store;
    this.#roomMaker = new RoomMaker(group.stateMachine);
    if (store.newest !== null) this.#setNewest(store.newest);
    // The manifest is lost. The next crash needs one, and so does a follower that is far behind.
    if ((store.newest?.index ?? 0) < log.snapshotIndex()) this.request('keep-trailing');
  }

  // Compaction.

  /** Asks for a compaction at the next turn. */
  request(cut: Cut): void {
    if (this.#requested === null || CUTS.indexOf(cut) > CUTS.indexOf(this.#requested)) {
      this.#requested = cut;
    }
  }

  /** True while the log is longer than it must be, for the sake of a member that is behind. */
  get isKeepingLog(): boolean {
    return this.#deferredStart !== null;
  }

  get isLogFull(): boolean {
    return this.#log.sizeBytes(this.#newest?.index) > this.#host.logBytesMax;
  }

  get isCompactionDue(): boolean {
    const lastApplied = this.#group.stateMachine.lastApplied();
    if (this.#compaction.kind !== 'none' || lastApplied === 0) return false;
    // A snapshot from the leader has replaced the log, and is about to replace the state.
    if (this.#node.termOf(lastApplied) === null || this.#nowMs < this.#retryMs) return false;
    const newBytes = this.#log.sizeBytes(this.#newest?.index) - this.#log.sizeBytes(lastApplied);
    if (this.#requested !== null || newBytes > this.#host.compactionBytesMin) return true;
    return newBytes > 0 && this.isLogFull;
  }

  get isRoomMakingDue(): boolean {
    const host = this.#host;
    if (host.room() === 'ample' || !this.#roomMaker.isDue(this.#nowMs)) return false;
    return host.hasRoomFor(this.rewrittenBytes);
  }

  async makeRoom(): Promise<void> {
    if (await this.#roomMaker.work(this.#nowMs)) this.#renew('keep-nothing');
  }

  /** No entry may be applied during this call. The snapshot is completed afterwards. */
  async compact(): Promise<void> {
    const { stateMachine } = this.#group;
    const index = stateMachine.lastApplied();
    const cut = this.#requested ?? 'keep-trailing';
    const isCurrent = this.#newest?.index === index && !this.#isRenewalDue;
    const mark = this.#markAt(index);
    assert(mark !== null, 'the state is not of this log');
    [this.#requested, this.#isRenewalDue] = [null, false];
    if (isCurrent) {
      this.#cutLog(index, cut);
      return;
    }
    const frozen = this.#store.freeze(
      mark,
      () => stateMachine.listFiles(),
      (file) => this.#noteRot(file),
    );
    const done = this.#save(frozen, cut).catch((error: unknown) => this.#host.fail(error));
    this.#compaction = { kind: 'saving', done };
    await frozen.catch(() => undefined);
  }

  async #save(frozen: Promise<() => Promise<SnapshotManifest>>, cut: Cut): Promise<void> {
    const { name: group } = this.#group;
    const startedMs = this.#nowMs;
    try {
      const complete = await frozen;
      this.counts.pauseMs += this.#nowMs - startedMs;
      const manifest = await complete();
      this.counts.durationMs += this.#nowMs - startedMs;
      this.counts.count += 1;
      await this.#adopt(manifest);
      this.#compaction = NO_COMPACTION;
      if (!this.#group.isClosed) this.#cutLog(manifest.index, cut);
    } catch (error) {
      if (hasCode(error, 'CHECKSUM_MISMATCH')) {
        this.#report(String(error.detail['file']));
        // The write buffer still has the records of the corrupt log.
        await this.#group.stateMachine.flush?.();
        this.#compaction = NO_COMPACTION;
        this.#renew(cut);
        return;
      }
      if (!hasCode(error, 'DISK_FULL')) throw error;
      this.#host.logger.warn({ group, error }, 'no room for a snapshot');
      this.#compaction = NO_COMPACTION;
      this.#retryMs = this.#nowMs + FULL_RETRY_MS;
      this.#rejectBorrowers(error);
      if (this.#damagedIds.size > 0) this.#renew(cut);
    }
  }

  /** Deletes the older snapshots. */
  async #adopt(manifest: SnapshotManifest): Promise<void> {
    this.#setNewest(manifest);
    if (!manifest.files.some(({ id }) => this.#damagedIds.has(id))) this.#damagedIds.clear();
    this.#serveBorrowers();
    await this.#store.sweep(manifest.index);
  }

  #setNewest(manifest: SnapshotManifest): void {
    this.#newest = manifest;
    this.counts.sizeBytes = sumOf(manifest.files.map(({ sizeBytes }) => sizeBytes));
    this.rewrittenBytes = this.#group.stateMachine.rewrittenBytes?.(manifest.files) ?? 0;
  }

  #renew(cut: Cut): void {
    this.#isRenewalDue = true;
    this.request(cut);
  }

  /** Resolves when no snapshot is being saved. */
  async close(): Promise<void> {
    this.#rejectBorrowers(new StoreError('UNAVAILABLE', { reason: 'the group is closing' }));
    await this.#saved();
  }

  async #saved(): Promise<void> {
    if (this.#compaction.kind === 'saving') await this.#compaction.done;
  }

  /** Replaces the state by the snapshot up to `index`, which a leader sent. */
  async install(index: LogIndex): Promise<void> {
    const { stateMachine } = this.#group;
    await this.#saved();
    const manifest = this.#store.at(index);
    assert(manifest !== null, 'an adopted snapshot has no manifest');
    await restoreSnapshot(stateMachine, this.#store, manifest);
    this.#store.forgetLinks();
    this.#node.applied(index);
    await this.#adopt(manifest);
    await this.#store.setRotten(false);
  }

  // The start of the log.

  /** Cuts the log once the members have caught up, or the log may not grow any further. */
  tick(): void {
    if (this.hasRottenFile && this.#nowMs >= this.#rotStepMs) this.#containRot();
    const start = this.#deferredStart;
    if (start === null || this.#compaction.kind !== 'none') return;
    if (this.#neededIndex() >= start) this.#cutLog(start, 'keep-needed');
  }

  /** Asks for the log to start at `index`, which a snapshot includes, or before it. */
  #cutLog(index: LogIndex, cut: Cut): void {
    const first = this.#log.snapshotIndex();
    // Remove at least half of the entries. Otherwise the log would grow with each snapshot.
    const trailing = Math.min(this.#host.trailingEntries, Math.floor((index - first) / 2));
    const wanted = cut === 'keep-trailing' ? index - trailing : index;
    const start = cut === 'keep-nothing' ? wanted : Math.min(wanted, this.#neededIndex());
    this.#deferredStart = start < wanted ? wanted : null;
    // A snapshot from the leader may have replaced the log meanwhile.
    const logStart = start > first ? this.#markAt(start) : null;
    if (logStart === null) return;
    this.#compaction = { kind: 'cutting', logStart };
    this.#host.wake();
  }

  /** The entry after which a member needs the log. It saves that member a transfer of the state. */
  #neededIndex(): LogIndex {
    if (this.#log.lastIndex() - this.#log.snapshotIndex() > KEPT_ENTRIES_MAX) return Infinity;
    const { members } = this.#node.membership();
    for (const { nodeId, isAlive } of members) {
      const isCatchingUp = isAlive || this.receivers.has(nodeId);
      if (!this.#host.mayKeepLog(isCatchingUp)) this.#givenUp.add(nodeId);
      else if (isAlive) this.#givenUp.delete(nodeId);
    }
    const kept = members.filter(({ nodeId }) => !this.#givenUp.has(nodeId));
    return Math.min(...kept.map(({ matchIndex }) => matchIndex));
  }

  #markAt(index: LogIndex): SnapshotMark | null {
    const term = this.#node.termOf(index);
    return term === null ? null : { index, term, configuration: this.#node.configurationAt(index) };
  }

  /** Where the log starts after the next write. Null when that write changes nothing about it. */
  get logStart(): SnapshotMark | null {
    return this.#compaction.kind === 'cutting' ? this.#compaction.logStart : null;
  }

  /** The driver calls this once the log durably starts at `start`. */
  logStarted(start: SnapshotMark): void {
    // The leader's snapshots also move the start of the log.
    if (this.logStart === start) this.#compaction = NO_COMPACTION;
  }

  // Loans.

  /** Null while there is no snapshot, or it is known to be damaged. */
  lendNewest(): SnapshotLoan | null {
    const manifest = this.#newest;
    if (manifest === null || this.#damagedIds.size > 0 || this.hasRottenFile) return null;
    const files = new Map(manifest.files.map((file) => [file.id, file]));
    let sum = { fileId: '', offset: 0, checksum: 0 };
    return {
      manifest,
      read: async (fileId, offset) => {
        const file = files.get(fileId);
        if (file === undefined) throw new StoreError('NOT_FOUND', { fileId });
        const chunk = await this.#store.read(file, offset);
        // The borrower will refuse a rotten file, but only this node can replace it.
        if (offset > 0 && (sum.fileId !== fileId || sum.offset !== offset)) return chunk;
        const checksum = crc32c(chunk, offset === 0 ? 0 : sum.checksum);
        sum = { fileId, offset: offset + chunk.length, checksum };
        if (sum.offset === file.sizeBytes && checksum !== file.checksum)
          await this.verifyFile(file);
        return chunk;
      },
      release: this.#store.hold(manifest),
    };
  }

  /** See `RaftGroup.lendSnapshot`. */
  lend(): Promise<SnapshotLoan> {
    return new Promise((resolve, reject) => {
      const index = this.#group.stateMachine.lastApplied();
      if (index === 0) throw new StoreError('UNAVAILABLE', { reason: 'the replica is empty' });
      if (this.hasRottenFile) throw rotten();
      this.#borrowers.push({ index, resolve, reject });
      this.#serveBorrowers();
      if (this.#borrowers.length > 0) this.request('keep-trailing');
    });
  }

  #serveBorrowers(): void {
    this.#borrowers = this.#borrowers.filter((borrower) => {
      const loan = borrower.index <= (this.#newest?.index ?? 0) ? this.lendNewest() : null;
      if (loan !== null) borrower.resolve(loan);
      return loan === null;
    });
  }

  #rejectBorrowers(error: unknown): void {
    for (const borrower of this.#borrowers.splice(0)) borrower.reject(error);
  }

  // Damage.

  /** See `RaftGroup.hasRottenFile`. */
  get hasRottenFile(): boolean {
    return this.#store.isRotten;
  }

  /** Checks the newest snapshot, and replaces a damaged one. Awaits `pace` after each piece. */
  async verify(pace: (bytes: number) => Promise<void>): Promise<void> {
    const manifest = this.#newest;
    if (manifest === null) return;
    if (!(await this.#store.isManifestSound(manifest)) && this.#isNewest(manifest)) {
      this.#report('manifest');
      this.#renew('keep-trailing');
    }
    // No hold: a scrub is slow, and would keep all tables that compactions replace meanwhile.
    for (const file of manifest.files) {
      if (this.#isInUse(file)) await this.verifyFile(file, pace);
    }
  }

  /** Returns whether the file is intact. If it is not, a new snapshot follows. */
  async verifyFile(file: SnapshotFile, pace?: (bytes: number) => Promise<void>): Promise<boolean> {
    if (await this.#store.isSound(file, pace)) return true;
    if (!this.#isInUse(file) || this.#damagedIds.has(file.id)) return false;
    this.#damagedIds.add(file.id);
    await this.#replaceDamaged(file).catch((error: unknown) => this.#failUnlessReplaced(error));
    return false;
  }

  /** The state shares the file, or was compacted from it. From now on, no other node gets a copy. */
  async #noteRot(file: SnapshotFile): Promise<void> {
    this.#report(file.name);
    this.#rejectBorrowers(rotten());
    await this.#store.setRotten(true);
  }

  /**
   * With two other voters, the replica only gives up the leadership, and `IntegrityGuard` rebuilds
   * it later. Its log and its vote stay, because one of the others may be empty right now. With
   * fewer, it is the best copy there is, and goes on if it finds all its records intact.
   */
  #containRot(): void {
    const node = this.#node;
    const { configuration, members } = node.membership();
    if (configuration.voters.length <= 2) {
      if (this.#damagedIds.size > 0) return;
      this.#rotStepMs = Infinity;
      this.#verifyRecords().catch((error: unknown) => this.#failUnlessReplaced(error));
      return;
    }
    const [successor] = members
      .filter(({ nodeId, isAlive }) => isAlive && nodeId !== node.id)
      .filter(({ nodeId }) => configuration.voters.includes(nodeId))
      .sort((a, b) => b.matchIndex - a.matchIndex);
    if (successor === undefined || successor.matchIndex < node.status().commitIndex) return;
    this.#rotStepMs = this.#nowMs + HAND_OVER_PAUSE_MS;
    node.transferLeadership(successor.nodeId);
  }

  async #verifyRecords(): Promise<void> {
    try {
      await this.#group.stateMachine.verify?.();
      await this.#store.setRotten(false);
    } finally {
      this.#rotStepMs = 0;
    }
  }

  /** A state that was closed or replaced meanwhile fails in any way. */
  #failUnlessReplaced(error: unknown): void {
    if (this.#node.snapshotToInstall === null && !this.#group.isClosed) this.#host.fail(error);
  }

  async #replaceDamaged(file: SnapshotFile): Promise<void> {
    await this.#noteRot(file);
    // A log of LevelDB must never get a new checksum, because no read would show its damage.
    await this.#group.stateMachine.flush?.();
    this.#store.distrust(file.id);
    this.#renew('keep-trailing');
  }

  #report(file: string): void {
    const { name: group } = this.#group;
    this.#host.logger.error({ group, file }, 'snapshot is damaged');
    this.#host.found({ group, problem: 'snapshot', remedy: 'local' });
  }

  #isNewest(manifest: SnapshotManifest): boolean {
    return !this.#group.isClosed && this.#newest === manifest && this.#compaction.kind !== 'saving';
  }

  #isInUse({ id }: SnapshotFile): boolean {
    return !this.#group.isClosed && this.#newest?.files.some((file) => file.id === id) === true;
  }

  get #nowMs(): number {
    return this.#host.clock.monotonicMs();
  }
}

function rotten(): StoreError {
  return new StoreError('UNAVAILABLE', { reason: 'the replica has a rotten file' });
}
