/** The shortest gap between two samples that counts as a stall of the sampling process. */
const STALL_MS_MIN = 1_000;

/**
 * Sums the time that a soak test's processes wait for a CPU on their shared machine. Availability
 * deadlines assume that neither servers nor clients ever wait for one. Pure.
 */
export class StarvationMeter {
  #last: { readonly atMs: number; readonly delaysMs: ReadonlyMap<number, number> } | undefined;
  #totalMs = 0;

  /**
   * Adds the time since the last sample that the most starved process has waited for a core. After
   * a stall of the sampling process, it adds all of that time.
   *
   * @param delaysMs by process id, how long the process has waited in a run queue since its start
   * @returns the total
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
