import type { LogReader } from '../core/log-view';
import type { ConfigurationRecord, Entry, LogIndex } from '../core/message';
import type { HardState, SnapshotMark } from '../core/ready';

/** The data of one group that must become durable: the persistent part of a `Ready`. */
export interface GroupWrite {
  readonly group: string;
  readonly hardState: HardState | null;
  /**
   * A durable snapshot after which the log now starts. Later entries stay only if the log's entry
   * at the snapshot's index has the same term.
   */
  readonly snapshot: SnapshotMark | null;
  /** Contiguous entries to persist. They replace the log from the first one's index on. */
  readonly entries: readonly Entry[];
}

/** Where a Raft log starts, and the membership there: null until the first startup records it. */
export type StartMark = Omit<SnapshotMark, 'configuration'> & {
  readonly configuration: ConfigurationRecord | null;
};

/** Fills in the Raft membership at a log's start, if missing, from a snapshot at the same index. */
export function withConfiguration(start: StartMark, mark: SnapshotMark): StartMark {
  const isFirst = start.configuration === null && start.index === mark.index;
  return isFirst ? { ...start, configuration: mark.configuration } : start;
}

export interface GroupLog extends LogReader {
  /** The configuration at the start of the log. Null when none was recorded. */
  snapshotConfiguration(): ConfigurationRecord | null;

  hardState(): HardState;
  /** The size of the entries after `index`. Default: of all entries. */
  sizeBytes(index?: LogIndex): number;
}
