import { assert, hasCode, isResourceExhaustion, StoreError } from '@azimuth/common';

import type { ConfigurationRecord, Entry, LogIndex, LogPosition, Term } from '../core/message';
import type { HardState } from '../core/ready';
import type { LogDisk } from '../disk/log-disk';
import { GroupIndex, readEntry } from './group-index';
import type { LogSlot } from './group-index';
import type { GroupLog, GroupWrite } from './log-storage';
import { isSegmentIntact } from './segment-verification';
import { STATE_FILE_NAME, StateStorage } from './state-storage';
import type { GroupState, NodeState } from './state-storage';
import { scanWal } from './wal-recovery';
import type { WalScan } from './wal-recovery';
import {
  encodeRecord,
  encodeSegmentHeader,
  parseSegmentName,
  recordBytes,
  SEGMENT_HEADER_BYTES,
  segmentName,
} from './wal-segment';
import type { FoundRecord, WalSegment } from './wal-segment';

export interface WalOptions {
  readonly disk: LogDisk;
  /**
   * The meaning of an empty directory.
   *
   * - `bootstrap`: this is a node of a new cluster.
   * - `rejoin`: the node lost its disk, with its votes and acknowledgements. It must not vote until
   *   a leader has brought it up to date (docs/raft-pitfalls.md, pitfall 17).
   * - `join`: a running cluster will add this node.
   */
  readonly whenEmpty: 'bootstrap' | 'rejoin' | 'join';
  /** The identifier of a newly created log. It must be random, so that no other log has it. */
  readonly incarnation?: string;
  readonly segmentBytesMax?: number;
  /** Most bytes of recent entries that stay in memory, per group. */
  readonly cacheBytesMax?: number;
  /** The WAL asks for compaction once its size exceeds this times the number of Raft groups. */
  readonly groupBytesTarget?: number;
}

export interface WalOpening {
  readonly wal: Wal;
  /** `damaged`: acknowledged records are missing, so the node must not vote until it has them. */
  readonly condition: 'created' | 'intact' | 'torn' | 'damaged';
}

const SEGMENT_BYTES_MAX = 8 * 1024 * 1024;
const CACHE_BYTES_MAX = 32 * 1024 * 1024;
const GROUP_BYTES_TARGET = 24 * 1024 * 1024;
/** How often the state file records the last batch number, so startup detects a truncated WAL. */
const BATCHES_PER_CHECKPOINT = 256;

/**
 * The WAL's write state. Only one write runs at a time. `fenced` accepts no writes: one has failed,
 * so it is unknown what is durable, or the log was opened read-only.
 */
type Phase = 'ready' | 'writing' | 'fenced' | 'closed';

/**
 * The log of all groups of a node: a sequence of append-only files, with one `fdatasync` per batch.
 * An index in memory has the position of each live entry.
 */
export class Wal {
  readonly #disk: LogDisk;
  readonly #options: Required<WalOptions>;
  readonly #groups = new Map<string, GroupIndex>();
  readonly #state: StateStorage;
  readonly #isRejoining: boolean;
  readonly incarnation: string;
  #epoch: number;
  #segments: WalSegment[] = [];
  #batch: number;
  #chain = 0;
  #batchesSinceCheckpoint = 0;
  #phase: Phase = 'ready';
  #isRotationDue = false;

  private constructor(options: WalOptions, state: StateStorage, stored: NodeState) {
    this.#disk = options.disk;
    this.#options = {
      segmentBytesMax: SEGMENT_BYTES_MAX,
      cacheBytesMax: CACHE_BYTES_MAX,
      groupBytesTarget: GROUP_BYTES_TARGET,
      incarnation: '',
      ...options,
    };
    this.#state = state;
    this.#isRejoining = stored.isRejoining;
    this.incarnation = stored.incarnation;
    this.#epoch = stored.epoch;
    this.#batch = stored.ackedBatch;
    for (const [name, group] of Object.entries(stored.groups)) {
      const { currentTerm, votedFor, repairIndex, isRejoining } = group;
      const { snapshotIndex, snapshotTerm: term, snapshotConfiguration } = group;
      const hardState = { currentTerm, votedFor, repairIndex, isRejoining };
      const mark = { index: snapshotIndex, term, configuration: snapshotConfiguration };
      const index = new GroupIndex(hardState, mark, this.#options.cacheBytesMax);
      index.isDropped = group.isDropped === true;
      index.droppedAt = group.droppedAt;
      this.#groups.set(name, index);
    }
  }

