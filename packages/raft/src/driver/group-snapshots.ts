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
import { SpaceReclaimer } from './space-reclaimer';
import type { SnapshotCounts, SnapshotPin, StateMachine } from './state-machine';

export interface SnapshotOwner {
  readonly name: string;
  readonly stateMachine: StateMachine;
  readonly isClosed: boolean;
}

export interface GroupParts {
  readonly host: GroupHost;
  readonly node: RaftNode;
  readonly log: GroupLog;
  readonly store: SnapshotStore;
}

/** The phase of the one running log compaction: it saves a snapshot, then truncates the log. */
type Compaction =
  | { readonly kind: 'none' }
  /** A snapshot is being saved. `done` resolves when that ends, and never rejects. */
  | { readonly kind: 'saving'; readonly done: Promise<void> }
  /** The snapshot is saved. The next WAL write will drop the Raft entries up to `logStart`. */
  | { readonly kind: 'cutting'; readonly logStart: SnapshotMark };

/** What log compaction keeps: recent entries and those followers need, only the latter, or none. */
const CUTS = ['keep-trailing', 'keep-needed', 'keep-nothing'] as const;
type Cut = (typeof CUTS)[number];

interface PinRequest {
  readonly index: LogIndex;
  resolve(pin: SnapshotPin): void;
  reject(error: unknown): void;
}

const NO_COMPACTION: Compaction = { kind: 'none' };
const FULL_RETRY_MS = 1_000;
/** Minimum time between leadership transfers by a corrupt replica, so two do not ping-pong. */
const HAND_OVER_PAUSE_MS = 10_000;
/** Maximum entries retained for lagging members. Each takes about 100 bytes of memory. */
const KEPT_ENTRIES_MAX = 5_000_000;

/** Creates, verifies and installs one Raft group's snapshots, and compacts its log. */
export class GroupSnapshots {
  readonly counts: SnapshotCounts = {
    count: 0,
    durationMs: 0,
    pauseMs: 0,
    receivedBytes: 0,
    sizeBytes: 0,
  };
  /** Extra disk space needed when database compactions rewrite files that the snapshot pins. */
  rewrittenBytes = 0;
  /** The members whose snapshot transfer is running or can be resumed. */
  readonly receivers = new Set<NodeId>();
  readonly #group: SnapshotOwner;
  readonly #host: GroupHost;
  readonly #node: RaftNode;
  readonly #log: GroupLog;
  readonly #store: SnapshotStore;
  readonly #reclaimer: SpaceReclaimer;
  #newest: SnapshotManifest | null = null;
  #compaction: Compaction = NO_COMPACTION;
  /** Which Raft entries the requested log compaction keeps; null if none is requested. */
  #requested: Cut | null = null;
  /** Forces a new snapshot even if no entry was applied since the last one. */
  #isRenewalDue = false;
  /** The index up to which the log will be compacted once no lagging follower needs it. */
  #deferredStart: LogIndex | null = null;
  /** Members that log compaction no longer waits for. They will catch up from a snapshot. */
  readonly #givenUp = new Set<NodeId>();
  #retryMs = 0;
  #pinRequests: PinRequest[] = [];
  /** Ids of corrupt snapshot files that no new snapshot has replaced yet. */
  readonly #corruptIds = new Set<string>();
  #containmentDueMs = 0;

  constructor(group: SnapshotOwner, { host, node, log, store }: GroupParts) {
    this.#group = group;
    this.#host = host;
    this.#node = node;
    this.#log = log;
    this.#store = store;
    this.#reclaimer = new SpaceReclaimer(group.stateMachine);
    if (store.newest !== null) this.#setNewest(store.newest);
    // No snapshot covers the compacted log entries. Take one, as recovery and followers need it.
    if ((store.newest?.index ?? 0) < log.snapshotIndex()) this.request('keep-trailing');
  }

