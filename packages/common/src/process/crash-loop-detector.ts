import { dirname } from 'node:path';

import type { Clock } from '../clock';
import type { FileSystem } from '../files/file-system';
import type { Logger } from '../logger';
import type { Process } from './process';

/**
 * After this many consecutive crashes soon after startup, the local database is presumed corrupt
 * and discarded. Rebuilding it is slow, so a few kills in a row must not trigger that.
 */
export const CRASHES_MAX = 5;
/** Uptime that resets the crash count. A corrupt LevelDB crashes the process sooner than this. */
export const STABLE_MS = 30_000;

export interface CrashLoopDetectorOptions {
  readonly files: FileSystem;
  readonly process: Pick<Process, 'pid' | 'isRunning'>;
  readonly clock: Clock;
  readonly logger: Logger;
}

/**
 * Counts consecutive startups that crashed without an error or a stop request. A corrupt database
 * may abort the process by an uncatchable assertion at every startup. A high count tells the caller
 * to discard the database, so use this only for data that can be rebuilt.
 *
 * U1 A startup counts as a crash from before it opens anything until it has run for STABLE_MS, or
 *    has exited with an error or on request.
 * U2 Nothing is discarded while an earlier startup's process lives: it may have the database open.
 * U3 After a discard the count restarts at one, so the rebuilt database gets as many attempts.
 */
export class CrashLoopDetector {
  readonly #path: string;
  readonly #options: CrashLoopDetectorOptions;
  #cancel: (() => void) | null = null;

  /** @param path a file that lists the process id of each startup that counts as a crash */
  constructor(path: string, options: CrashLoopDetectorOptions) {
    this.#path = path;
    this.#options = options;
  }

  /** Runs `start`, passing true if it must discard its stored state because of repeated crashes. */
  async guard<Opened>(start: (isDue: boolean) => Promise<Opened>): Promise<Opened> {
    try {
      const opened = await start(await this.begin());
      void this.resetWhenStable();
      return opened;
    } catch (error) {
      await this.end();
      throw error;
    }
  }

  /** Records this startup. True in a crash loop: the caller must then discard its stored state. */
  async begin(): Promise<boolean> {
    const earlier = await this.#read();
    const { process } = this.#options;
    // Containers reuse pids, so an earlier startup with our own pid is not another live process.
    const isOtherAlive = (pid: number): boolean =>
      Number.isSafeInteger(pid) && pid > 0 && pid !== process.pid && process.isRunning(pid);
    const isDue = earlier.length >= CRASHES_MAX && !earlier.some(isOtherAlive);
    const starts = isDue ? [process.pid] : [...earlier, process.pid];
    // Only warn: a full disk must not keep the node from starting.
    await this.#write(starts).catch((error: unknown) => this.#warn(error));
    return isDue;
  }

  /** Resets the crash count after STABLE_MS. Call once, when everything is open. Never rejects. */
  async resetWhenStable(): Promise<void> {
    await new Promise<void>((resolve) => {
      this.#cancel = this.#options.clock.schedule(STABLE_MS, resolve);
    });
    await this.end();
  }

  /** Resets the crash count without blocking the event loop. Idempotent; never rejects. */
  async end(): Promise<void> {
    this.#cancel?.();
    await this.#options.files
      .rm(this.#path, { force: true })
      .catch((error: unknown) => this.#warn(error));
  }

  /** Resets the crash count synchronously, for a process that is about to exit. */
  reset(): void {
    this.#cancel?.();
    try {
      this.#options.files.rmSync(this.#path, { force: true });
    } catch (error) {
      this.#warn(error);
    }
  }

  async #read(): Promise<number[]> {
    const content = await this.#options.files.readFile(this.#path).catch(() => '');
    const lines = content.toString().split('\n');
    return lines.filter((line) => line !== '').map(Number);
  }

  async #write(starts: readonly number[]): Promise<void> {
    await this.#options.files.mkdir(dirname(this.#path), { recursive: true });
    await this.#options.files.writeFile(this.#path, starts.map((pid) => `${pid}\n`).join(''), {
      flush: true,
    });
    await this.#options.files.syncDirectory(dirname(this.#path));
  }

  #warn(error: unknown): void {
    const { logger } = this.#options;
    logger.warn({ path: this.#path, error }, 'cannot update the record of recent startups');
  }
}