  /**
   * Opens, recovers or creates the log.
   *
   * @throws StoreError STATE_CORRUPT when there is a log without a readable state file.
   */
  static async open(options: WalOptions): Promise<WalOpening> {
    if (!(await hasLog(options.disk)))
      return { wal: await Wal.#create(options), condition: 'created' };
    const { storage, state } = await StateStorage.load(options.disk);
    const wal = new Wal(options, storage, state);
    try {
      const scan = await wal.#load(state);
      await wal.#repair(state, scan);
      return { wal, condition: scan.condition };
    } catch (error) {
      await wal.abandon().catch(() => undefined);
      throw error;
    }
  }

  /** Opens the WAL read-only, as {@link open} would find it. Returns null if there is none. */
  static async read(disk: LogDisk): Promise<Wal | null> {
    if (!(await hasLog(disk))) return null;
    const { storage, state } = await StateStorage.load(disk);
    const wal = new Wal({ disk, whenEmpty: 'join', cacheBytesMax: 0 }, storage, state);
    wal.#phase = 'fenced';
    await wal.#load(state);
    return wal;
  }

  static async #create(options: WalOptions): Promise<Wal> {
    // Create the first segment before the state file, which promises that the segment exists.
    const segment = await createSegment(options.disk, 1, 1, 0);
    const state: NodeState = {
      epoch: 1,
      firstSegment: 1,
      ackedBatch: 0,
      isRejoining: options.whenEmpty === 'rejoin',
      incarnation: options.incarnation ?? '',
      groups: {},
    };
    const wal = new Wal(options, await StateStorage.create(options.disk, state), state);
    wal.#segments = [segment];
    return wal;
  }

  /** Returns the log of `group`. A new log is empty. */
  group(name: string): GroupLog {
    return this.#groupIndex(name);
  }

