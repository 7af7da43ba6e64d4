import { onAbort } from '@azimuth/common';
import type { Clock, Logger, Random } from '@azimuth/common';
import type { DiskId, DiskState } from '@azimuth/placement';

import type { ShardStoreStatistics } from './store/shard-store';

export const REOPEN_PAUSE_MS = 30_000;

const REASONS = {
  damage: 'shard index is damaged; opening the disk again',
  unmount: 'the path no longer leads to its disk; check the mount',
  space: 'shard index had run out of space or descriptors; opening the disk again',
};

/** What a node knows about a disk that it has had open. */
export interface DiskReport {
  readonly path: string;
  readonly diskId: DiskId;
  /** Changes each time the disk is opened, because its index may have been rebuilt. */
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
  readonly isIndexDamaged: boolean;
  readonly onIndexDamaged: () => void;
  /** The path no longer leads to the disk. */
  readonly onUnmounted: () => void;
  /** The index has space and descriptors again. */
  readonly onSpaceFreed: () => void;
}

export interface DiskKeeperOptions {
  readonly path: string;
  open(opening: Opening): Promise<OpenDisk>;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
}

/**
 * Keeps one disk open, whatever the other disks do. It tries again when the disk does not open, and
 * opens it anew for one of the `REASONS`. Meanwhile, and while it hangs, the disk is `down`.
 */
export class DiskKeeper {
  /** Settles with the first attempt to open the disk. */
  readonly firstAttempt: Promise<void>;
  readonly #options: DiskKeeperOptions;
  readonly #stop = new AbortController();
  #running: Promise<void> = Promise.resolve();
  #last: { readonly disk: OpenDisk; readonly openingId: string } | null = null;
  #isOpen = false;

  constructor(options: DiskKeeperOptions) {
    this.#options = options;
    this.firstAttempt = new Promise((resolve, reject) => {
      this.#running = this.#run(resolve, reject);
    });
    this.firstAttempt.catch(() => undefined);
  }

  get isServing(): boolean {
    return this.#isOpen && this.#last?.disk.isHung() === false;
  }

  /** Null until the disk has opened once. */
  report(): DiskReport | null {
    if (this.#last === null) return null;
    const { disk, openingId } = this.#last;
    const statistics = { ...disk.statistics(), ...(!this.isServing && { state: 'down' as const }) };
    return { path: this.#options.path, diskId: disk.diskId, openingId, statistics };
  }

  /** Never rejects. It never resolves while the disk hangs. */
  close(): Promise<void> {
    this.#stop.abort();
    return this.#running;
  }

  async #run(onOpened: () => void, onFailed: (error: unknown) => void): Promise<void> {
    const { path, clock, random, logger } = this.#options;
    const stopped = this.#stop.signal;
    let isIndexDamaged = false;
    for (let isFirst = true; !stopped.aborted; isFirst = false) {
      const reopen = new AbortController();
      try {
        const disk = await this.#options.open({
          isFirst,
          isIndexDamaged,
          onIndexDamaged: () => reopen.abort(REASONS.damage),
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
        isIndexDamaged = reopen.signal.reason === REASONS.damage;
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
