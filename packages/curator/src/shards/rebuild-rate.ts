/** Averaging window of the rebuild rate. After this long without progress, the rate is 0. */
const WINDOW_MS = 60_000;

interface Sample {
  readonly atMs: number;
  readonly bytes: number;
}

/** The average shard rebuild rate over the last minute, not counting leading idle time. */
export class RebuildRate {
  #samples: readonly Sample[] = [];

  /** Adds a sample of the total bytes rebuilt, and returns the rate. Call it regularly. */
  bytesPerSecond(bytes: number, nowMs: number): number {
    const recent = [...this.#samples, { atMs: nowMs, bytes }].filter(
      ({ atMs }) => nowMs - atMs <= WINDOW_MS,
    );
    const begin = recent.findIndex((_sample, i) => recent[i + 1]?.bytes !== recent[0]?.bytes);
    this.#samples = recent.slice(Math.max(0, begin));
    const [first] = this.#samples;
    if (first === undefined || first.atMs === nowMs) return 0;
    return (1_000 * (bytes - first.bytes)) / (nowMs - first.atMs);
  }
}
