import { recoveryEpochOf } from '@azimuth/records';
import type { History } from '@azimuth/records';

export const NO_HISTORY: History = { epochs: [], index: 0 };

/**
 * The newest metadata log position that this process has seen. It is sent to the metadata nodes,
 * and one whose log lacks it refuses to serve us. So we never read from a rolled-back replica.
 */
export class SeenHistory {
  current = NO_HISTORY;
  /**
   * Index of the last `MarkHistory` entry, a no-op added to the root Raft log after object writes.
   * When it changes, the server saves its log position to disk at once. A log that later ends
   * before that position was rolled back, and may have lost those writes.
   */
  markIndex = 0;

  /** The last log position that this process saw before a disaster recovery replaced the log. */
  superseded: History | null = null;
  /** Called when a disaster recovery has replaced the metadata log that this process followed. */
  onRecovery: () => void = () => undefined;
  readonly #listeners = new Set<() => void>();

  /** Calls `listener` when the tracked Raft log positions change. Returns the unsubscriber. */
  listen(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  get recoveryEpoch(): number {
    return recoveryEpochOf(this.current);
  }

  mark(index: number): void {
    if (index === this.markIndex) return;
    this.markIndex = index;
    for (const listener of this.#listeners) listener();
  }

  /** Sets `current` to `history` if that is newer: by disaster recovery count, then log index. */
  advance(history: History | undefined): void {
    if (history === undefined) return;
    const before = this.current;
    const recoveries = recoveryEpochOf(history) - this.recoveryEpoch;
    if (recoveries < 0 || (recoveries === 0 && history.index <= before.index)) return;
    const { epochs, index, timeMs = before.timeMs } = history;
    this.current = { epochs: epochs.slice(-1), index, timeMs };
    for (const listener of this.#listeners) listener();
    if (recoveries === 0 || before.index === 0) return;
    this.superseded = before;
    this.onRecovery();
  }
}
