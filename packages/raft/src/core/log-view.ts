import { assert } from '@azimuth/common';

import { configurationOf } from './configuration-entry';
import { ConfigurationLog } from './configuration-log';
import type { ConfigurationRecord, Entry, LogIndex, Term } from './message';
import type { Configuration } from './quorum';
import type { SnapshotMark } from './ready';
import { isAtLeast } from './vote-floor';

/** The durable part of the log, for the core. Reads are synchronous and change nothing. */
export interface LogReader {
  /** The last entry that a snapshot replaced. 0: no entry was replaced. */
  snapshotIndex(): LogIndex;
  snapshotTerm(): Term;
  /** The last durable entry. Equal to `snapshotIndex()` when the log is empty. */
  lastIndex(): LogIndex;
  /** The term of an entry in [snapshotIndex, lastIndex]. Null outside that range. */
  term(index: LogIndex): Term | null;
  /**
   * Entries of [from, to): at least one, then as many as fit in `bytesMax`.
   *
   * @throws StoreError LOG_CORRUPT when an entry on disk does not match its checksum.
   */
  entries(from: LogIndex, to: LogIndex, bytesMax: number): readonly Entry[];
}

/** How many entry bytes to read at a time when a log is opened. */
const SCAN_BYTES = 1024 * 1024;

/**
 * The whole log of a node: the durable entries, followed by entries that are not durable yet. A new
 * leader may replace the second part, even while it is being written.
 */
export class LogView {
  readonly #storage: LogReader;
  readonly #configurations: ConfigurationLog;
  #commitIndex: LogIndex;
  /** Entries not yet durable, from `#unstableFrom` on. They override stored ones there. */
  #unstable: Entry[] = [];
  #unstableFrom: LogIndex;
  /** Entries up to this index are on disk or being written. Later ones still need a write. */
  #writingTo: LogIndex;
  /** A snapshot that replaces the log and is not yet recorded in the storage. */
  #pendingSnapshot: SnapshotMark | null = null;

