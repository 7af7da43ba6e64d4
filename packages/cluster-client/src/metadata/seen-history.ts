import { recoveryEpochOf } from '@azimuth/records';
import type { History } from '@azimuth/records';

export const NO_HISTORY: History = { epochs: [], index: 0 };

/**
 * The newest part of the cluster's history that a process has seen. Its sessions show it to the
 * metadata nodes, and a node without it does not answer. So the process never follows an old copy.
 */
export class SeenHistory {
  current = NO_HISTORY;
  /** Objects have changed before this index of `root`, so the disks should record it soon. */
  markIndex = 0;

  /** What the process had seen before it learned of a recovery. */
  superseded: History | null = null;
  /** Called after a recovery has superseded what the process had seen. */
  onRecovery: () => void = () => undefined;
  readonly #listeners = new Set<() => void>();

  /** Calls `listener` after each advance and mark, until the returned function is called. */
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

  /** Keeps the end of `history` if it is newer. A later recovery epoch is newer at any index. */
  advance(history: History | undefined): void {
    if (history === undefined) return;
    const before = this.current;
    const recoveries = recoveryEpochOf(history) - this.recoveryEpoch;
    if (recoveries < 0 || (recoveries === 0 && history.index <= before.index)) return;
    // A recovery names no time, and neither does a node of an earlier build right after its start.
    const { epochs, index, timeMs = before.timeMs } = history;
    this.current = { epochs: epochs.slice(-1), index, timeMs };
    for (const listener of this.#listeners) listener();
    if (recoveries === 0 || before.index === 0) return;
    this.superseded = before;
    this.onRecovery();
  }
}
