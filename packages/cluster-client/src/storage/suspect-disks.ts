import type { Clock } from '@azimuth/common';
import type { DiskId } from '@azimuth/placement';

const SUSPECT_MS_MIN = 2_000;
const SUSPECT_MS_MAX = 16_000;

interface Suspicion {
  readonly untilMs: number;
  readonly lengthMs: number;
}

/**
 * Disks that this process recently saw fail, and so tries last. Each process keeps its own list,
 * because the cluster map does not show partial network partitions. A disk's time on the list
 * doubles with each repeated failure, up to `SUSPECT_MS_MAX`.
 */
export class SuspectDisks {
  readonly #clock: Clock;
  readonly #suspicions = new Map<DiskId, Suspicion>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  report(diskId: DiskId): void {
    const nowMs = this.#clock.monotonicMs();
    const known = this.#suspicions.get(diskId);
    // Parallel requests fail together and count as one failure.
    if (known !== undefined && nowMs < known.untilMs) return;
    const isAgain = known !== undefined && nowMs < known.untilMs + SUSPECT_MS_MAX;
    const lengthMs = isAgain ? Math.min(known.lengthMs * 2, SUSPECT_MS_MAX) : SUSPECT_MS_MIN;
    this.#suspicions.set(diskId, { untilMs: nowMs + lengthMs, lengthMs });
  }

  forget(diskId: DiskId): void {
    this.#suspicions.delete(diskId);
  }

  has(diskId: DiskId): boolean {
    const known = this.#suspicions.get(diskId);
    return known !== undefined && this.#clock.monotonicMs() < known.untilMs;
  }
}
