import { addTo, FairSemaphore } from '@azimuth/common';

/** Concurrent operations per disk. With backups and LevelDB, it uses at most 16 I/O threads. */
export const DISK_OPERATIONS_MAX = 12;
/** A disk counts as hung when one of its operations has run for this many one-second ticks. */
export const HUNG_BEATS = 10;

/**
 * Limits one disk's concurrent operations, so that it cannot take all I/O threads, and detects
 * hangs. It counts timer ticks instead of reading a clock, so a paused process blames no disk.
 */
export class DiskQueue {
  readonly #threads = new FairSemaphore({ permits: DISK_OPERATIONS_MAX });
  /** The number of running operations, by the second in which they began. Oldest first. */
  readonly #running = new Map<number, number>();
  #beat = 0;

  get isHung(): boolean {
    const [oldest = this.#beat] = this.#running.keys();
    return this.#beat - oldest >= HUNG_BEATS;
  }

  beat(): void {
    this.#beat += 1;
  }

  run<T>(work: () => Promise<T>): Promise<T> {
    return this.#threads.run(async () => {
      const beat = this.#beat;
      addTo(this.#running, beat);
      try {
        return await work();
      } finally {
        if (this.#running.get(beat) === 1) this.#running.delete(beat);
        else addTo(this.#running, beat, -1);
      }
    });
  }
}
