import { addTo, FairSemaphore } from '@azimuth/common';

/** With those of its backups and of LevelDB's upkeep, a disk then keeps at most 16 I/O threads. */
export const DISK_OPERATIONS_MAX = 12;
/** A disk hangs when one of its operations has run for this many beats of a second. */
export const HUNG_BEATS = 10;

/**
 * Runs the operations of one disk. So the disk cannot take all I/O threads of the process, and the
 * node knows when it hangs. It counts beats and reads no clock, because a process that was paused
 * must not blame its disks.
 */
export class DiskQueue {
  readonly #threads = new FairSemaphore({ permits: DISK_OPERATIONS_MAX });
  /** The number of running operations, by the beat in which they began. Oldest first. */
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
