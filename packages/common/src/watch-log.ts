/**
 * Number of changes kept for watchers. A watcher that is further behind gets the whole document.
 */
const CHANGES_MAX = 10_000;

interface Change {
  readonly index: number;
  readonly kind: string;
  readonly name: string;
}

/**
 * Remembers the names of recently changed records, with the log index of each change. A watcher
 * that is behind is sent the current content of these records, not each intermediate value.
 */
export class WatchLog {
  #changes: Change[] = [];
  /** `#changes` has every change after this log index. Earlier ones may have been dropped. */
  #completeAfter = 0;
  #waiting = new Set<() => void>();

  restart(index: number): void {
    this.#changes = [];
    this.#completeAfter = index;
    this.wake();
  }

  add(index: number, kind: string, name: string): void {
    this.#changes.push({ index, kind, name });
    if (this.#changes.length > 2 * CHANGES_MAX) {
      const dropped = this.#changes[this.#changes.length - CHANGES_MAX - 1] as Change;
      this.#changes = this.#changes.slice(-CHANGES_MAX);
      this.#completeAfter = dropped.index;
    }
  }

  /** Names of the records changed after log `index`, by kind; null if that is too far back. */
  since(index: number): ReadonlyMap<string, ReadonlySet<string>> | null {
    if (index < this.#completeAfter) return null;
    const changed = new Map<string, Set<string>>();
    for (let position = this.#changes.length - 1; position >= 0; position -= 1) {
      const change = this.#changes[position] as Change;
      if (change.index <= index) break;
      const names = changed.get(change.kind) ?? new Set();
      changed.set(change.kind, names.add(change.name));
    }
    return changed;
  }

  /** Calls `callback` once, after the next change. The returned function cancels this. */
  onChange(callback: () => void): () => void {
    this.#waiting.add(callback);
    return () => {
      this.#waiting.delete(callback);
    };
  }

  wake(): void {
    const waiting = this.#waiting;
    this.#waiting = new Set();
    for (const callback of waiting) callback();
  }
}
