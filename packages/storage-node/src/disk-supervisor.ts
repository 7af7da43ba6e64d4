import { onAbort } from '@azimuth/common';
import type { Clock, Logger, Random } from '@azimuth/common';
import type { DiskId, DiskState } from '@azimuth/placement';

import type { ShardStoreStatistics } from './store/shard-store';

export const REOPEN_PAUSE_MS = 30_000;

const REASONS = {
  corruption: 'shard index is corrupt; opening the disk again',
  unmount: 'the path no longer leads to its disk; check the mount',
  space: 'shard index had run out of space or descriptors; opening the disk again',
};

export interface DiskReport {
  readonly path: string;
  readonly diskId: DiskId;
  /** A random id that changes each time the disk is opened, as its index may have been rebuilt. */
  readonly openingId: string;
  readonly statistics: Omit<ShardStoreStatistics, 'state'> & {
    readonly state: Exclude<DiskState, 'lost'>;
  };
}

export interface OpenDisk {
  readonly diskId: DiskId;
  statistics(): ShardStoreStatistics;
  isHung(): boolean;
  close(): Promise<void>;
}

export interface Opening {
  readonly isFirst: boolean;
  readonly isIndexCorrupt: boolean;
  readonly onIndexCorrupt: () => void;
  /** Called when the disk is no longer mounted at its path. */
  readonly onUnmounted: () => void;
  /** Called when the shard index has disk space and file descriptors again. */
  readonly onSpaceFreed: () => void;
}

export interface DiskSupervisorOptions {
  readonly path: string;
  open(opening: Opening): Promise<OpenDisk>;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
}

/**
 * Keeps one disk open: retries a failed open, and reopens it if it was unmounted, or its index is
 * corrupt or ran out of space or descriptors. A disk that is closed or hangs is `down`.
 */
export class DiskSupervisor {
  /** Settles with the first attempt to open the disk. */
  readonly firstAttempt: Promise<void>;
  readonly #options: DiskSupervisorOptions;
  readonly #stop = new AbortController();
  #running: Promise<void> = Promise.resolve();
  #last: { readonly disk: OpenDisk; readonly openingId: string } | null = null;
  #isOpen = false;

  constructor(options: DiskSupervisorOptions) {
    this.#options = options;
    this.firstAttempt = new Promise((resolve, reject) => {
      this.#running = this.#run(resolve, reject);
    });
    this.firstAttempt.catch(() => undefined);
  }

  get isServing(): boolean {
    return this.#isOpen && this.#last?.disk.isHung() === false;
  }

  /** Returns the disk's id and statistics; null until it has opened once. */
  report(): DiskReport | null {
    if (this.#last === null) return null;
    const { disk, openingId } = this.#last;
    const statistics = { ...disk.statistics(), ...(!this.isServing && { state: 'down' as const }) };
    return { path: this.#options.path, diskId: disk.diskId, openingId, statistics };
  }

  /** Closes the disk. Never rejects, and never resolves while the disk hangs. */
  close(): Promise<void> {
    this.#stop.abort();
    return this.#running;
  }

  async #run(onOpened: () => void, onFailed: (error: unknown) => void): Promise<void> {
    const { path, clock, random, logger } = this.#options;
    const stopped = this.#stop.signal;
    let isIndexCorrupt = false;
    for (let isFirst = true; !stopped.aborted; isFirst = false) {
      const reopen = new AbortController();
      try {
        const disk = await this.#options.open({
          isFirst,
          isIndexCorrupt,
          onIndexCorrupt: () => reopen.abort(REASONS.corruption),
          onUnmounted: () => reopen.abort(REASONS.unmount),
          onSpaceFreed: () => reopen.abort(REASONS.space),
        });
        this.#last = { disk, openingId: random.bytes(8).toString('hex') };
        this.#isOpen = true;
        onOpened();
        await new Promise<void>((resolve) => {
          for (const signal of [stopped, reopen.signal]) onAbort(signal, resolve);
        });
        this.#isOpen = false;
        isIndexCorrupt = reopen.signal.reason === REASONS.corruption;
        if (reopen.signal.aborted) logger.error({ path }, String(reopen.signal.reason));
        await disk.close();
      } catch (error) {
        logger.error({ path, error }, 'cannot open a disk; it is down');
        onFailed(error);
        await clock.sleep(REOPEN_PAUSE_MS, stopped).catch(() => undefined);
      }
    }
  }
}
