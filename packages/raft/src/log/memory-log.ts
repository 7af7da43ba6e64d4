import { assert } from '@azimuth/common';

import type { ConfigurationRecord, Entry, LogIndex, Term } from '../core/message';
import { INITIAL_HARD_STATE } from '../core/ready';
import type { HardState, SnapshotMark } from '../core/ready';
import { withConfiguration } from './log-storage';
import type { GroupLog, GroupWrite, StartMark } from './log-storage';

/** One Raft group's log in memory: a reference model for the WAL, and storage for other tests. */
export class MemoryGroupLog implements GroupLog {
  #entries: Entry[] = [];
  #snapshot: StartMark = { index: 0, term: 0, configuration: null };
  #hardState: HardState = INITIAL_HARD_STATE;

  hardState(): HardState {
    return this.#hardState;
  }

  sizeBytes(after = 0): number {
    return this.#entries.reduce(
      (sum, { index, data }) => sum + (index > after ? data.length : 0),
      0,
    );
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
    return this.#snapshot.index + this.#entries.length;
  }

  term(index: LogIndex): Term | null {
    if (index === this.#snapshot.index) return this.#snapshot.term;
    return this.#entries[index - this.#snapshot.index - 1]?.term ?? null;
  }

  entries(from: LogIndex, to: LogIndex, bytesMax: number): readonly Entry[] {
    assert(from > this.#snapshot.index && to <= this.lastIndex() + 1, 'entries out of range');
    const result: Entry[] = [];
    let sizeBytes = 0;
    for (const entry of this.#entries.slice(
      from - this.#snapshot.index - 1,
      to - this.#snapshot.index - 1,
    )) {
      sizeBytes += entry.data.length;
      if (result.length > 0 && sizeBytes > bytesMax) break;
      result.push(entry);
    }
    return result;
  }

  apply(write: GroupWrite): void {
    if (write.hardState !== null) this.#hardState = write.hardState;
    if (write.snapshot !== null) this.#setSnapshot(write.snapshot);
    const first = write.entries[0];
    if (first === undefined) return;
    assert(first.index > this.#snapshot.index && first.index <= this.lastIndex() + 1);
    this.#entries.length = first.index - this.#snapshot.index - 1;
    this.#entries.push(...write.entries);
  }

  forget(configuration: ConfigurationRecord): void {
    const repairIndex = Math.max(1, this.#hardState.repairIndex, this.lastIndex());
    this.#hardState = { ...this.#hardState, repairIndex };
    this.#entries = [];
    // Keep the Raft membership: a node that forgot its peers could take itself for a quorum.
    this.#snapshot = { index: 0, term: 0, configuration };
  }

  #setSnapshot(mark: SnapshotMark): void {
    if (mark.index <= this.#snapshot.index) {
      this.#snapshot = withConfiguration(this.#snapshot, mark);
      return;
    }
    const isKept = this.term(mark.index) === mark.term;
    this.#entries = isKept ? this.#entries.slice(mark.index - this.#snapshot.index) : [];
    this.#snapshot = mark;
  }
}