  /** @param base the configuration at the start of the durable log. */
  constructor(storage: LogReader, commitIndex: LogIndex, base: Configuration) {
    this.#storage = storage;
    this.#commitIndex = Math.max(commitIndex, storage.snapshotIndex());
    assert(this.#commitIndex <= storage.lastIndex(), 'the log ends before the commit index');
    this.#unstableFrom = storage.lastIndex() + 1;
    this.#writingTo = storage.lastIndex();
    this.#configurations = new ConfigurationLog(storage.snapshotIndex(), base);
    this.#readConfigurations();
  }

  /** The latest configuration in the log, committed or not. */
  get configuration(): Configuration {
    return this.#configurations.current;
  }

  /** The index of the entry that contains {@link configuration}. */
  get configurationIndex(): LogIndex {
    return this.#configurations.currentIndex;
  }

  configurationAt(index: LogIndex): Configuration {
    return this.#configurations.at(index);
  }

  get commitIndex(): LogIndex {
    return this.#commitIndex;
  }

  get lastIndex(): LogIndex {
    return this.#unstableFrom + this.#unstable.length - 1;
  }

  get lastTerm(): Term {
    const term = this.term(this.lastIndex);
    assert(term !== null, 'the last entry has no term');
    return term;
  }

  /** All entries up to this index survive a crash. */
  get stableIndex(): LogIndex {
    return this.#pendingSnapshot === null ? this.#unstableFrom - 1 : 0;
  }

  get snapshotIndex(): LogIndex {
    return this.#pendingSnapshot?.index ?? this.#storage.snapshotIndex();
  }

  get snapshotTerm(): Term {
    return this.#pendingSnapshot?.term ?? this.#storage.snapshotTerm();
  }

  get pendingSnapshot(): SnapshotMark | null {
    return this.#pendingSnapshot;
  }

  /** Returns an entry's term; null if the entry is compacted away or does not exist. */
  term(index: LogIndex): Term | null {
    if (index >= this.#unstableFrom)
      return this.#unstable[index - this.#unstableFrom]?.term ?? null;
    if (this.#pendingSnapshot !== null) {
      return index === this.#pendingSnapshot.index ? this.#pendingSnapshot.term : null;
    }
    return this.#storage.term(index);
  }

  /** True if a candidate's log is at least as up-to-date as ours (paper, section 5.4.1). */
  isUpToDate(lastLogTerm: Term, lastLogIndex: LogIndex): boolean {
    const own = { term: this.lastTerm, index: this.lastIndex };
    return isAtLeast({ term: lastLogTerm, index: lastLogIndex }, own);
  }

  /** Entries of [from, to) within the limits. At least one, unless the range is empty. */
  slice(from: LogIndex, to: LogIndex, bytesMax: number, countMax: number): readonly Entry[] {
    const end = Math.min(to, this.lastIndex + 1, from + countMax);
    if (from >= end) return [];
    if (from < this.#unstableFrom) {
      return this.#storage.entries(from, Math.min(end, this.#unstableFrom), bytesMax);
    }
    const result: Entry[] = [];
    let sizeBytes = 0;
    for (let index = from; index < end; index += 1) {
      const entry = this.#unstable[index - this.#unstableFrom];
      assert(entry !== undefined);
      sizeBytes += entry.data.length;
      if (result.length > 0 && sizeBytes > bytesMax) break;
      result.push(entry);
    }
    return result;
  }

  append(entries: readonly Entry[]): void {
    for (const entry of entries) {
      assert(entry.index === this.lastIndex + 1, 'a gap in the log');
      this.#unstable.push(entry);
      this.#configurations.append(entry);
    }
  }

  /**
   * Paper, figure 2, AppendEntries rules 3 and 4: keep the entries that already match. Replace the
   * first entry that differs and all entries after it. The caller has checked that the entry before
   * `entries` matches.
   */
  reconcile(entries: readonly Entry[]): void {
    const conflict = entries.findIndex((entry) => this.term(entry.index) !== entry.term);
    if (conflict === -1) return;
    const first = entries[conflict]?.index ?? 0;
    // Raft never replaces a committed entry, so crash rather than let the logs diverge.
    assert(first > this.#commitIndex, 'a committed entry would be truncated');
    this.#truncateFrom(first);
    this.append(entries.slice(conflict));
  }

  /** The largest index ≤ `index` whose term is ≤ `term`, for Raft's fast log backtracking. */
  lastIndexAtOrBelowTerm(index: LogIndex, term: Term): LogIndex {
    let candidate = Math.min(index, this.lastIndex);
    while (candidate > this.snapshotIndex) {
      const own = this.term(candidate);
      if (own === null || own <= term) break;
      candidate -= 1;
    }
    return candidate;
  }

  /** Moves the commit index forward, never back. */
  commitTo(index: LogIndex): void {
    if (index <= this.#commitIndex) return;
    assert(index <= this.lastIndex, 'commit beyond the end of the log');
    this.#commitIndex = index;
  }

  /** Replaces the whole log by a snapshot from the leader. */
  restore(index: LogIndex, term: Term, configuration: ConfigurationRecord): void {
    assert(index > this.#commitIndex, 'a snapshot would go back');
    this.#pendingSnapshot = { index, term, configuration };
    this.#configurations.restore(index, configurationOf(configuration));
    this.#unstable = [];
    this.#unstableFrom = index + 1;
    this.#writingTo = index;
    this.#commitIndex = index;
  }

  /** Returns the entries that must be written. The caller must call {@link written} afterwards. */
  takeUnstable(): readonly Entry[] {
    this.#configurations.compactTo(this.#storage.snapshotIndex());
    this.#writingTo = this.lastIndex;
    return this.#unstable.slice();
  }

  /**
   * Marks the entries from {@link takeUnstable} as durable up to `index`. Entries replaced during
   * the write stay unstable, because the disk got the old ones (docs/raft-pitfalls.md, 12).
   */
  written(index: LogIndex): void {
    const to = Math.min(index, this.#writingTo);
    if (to < this.#unstableFrom) return;
    this.#unstable = this.#unstable.slice(to - this.#unstableFrom + 1);
    this.#unstableFrom = to + 1;
  }

  /** Marks the snapshot at `index` as durable, unless another one has replaced it. */
  snapshotWritten(index: LogIndex): void {
    if (this.#pendingSnapshot?.index === index) this.#pendingSnapshot = null;
  }

  #readConfigurations(): void {
    const storage = this.#storage;
    const end = storage.lastIndex() + 1;
    for (let at = storage.snapshotIndex() + 1; at < end;) {
      const entries = storage.entries(at, end, SCAN_BYTES);
      assert(entries.length > 0);
      for (const entry of entries) this.#configurations.append(entry);
      at += entries.length;
    }
  }

  #truncateFrom(index: LogIndex): void {
    this.#configurations.truncateFrom(index);
    if (index >= this.#unstableFrom) this.#unstable.length = index - this.#unstableFrom;
    else {
      this.#unstable = [];
      this.#unstableFrom = index;
    }
    this.#writingTo = Math.min(this.#writingTo, index - 1);
  }
}