  /** Requests a log compaction. If one is pending, the `cut` that drops more entries wins. */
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
    // A null term means that a leader's snapshot has replaced the log, but not yet the state.
    if (this.#node.termOf(lastApplied) === null || this.#nowMs < this.#retryMs) return false;
    const newBytes = this.#log.sizeBytes(this.#newest?.index) - this.#log.sizeBytes(lastApplied);
    if (this.#requested !== null || newBytes > this.#host.compactionBytesMin) return true;
    return newBytes > 0 && this.isLogFull;
  }

  get isReclaimDue(): boolean {
    const host = this.#host;
    if (host.spaceLevel() === 'ample' || !this.#reclaimer.isDue(this.#nowMs)) return false;
    return host.hasSpaceFor(this.rewrittenBytes);
  }

  async reclaimSpace(): Promise<void> {
    if (await this.#reclaimer.work(this.#nowMs)) this.#renew('keep-nothing');
  }

  /** Starts a snapshot and a log compaction. Apply no entries until this call resolves. */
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
      (file) => this.#noteCorruption(file),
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
        // LevelDB's WAL is corrupt. Flush the memtable, which has its data, and snapshot again.
        await this.#group.stateMachine.flush?.();
        this.#compaction = NO_COMPACTION;
        this.#renew(cut);
        return;
      }
      if (!hasCode(error, 'DISK_FULL')) throw error;
      this.#host.logger.warn({ group, error }, 'no space for a snapshot');
      this.#compaction = NO_COMPACTION;
      this.#retryMs = this.#nowMs + FULL_RETRY_MS;
      this.#rejectPinRequests(error);
      if (this.#corruptIds.size > 0) this.#renew(cut);
    }
  }

  /** Makes `manifest` the newest snapshot, hands it to waiting callers, and deletes the others. */
  async #adopt(manifest: SnapshotManifest): Promise<void> {
    this.#setNewest(manifest);
    if (!manifest.files.some(({ id }) => this.#corruptIds.has(id))) this.#corruptIds.clear();
    this.#servePinRequests();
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

  async close(): Promise<void> {
    this.#rejectPinRequests(new StoreError('UNAVAILABLE', { reason: 'the group is closing' }));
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
    await this.#store.setCorrupt(false);
  }

  /** Truncates log kept for lagging members, once they catch up or it reaches its size limit. */
  tick(): void {
    if (this.hasCorruptFile && this.#nowMs >= this.#containmentDueMs) this.#containCorruption();
    const start = this.#deferredStart;
    if (start === null || this.#compaction.kind !== 'none') return;
    if (this.#neededIndex() >= start) this.#cutLog(start, 'keep-needed');
  }

  /** Schedules the removal of log entries that the snapshot at `index` covers. */
  #cutLog(index: LogIndex, cut: Cut): void {
    const first = this.#log.snapshotIndex();
    // Cap the trailing entries at half of the log, or the log would grow with each snapshot.
    const trailing = Math.min(this.#host.trailingEntries, Math.floor((index - first) / 2));
    const wanted = cut === 'keep-trailing' ? index - trailing : index;
    const start = cut === 'keep-nothing' ? wanted : Math.min(wanted, this.#neededIndex());
    this.#deferredStart = start < wanted ? wanted : null;
    // The log may already begin at or after `start`, if the leader has sent a snapshot.
    const logStart = start > first ? this.#markAt(start) : null;
    if (logStart === null) return;
    this.#compaction = { kind: 'cutting', logStart };
    this.#host.wake();
  }

  /** How far the log can be compacted while keeping what followers need to catch up. */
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

  /** The index and term up to which the next WAL write truncates the log; null if it does not. */
  get logStart(): SnapshotMark | null {
    return this.#compaction.kind === 'cutting' ? this.#compaction.logStart : null;
  }

  /** The driver calls this once the log durably starts at `start`. */
  logStarted(start: SnapshotMark): void {
    // `start` may instead come from a leader's snapshot. Our own compaction is then not done.
    if (this.logStart === start) this.#compaction = NO_COMPACTION;
  }

  /** Pins the newest snapshot. Returns null if there is none, or if it is known to be corrupt. */
  pinNewest(): SnapshotPin | null {
    const manifest = this.#newest;
    if (manifest === null || this.#corruptIds.size > 0 || this.hasCorruptFile) return null;
    const files = new Map(manifest.files.map((file) => [file.id, file]));
    let sum = { fileId: '', offset: 0, checksum: 0 };
    return {
      manifest,
      read: async (fileId, offset) => {
        const file = files.get(fileId);
        if (file === undefined) throw new StoreError('NOT_FOUND', { fileId });
        const chunk = await this.#store.read(file, offset);
        // Check the CRC if reads are sequential, as the receiver cannot repair our corrupt file.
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

  /** Returns a snapshot of all applied entries, taking one if needed. It is kept until released. */
  pin(): Promise<SnapshotPin> {
    return new Promise((resolve, reject) => {
      const index = this.#group.stateMachine.lastApplied();
      if (index === 0) throw new StoreError('UNAVAILABLE', { reason: 'the replica is empty' });
      if (this.hasCorruptFile) throw corrupt();
      this.#pinRequests.push({ index, resolve, reject });
      this.#servePinRequests();
      if (this.#pinRequests.length > 0) this.request('keep-trailing');
    });
  }

  #servePinRequests(): void {
    this.#pinRequests = this.#pinRequests.filter((request) => {
      const pin = request.index <= (this.#newest?.index ?? 0) ? this.pinNewest() : null;
      if (pin !== null) request.resolve(pin);
      return pin === null;
    });
  }

  #rejectPinRequests(error: unknown): void {
    for (const request of this.#pinRequests.splice(0)) request.reject(error);
  }

  /** True if a snapshot file was found corrupt, so the live state may be too. Survives restarts. */
  get hasCorruptFile(): boolean {
    return this.#store.isCorrupt;
  }

  /** Checks the newest snapshot, and replaces a corrupt one. Awaits `throttle` after each piece. */
  async verify(throttle: (bytes: number) => Promise<void>): Promise<void> {
    const manifest = this.#newest;
    if (manifest === null) return;
    if (!(await this.#store.isManifestIntact(manifest)) && this.#isNewest(manifest)) {
      this.#report('manifest');
      this.#renew('keep-trailing');
    }
    // Files may be deleted during this slow loop. Pinning them would hold on to disk space.
    for (const file of manifest.files) {
      if (this.#isInUse(file)) await this.verifyFile(file, throttle);
    }
  }

  /** Returns whether a snapshot file is intact. A corrupt one in use triggers a new snapshot. */
  async verifyFile(
    file: SnapshotFile,
    throttle?: (bytes: number) => Promise<void>,
  ): Promise<boolean> {
    if (await this.#store.isSound(file, throttle)) return true;
    if (!this.#isInUse(file) || this.#corruptIds.has(file.id)) return false;
    this.#corruptIds.add(file.id);
    await this.#replaceCorrupt(file).catch((error: unknown) => this.#failUnlessReplaced(error));
    return false;
  }

  /** Reports a corrupt snapshot file, and stops serving snapshots, as new ones may include it. */
  async #noteCorruption(file: SnapshotFile): Promise<void> {
    this.#report(file.name);
    this.#rejectPinRequests(corrupt());
    await this.#store.setCorrupt(true);
  }

  /**
   * Handles a corrupt snapshot file. With three or more voters, it only hands over leadership, and
   * `IntegrityGuard` rebuilds this replica later. A rebuild drops the Raft log, so starting one now
   * could lose committed entries if a peer has lost its log too.
   *
   * With one or two voters, it verifies the live state machine, and fails the node only if that is
   * corrupt too.
   */
  #containCorruption(): void {
    const node = this.#node;
    const { configuration, members } = node.membership();
    if (configuration.voters.length <= 2) {
      if (this.#corruptIds.size > 0) return;
      this.#containmentDueMs = Infinity;
      this.#verifyRecords().catch((error: unknown) => this.#failUnlessReplaced(error));
      return;
    }
    const [successor] = members
      .filter(({ nodeId, isAlive }) => isAlive && nodeId !== node.id)
      .filter(({ nodeId }) => configuration.voters.includes(nodeId))
      .sort((a, b) => b.matchIndex - a.matchIndex);
    if (successor === undefined || successor.matchIndex < node.status().commitIndex) return;
    this.#containmentDueMs = this.#nowMs + HAND_OVER_PAUSE_MS;
    node.transferLeadership(successor.nodeId);
  }

  async #verifyRecords(): Promise<void> {
    try {
      await this.#group.stateMachine.verify?.();
      await this.#store.setCorrupt(false);
    } finally {
      this.#containmentDueMs = 0;
    }
  }

  /** Fails the node, except when errors are expected: after close or during a snapshot install. */
  #failUnlessReplaced(error: unknown): void {
    if (this.#node.snapshotToInstall === null && !this.#group.isClosed) this.#host.fail(error);
  }

  async #replaceCorrupt(file: SnapshotFile): Promise<void> {
    await this.#noteCorruption(file);
    // LevelDB may still use the corrupt snapshot `file` as its WAL. Flush to start a new WAL, or
    // the next snapshot would include the corrupt bytes under a fresh, valid checksum.
    await this.#group.stateMachine.flush?.();
    this.#store.distrust(file.id);
    this.#renew('keep-trailing');
  }

  #report(file: string): void {
    const { name: group } = this.#group;
    this.#host.logger.error({ group, file }, 'snapshot is corrupt');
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

function corrupt(): StoreError {
  return new StoreError('UNAVAILABLE', { reason: 'the replica has a corrupt file' });
}