  /** Returns the names of all Raft groups in the WAL, including dropped ones. */
  groups(): readonly string[] {
    return [...this.#groups.keys()];
  }

  /**
   * Returns where a Raft group's log ended when this node last deleted its replica. The node must
   * still refuse to vote for a candidate with an older log, which may lack committed entries.
   */
  droppedAt(name: string): LogPosition | undefined {
    return this.#groups.get(name)?.droppedAt;
  }

  /** True from {@link drop} until the next write to the group. */
  isDropped(name: string): boolean {
    return this.#groups.get(name)?.isDropped === true;
  }

  /**
   * Resolves when all of `batch` is durable. One call at a time. After a crash, only the first part
   * of the batch's entries may be present.
   *
   * @throws StoreError DISK_FULL: there is no space, and the caller may write the same batch again.
   *   DISK_FENCED: any other failure. No write is accepted afterwards.
   */
  async write(batch: readonly GroupWrite[]): Promise<void> {
    await this.#writeAlone(() => this.#write(batch));
  }

  /**
   * Runs one exclusive write; a failure fences the WAL. @throws StoreError DISK_FENCED, DISK_FULL
   */
  async #writeAlone(work: () => Promise<void>): Promise<void> {
    if (this.#phase === 'fenced' || this.#phase === 'closed') throw new StoreError('DISK_FENCED');
    assert(this.#phase === 'ready', 'one write at a time');
    this.#phase = 'writing';
    try {
      await work();
      this.#endWriting('ready');
    } catch (error) {
      // DISK_FULL occurs before any fsync, so no synced data is in doubt and writes may go on.
      if (hasCode(error, 'DISK_FULL')) {
        this.#endWriting('ready');
        throw error;
      }
      // After a failed fsync, the kernel may mark the lost pages as clean, so a retry could succeed
      // without the data. Accept no further writes (pitfall 10 in docs/raft-pitfalls.md).
      this.#endWriting('fenced');
      throw new StoreError('DISK_FENCED', {}, error);
    }
  }

  #endWriting(next: 'ready' | 'fenced'): void {
    if (this.#phase === 'writing') this.#phase = next;
  }

  async #write(batch: readonly GroupWrite[]): Promise<void> {
    let isStateChanged = this.#batchesSinceCheckpoint >= BATCHES_PER_CHECKPOINT;
    let isCompacted = false;
    for (const write of batch) {
      const group = this.#groupIndex(write.group);
      group.isDropped = false;
      if (write.hardState !== null) group.setHardState(write.hardState);
      if (write.snapshot !== null) group.setSnapshot(write.snapshot);
      isStateChanged ||= write.hardState !== null || write.snapshot !== null;
      isCompacted ||= write.snapshot !== null;
    }
    // Persist a new snapshot's log position first: the entries after it are invalid without it.
    if (isCompacted) await this.#saveState();
    const saved = isStateChanged && !isCompacted ? this.#saveState() : undefined;
    // Wait for both, also when one fails. No write may continue after the failure is reported.
    const results = await Promise.allSettled([this.#append(batch), saved]);
    const reasons = results.flatMap((result) =>
      result.status === 'rejected' ? [result.reason as Error] : [],
    );
    // If the append and the state save both failed, prefer the error that a retry cannot fix.
    const reason =
      reasons.find((one) => !hasCode(one, 'DISK_FULL') && !isResourceExhaustion(one)) ??
      reasons.find(isResourceExhaustion) ??
      reasons[0];
    if (reason !== undefined) throw reason;
    if (!isCompacted) return;
    // Rotation is due if the active segment is corrupt. Rotate now, so that it can be deleted.
    if (this.#isRotationDue) await this.#segmentToWrite();
    await this.#dropSegments();
  }

  /**
   * Durably drops a Raft group's log, but keeps the term, the vote and `configuration`, its latest
   * membership. This replica then does not vote until a leader has resent the dropped entries. Do
   * not call this during a write or while the log is in use.
   */
  forget(name: string, configuration: ConfigurationRecord): Promise<void> {
    return this.#empty(() => this.#groupIndex(name).forget(configuration));
  }

  /** Durably drops the log of a Raft group that this node has left. Term and vote stay. */
  drop(name: string): Promise<void> {
    return this.#empty(() => this.#groupIndex(name).drop());
  }

  async #empty(emptyIndex: () => void): Promise<void> {
    await this.#writeAlone(async () => {
      // The group's discarded entries may stay in the WAL files and be replayed at startup. That is
      // safe: replay takes a record only if the log has the preceding entry with the expected term.
      emptyIndex();
      await this.#saveState();
      await this.#dropSegments();
    });
  }

  /** Persists how far the log was acknowledged, if that changed. Must not overlap a write. */
  async checkpoint(): Promise<void> {
    if (this.#phase !== 'ready' || this.#batchesSinceCheckpoint === 0) return;
    await this.#writeAlone(() => this.#saveState());
  }

  /**
   * Checks the durable data against its checksums, while it is in use. Awaits `throttle` after each
   * piece. Returns false when something is corrupt. The next batch then starts a new segment, so
   * the corrupt one can be deleted once every group is compacted.
   */
  async verify(throttle: (bytes: number) => Promise<void>): Promise<boolean> {
    for (const segment of [...this.#segments]) {
      const isInUse = (): boolean => this.#phase !== 'closed' && this.#segments.includes(segment);
      if (await isSegmentIntact(segment, isInUse, throttle)) continue;
      this.#isRotationDue ||= segment === this.#segments.at(-1);
      return false;
    }
    return true;
  }

  /**
   * Checks the stored terms and votes against their checksums. Returns false when a copy was
   * corrupt. That copy is repaired by then. Do not call this during a write.
   */
  async verifyVotes(): Promise<boolean> {
    assert(this.#phase !== 'writing', 'one write at a time');
    if (this.#phase !== 'ready' || this.#state.isIntact()) return true;
    await this.#writeAlone(async () => {
      // The state file holds two versions and a save overwrites one, so save twice to repair both.
      await this.#saveState();
      await this.#saveState();
    });
    return false;
  }

  get sizeBytes(): number {
    return this.#segments.reduce((sum, segment) => sum + segment.endOffset, 0);
  }

  /** The groups whose old entries keep the most disk space in use. */
  groupsToCompact(): readonly string[] {
    const totalBytes = this.sizeBytes;
    const count = this.groups().filter((name) => !this.isDropped(name)).length;
    if (totalBytes <= count * this.#options.groupBytesTarget) return [];
    const oldest = this.#segments[0];
    // Select the groups that keep the oldest WAL segment alive. Leave out larger-than-average logs:
    // their size triggers compaction anyway, or they are retained for a lagging follower.
    const isPinning = (group: GroupIndex): boolean =>
      group.oldestSegment === oldest && count * group.sizeBytes() <= totalBytes;
    return [...this.#groups].filter(([, group]) => isPinning(group)).map(([name]) => name);
  }

  async close(): Promise<void> {
    try {
      await this.checkpoint();
    } finally {
      await this.#closeFiles();
    }
  }

  /** Closes the files without writing a checkpoint, so that a failed WAL can be reopened. */
  async abandon(): Promise<void> {
    if (this.#phase !== 'closed') await this.#closeFiles();
  }

  async #closeFiles(): Promise<void> {
    this.#phase = 'closed';
    const files = [this.#state, ...this.#segments.map(({ file }) => file)];
    const results = await Promise.allSettled(files.map((file) => file.close()));
    for (const result of results) if (result.status === 'rejected') throw result.reason;
  }

  #groupIndex(name: string): GroupIndex {
    let group = this.#groups.get(name);
    if (group === undefined) {
      const isRejoining = this.#isRejoining;
      const repairIndex = isRejoining ? 1 : 0;
      const hardState: HardState = { currentTerm: 0, votedFor: null, repairIndex, isRejoining };
      const mark = { index: 0, term: 0, configuration: null };
      group = new GroupIndex(hardState, mark, this.#options.cacheBytesMax);
      this.#groups.set(name, group);
    }
    return group;
  }

  /** Appends the entries of all groups with one file write and one sync. */
  async #append(batch: readonly GroupWrite[]): Promise<void> {
    const writes = batch.filter((write) => write.entries.length > 0);
    const last = writes.at(-1);
    if (last === undefined) return;
    const segment = await this.#segmentToWrite();
    const batchNumber = this.#batch + 1;
    const target = Buffer.allocUnsafe(batchBytes(writes));
    const placed: { group: GroupIndex; entry: Entry; slot: LogSlot }[] = [];
    let offset = 0;
    let chain = this.#chain;
    for (const write of writes) {
      const group = this.#groupIndex(write.group);
      const name = Buffer.from(write.group);
      let previousTerm = this.#termBefore(group, write.entries);
      for (const entry of write.entries) {
        const sizeBytes = recordBytes(name.length, entry.data.length);
        const isLastOfBatch = offset + sizeBytes === target.length;
        const { index, term } = entry;
        chain = encodeRecord(
          target,
          offset,
          { batch: batchNumber, term, index, previousTerm, isLastOfBatch },
          { group: name, data: entry.data },
          chain,
        );
        const slot = { term, segment, offset: segment.endOffset + offset, sizeBytes, entry };
        placed.push({ group, entry, slot });
        previousTerm = term;
        offset += sizeBytes;
      }
    }
    await this.#writeOrTruncate(segment, target);
    await segment.file.sync();
    segment.endOffset += target.length;
    this.#batch = batchNumber;
    this.#chain = chain;
    this.#batchesSinceCheckpoint += 1;
    for (const { group, entry, slot } of placed) group.put(entry, slot);
  }

  /**
   * Appends to a segment. On DISK_FULL it truncates the partial write, whose records could
   * otherwise reappear after those of the next write.
   */
  async #writeOrTruncate({ file, endOffset }: WalSegment, target: Buffer): Promise<void> {
    try {
      await file.write(endOffset, target);
    } catch (error) {
      if (hasCode(error, 'DISK_FULL')) await file.truncate(endOffset);
      throw error;
    }
  }

  #termBefore(group: GroupIndex, entries: readonly Entry[]): Term {
    const first = entries[0]?.index ?? 0;
    const term = group.term(first - 1);
    assert(term !== null, 'entries do not follow the log');
    return term;
  }

  async #segmentToWrite(): Promise<WalSegment> {
    const current = this.#segments.at(-1);
    assert(current !== undefined);
    if (current.endOffset < this.#options.segmentBytesMax && !this.#isRotationDue) return current;
    const next = await createSegment(this.#disk, this.#epoch, current.number + 1, this.#chain);
    this.#isRotationDue = false;
    this.#segments.push(next);
    return next;
  }

  async #dropSegments(): Promise<void> {
    let count = 0;
    while (count < this.#segments.length - 1 && this.#segments[count]?.liveEntries === 0) {
      count += 1;
    }
    if (count === 0) return;
    const dropped = this.#segments.splice(0, count);
    // First remove the segments from the state file, then delete them. In the other order, a crash
    // in between would look like corruption.
    await this.#saveState();
    for (const segment of dropped) {
      await segment.file.close();
      await this.#disk.remove(segment.name);
    }
    await this.#disk.syncDirectory();
  }

  async #saveState(): Promise<void> {
    const groups: Record<string, GroupState> = {};
    for (const [name, group] of this.#groups) {
      groups[name] = {
        ...group.hardState(),
        snapshotIndex: group.snapshotIndex(),
        snapshotTerm: group.snapshotTerm(),
        snapshotConfiguration: group.snapshotConfiguration(),
        ackedIndex: group.lastIndex(),
        ...(group.isDropped && { isDropped: true }),
        ...(group.droppedAt && { droppedAt: group.droppedAt }),
      };
    }
    this.#batchesSinceCheckpoint = 0;
    // Startup expects to find write batch `ackedBatch` in the WAL, so save 0 for an empty WAL.
    if (this.sizeBytes === this.#segments.length * SEGMENT_HEADER_BYTES) this.#batch = 0;
    await this.#state.save({
      epoch: this.#epoch,
      firstSegment: this.#segments[0]?.number ?? 1,
      ackedBatch: this.#batch,
      isRejoining: this.#isRejoining,
      incarnation: this.incarnation,
      groups,
    });
  }

  async #load(stored: NodeState): Promise<WalScan> {
    const scan = await scanWal(this.#disk, stored, (segment, record) => {
      this.#replay(segment, record);
    });
    this.#segments = scan.segments;
    this.#batch = Math.max(scan.lastBatch, stored.ackedBatch);
    this.#batchesSinceCheckpoint = this.#batch - stored.ackedBatch;
    this.#chain = scan.lastCrc;
    if (scan.condition === 'damaged') this.#markDamaged(stored, scan.maxIndex);
    for (const group of this.#groups.values()) adoptLastTerm(group);
    return scan;
  }

