import { recoveryEpochOf } from '@azimuth/records';
import type { History } from '@azimuth/records';

export const NO_HISTORY: History = { epochs: [], index: 0 };

/**
 * The newest position in the cluster's history that this process has seen. Sessions present it to
 * the metadata nodes, which refuse if they lack it. So we never follow a rolled-back replica.
 */
export class SeenHistory {
  current = NO_HISTORY;
  /** A root log index that the disks should persist soon, because objects changed before it. */
  markIndex = 0;

  /** The history that this process had seen before a metadata recovery replaced it. */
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

  /** Adopts the position of `history` if it is newer. A later recovery epoch wins at any index. */
  advance(history: History | undefined): void {
    if (history === undefined) return;
    const before = this.current;
    const recoveries = recoveryEpochOf(history) - this.recoveryEpoch;
    if (recoveries < 0 || (recoveries === 0 && history.index <= before.index)) return;
    // Keep the last known time: a recovery sends none, nor does an older build just after startup.
    const { epochs, index, timeMs = before.timeMs } = history;
    this.current = { epochs: epochs.slice(-1), index, timeMs };
    for (const listener of this.#listeners) listener();
    if (recoveries === 0 || before.index === 0) return;
    this.superseded = before;
    this.onRecovery();
  }
}
