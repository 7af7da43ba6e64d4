import { StoreError, assert } from '@azimuth/common';

import type { ConfigurationRecord, Entry, LogIndex, LogPosition, Term } from '../core/message';
import type { HardState, SnapshotMark } from '../core/ready';
import { higherOf, NO_FLOOR } from '../core/vote-floor';

import type { GroupLog, StartMark } from './log-storage';
import { withConfiguration } from './log-storage';
import { decodeRecord } from './wal-segment';
import type { WalSegment } from './wal-segment';

/** A log entry's location in the WAL. Recent entries are cached in `entry`, for replication. */
export interface LogSlot {
  readonly term: Term;
  readonly segment: WalSegment;
  readonly offset: number;
  readonly sizeBytes: number;
  entry: Entry | null;
}

/** The index of one group's log in the WAL. All entries in it are durable. */
export class GroupIndex implements GroupLog {
  /** True from when this node deletes its replica of the Raft group until it starts a new one. */
  isDropped = false;
  droppedAt: LogPosition | undefined;
  readonly #cacheBytesMax: number;
  /** `#slots[i]` belongs to the entry with index `#snapshot.index + 1 + i`. */
  #slots: LogSlot[] = [];
  #snapshot: StartMark;
  #hardState: HardState;
  /** Prefix sums of entry sizes: `#starts[i]` is the logical byte offset of `#slots[i]`. */
  #starts: number[] = [];
  #endBytes = 0;
  #cachedBytes = 0;
  /** The lowest position in `#slots` whose log entry may still be cached in memory. */
  #cachedFrom = 0;

  constructor(hardState: HardState, snapshot: StartMark, cacheBytesMax: number) {
    this.#hardState = hardState;
    this.#snapshot = snapshot;
    this.#cacheBytesMax = cacheBytesMax;
  }

  hardState(): HardState {
    return this.#hardState;
  }

  setHardState(hardState: HardState): void {
    this.#hardState = hardState;
  }