  /**
   * Truncates a torn tail or rewrites a corrupt log. Also rewrites the last entries and the vote in
   * place: they will be acknowledged, but may be only in the page cache. A sync alone could miss
   * them, because Linux marks pages clean after a failed sync (docs/raft-pitfalls.md, 10).
   */
  async #repair(stored: NodeState, scan: WalScan): Promise<void> {
    await this.#state.saveAgain(stored);
    if (scan.condition === 'damaged') {
      await this.#rewrite();
    } else {
      const last = this.#segments.at(-1);
      assert(last !== undefined, 'a torn log keeps its first segment');
      last.endOffset = scan.endOffset;
      await last.file.truncate(scan.endOffset);
      await last.file.write(scan.endOffset - scan.lastWrite.length, scan.lastWrite);
      await last.file.sync();
    }
    await this.#removeStrays();
  }

  #replay(segment: WalSegment, record: FoundRecord): void {
    const group = this.#groupIndex(record.group);
    const { index, term, offset, sizeBytes } = record;
    if (group.isDropped) return;
    // When this entry was written, it truncated all entries with a higher index. WAL replay must do
    // the same even if the snapshot now covers this entry, or the truncated ones would reappear.
    if (index <= group.snapshotIndex()) group.truncateFrom(group.snapshotIndex() + 1);
    // Skip an entry that the snapshot covers, or whose predecessor is missing or has another term.
    if (index <= group.snapshotIndex() || group.term(index - 1) !== record.previousTerm) return;
    const entry: Entry = { index, term, data: record.data };
    group.put(entry, { term, segment, offset, sizeBytes, entry });
  }

  /**
   * Marks every Raft group as damaged after WAL corruption, since any may have lost entries. A
   * damaged replica does not vote until a leader has restored its log up to `repairIndex`.
   */
  #markDamaged(stored: NodeState, maxIndex: ReadonlyMap<string, LogIndex>): void {
    for (const [name, group] of this.#groups) {
      if (group.isDropped) continue;
      const repairIndex = Math.max(
        1,
        group.hardState().repairIndex,
        stored.groups[name]?.ackedIndex ?? 0,
        maxIndex.get(name) ?? 0,
        group.lastIndex(),
      );
      group.setHardState({ ...group.hardState(), repairIndex });
    }
  }

  /** Replaces a corrupt WAL by copying its readable entries into new segment files. */
  async #rewrite(): Promise<void> {
    const old = this.#segments;
    const epoch = this.#epoch + 1;
    // Remove the files of an earlier, interrupted rewrite.
    for (const name of await this.#disk.list()) {
      if (parseSegmentName(name)?.epoch === epoch) await this.#disk.remove(name);
    }
    const segment = await createSegment(this.#disk, epoch, 1, 0);
    this.#chain = 0;
    for (const [name, group] of this.#groups) await this.#copyGroup(name, group, segment);
    await segment.file.sync();
    this.#epoch = epoch;
    this.#segments = [segment];
    await this.#saveState();
    for (const { file } of old) await file.close();
  }

  async #copyGroup(name: string, group: GroupIndex, segment: WalSegment): Promise<void> {
    const nameBytes = Buffer.from(name);
    const moved: LogSlot[] = [];
    let previousTerm = group.snapshotTerm();
    for (const [index, slot] of group.slots()) {
      const entry = slot.entry ?? readEntry(slot, index);
      const { term } = entry;
      const target = Buffer.allocUnsafe(slot.sizeBytes);
      // Give each copied entry its own batch. Bad bytes in the last batch look like a torn write,
      // whereas a later batch proves to recovery that they are corruption.
      this.#batch += 1;
      this.#chain = encodeRecord(
        target,
        0,
        { batch: this.#batch, term, index, previousTerm, isLastOfBatch: true },
        { group: nameBytes, data: entry.data },
        this.#chain,
      );
      await segment.file.write(segment.endOffset, target);
      moved.push({ ...slot, segment, offset: segment.endOffset });
      segment.endOffset += target.length;
      segment.liveEntries += 1;
      previousTerm = term;
    }
    group.replaceSlots(moved);
  }

  /** Removes the files of an interrupted rewrite, rotation or deletion. */
  async #removeStrays(): Promise<void> {
    const kept = new Set(this.#segments.map((segment) => segment.name));
    for (const name of await this.#disk.list()) {
      if (parseSegmentName(name) !== null && !kept.has(name)) await this.#disk.remove(name);
    }
    await this.#disk.syncDirectory();
  }
}

