/** The shortest gap between two samples that counts as a stall of the sampling process. */
const STALL_MS_MIN = 1_000;

/** Sums the time that a soak test's processes wait for a CPU on their shared machine. Pure. */
export class StarvationMeter {
  #last: { readonly atMs: number; readonly delaysMs: ReadonlyMap<number, number> } | undefined;
  #totalMs = 0;

  /**
   * Adds the longest CPU wait of any process since the last sample, and returns the total. If the
   * sampling process itself has stalled, it adds the whole interval.
   *
   * @param delaysMs by process id, how long the process has waited in a run queue since its start
   */
  sample(atMs: number, delaysMs: ReadonlyMap<number, number>): number {
    const last = this.#last ?? { atMs, delaysMs };
    const gapMs = atMs - last.atMs;
    const waitsMs = [...delaysMs].map(([pid, ms]) => ms - (last.delaysMs.get(pid) ?? ms));
    this.#totalMs += gapMs >= STALL_MS_MIN ? gapMs : Math.min(gapMs, Math.max(0, ...waitsMs));
    this.#last = { atMs, delaysMs };
    return this.#totalMs;
  }
}