  sizeBytes(after = 0): number {
    const position = Math.max(0, after - this.#snapshot.index);
    return this.#endBytes - (this.#starts[position] ?? this.#endBytes);
  }

  snapshotIndex(): LogIndex {
    return this.#snapshot.index;
  }

  snapshotTerm(): Term {
    return this.#snapshot.term;
  }

  snapshotConfiguration(): ConfigurationRecord | null {
    return this.#snapshot.configuration;
  }

  lastIndex(): LogIndex {
    return this.#snapshot.index + this.#slots.length;
  }

  term(index: LogIndex): Term | null {
    if (index === this.#snapshot.index) return this.#snapshot.term;
    return this.#slots[index - this.#snapshot.index - 1]?.term ?? null;
  }

  get oldestSegment(): WalSegment | null {
    return this.#slots[0]?.segment ?? null;
  }

  entries(from: LogIndex, to: LogIndex, bytesMax: number): readonly Entry[] {
    assert(from > this.#snapshot.index && to <= this.lastIndex() + 1, 'entries out of range');
    const result: Entry[] = [];
    let sizeBytes = 0;
    for (let index = from; index < to; index += 1) {
      const slot = this.#slots[index - this.#snapshot.index - 1];
      assert(slot !== undefined);
      sizeBytes += slot.sizeBytes;
      if (result.length > 0 && sizeBytes > bytesMax) break;
      result.push(slot.entry ?? readEntry(slot, index));
    }
    return result;
  }

  /** Appends `entry`. Replaces the log from its index on when that index exists already. */
  put(entry: Entry, slot: LogSlot): void {
    assert(entry.index <= this.lastIndex() + 1 && entry.index > this.#snapshot.index);
    this.truncateFrom(entry.index);
    slot.entry &&= detached(slot.entry);
    this.#slots.push(slot);
    slot.segment.liveEntries += 1;
    this.#starts.push(this.#endBytes);
    this.#endBytes += slot.sizeBytes;
    this.#cachedBytes += slot.sizeBytes;
    while (this.#cachedBytes > this.#cacheBytesMax && this.#cachedFrom < this.#slots.length - 1) {
      const evicted = this.#slots[this.#cachedFrom];
      assert(evicted !== undefined);
      evicted.entry = null;
      this.#cachedBytes -= evicted.sizeBytes;
      this.#cachedFrom += 1;
    }
  }

  /** Moves the log's start to `mark`. Later entries stay only if the term at the mark matches. */
  setSnapshot(mark: SnapshotMark): void {
    if (mark.index <= this.#snapshot.index) {
      this.#snapshot = withConfiguration(this.#snapshot, mark);
      return;
    }
    const isKept = this.term(mark.index) === mark.term;
    const dropCount = isKept ? mark.index - this.#snapshot.index : this.#slots.length;
    for (const slot of this.#slots.slice(0, dropCount)) this.#forget(slot);
    this.#slots = this.#slots.slice(dropCount);
    this.#starts = this.#starts.slice(dropCount);
    this.#cachedFrom = Math.max(0, this.#cachedFrom - dropCount);
    this.#snapshot = mark;
  }

  /** Discards the log, but not the membership. The replica cannot vote until the log is resent. */
  forget(configuration: ConfigurationRecord): void {
    const repairIndex = Math.max(1, this.#hardState.repairIndex, this.lastIndex());
    this.#hardState = { ...this.#hardState, repairIndex };
    // Keep the Raft membership. Without it, startup would fall back to the initial one, in which
    // this node alone may be a quorum.
    this.#clear(configuration);
  }

  /** Empties the log of a Raft group that this node has left. */
  drop(): void {
    this.#hardState = { ...this.#hardState, repairIndex: 0, isRejoining: false };
    this.isDropped = true;
    const last = { term: this.term(this.lastIndex()) ?? 0, index: this.lastIndex() };
    this.droppedAt = higherOf(last, this.droppedAt ?? NO_FLOOR);
    this.#clear(null);
  }

  #clear(configuration: ConfigurationRecord | null): void {
    for (const slot of this.#slots) this.#forget(slot);
    this.#slots = [];
    this.#starts = [];
    this.#cachedFrom = 0;
    this.#snapshot = { index: 0, term: 0, configuration };
  }

  /** Yields each entry's log index and WAL location, oldest first. */
  *slots(): Generator<readonly [LogIndex, LogSlot]> {
    for (const [position, slot] of this.#slots.entries()) {
      yield [this.#snapshot.index + 1 + position, slot];
    }
  }

  /** Replaces the WAL locations of all log entries, oldest first. */
  replaceSlots(slots: LogSlot[]): void {
    assert(slots.length === this.#slots.length);
    this.#slots = slots;
  }

  /** Removes the entries from `index` on, which must be after the snapshot. */
  truncateFrom(index: LogIndex): void {
    const keep = index - this.#snapshot.index - 1;
    if (keep >= this.#slots.length) return;
    for (const [position, slot] of this.#slots.slice(keep).entries()) {
      this.#forget(slot, keep + position >= this.#cachedFrom);
    }
    this.#slots.length = keep;
    this.#endBytes = this.#starts.splice(keep)[0] ?? this.#endBytes;
    this.#cachedFrom = Math.min(this.#cachedFrom, keep);
  }

  #forget(slot: LogSlot, isCached = slot.entry !== null): void {
    slot.segment.liveEntries -= 1;
    if (isCached) this.#cachedBytes -= slot.sizeBytes;
  }
}

/** Reads and verifies one entry from its WAL segment. @throws StoreError LOG_CORRUPT */
export function readEntry(slot: LogSlot, index: LogIndex): Entry {
  const record = decodeRecord(slot.segment.file.read(slot.offset, slot.sizeBytes), 0);
  if (record === null || record.index !== index || record.term !== slot.term) {
    throw new StoreError('LOG_CORRUPT', { segment: slot.segment.name, offset: slot.offset });
  }
  return { index, term: record.term, data: record.data };
}

/**
 * Copies the data out of a larger allocation, which the cache would keep alive without counting it.
 * Small buffers are slices of network reads, or of Node's pool, whose slabs have up to 64 KiB.
 */
function detached(entry: Entry): Entry {
  const { data } = entry;
  if (data.buffer.byteLength <= 2 * data.byteLength) return entry;
  const copy = Buffer.allocUnsafeSlow(data.byteLength);
  copy.set(data);
  return { ...entry, data: copy };
}