/** True if a WAL exists. @throws StoreError STATE_CORRUPT if it has lost its `raft-state` file */
async function hasLog(disk: LogDisk): Promise<boolean> {
  const names = await disk.list();
  if (names.includes(STATE_FILE_NAME)) return true;
  if (await hasRecords(disk, names))
    throw new StoreError('STATE_CORRUPT', { file: STATE_FILE_NAME });
  return false;
}

/**
 * True if a WAL record was ever written. An empty first segment does not count: it remains when the
 * node's first startup is interrupted, before the node has voted or acknowledged anything.
 */
async function hasRecords(disk: LogDisk, names: readonly string[]): Promise<boolean> {
  for (const name of names) {
    const parsed = parseSegmentName(name);
    if (parsed === null) continue;
    if (parsed.epoch > 1 || parsed.number > 1) return true;
    const file = await disk.open(name);
    const { sizeBytes } = file;
    await file.close();
    if (sizeBytes > SEGMENT_HEADER_BYTES) return true;
  }
  return false;
}

function batchBytes(writes: readonly GroupWrite[]): number {
  let sizeBytes = 0;
  for (const write of writes) {
    const groupLength = Buffer.byteLength(write.group);
    for (const entry of write.entries) sizeBytes += recordBytes(groupLength, entry.data.length);
  }
  return sizeBytes;
}

async function createSegment(
  disk: LogDisk,
  epoch: number,
  number: number,
  chain: number,
): Promise<WalSegment> {
  const name = segmentName(epoch, number);
  const file = await disk.open(name);
  try {
    await file.truncate(0);
    await file.write(0, encodeSegmentHeader(number, chain));
    await file.sync();
    await disk.syncDirectory();
  } catch (error) {
    await file.close();
    throw error;
  }
  return { number, name, file, endOffset: SEGMENT_HEADER_BYTES, liveEntries: 0 };
}

/** Raises `currentTerm` to the last entry's term: a crash may persist an entry but not its term. */
function adoptLastTerm(group: GroupIndex): void {
  const term = group.term(group.lastIndex()) ?? 0;
  const hardState = group.hardState();
  if (term > hardState.currentTerm) {
    group.setHardState({ ...hardState, currentTerm: term, votedFor: null });
  }
}
