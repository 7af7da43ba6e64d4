import { dirname } from 'node:path';

import type { Clock } from '../clock';
import type { FileSystem } from '../files/file-system';
import type { Logger } from '../logger';
import type { Process } from './process';

/**
 * After this many early crashes in a row, the next start discards the store. The rebuild of a large
 * one takes long, so a few kills in a row must not cause it.
 */
export const CRASHES_MAX = 5;
/** Damage that LevelDB finds after the start, mostly in compaction, shows within this time. */
export const STABLE_MS = 30_000;

export interface CrashLoopDetectorOptions {
  readonly files: FileSystem;
  readonly process: Pick<Process, 'pid' | 'isRunning'>;
  readonly clock: Clock;
  readonly logger: Logger;
}

/**
 * Counts the starts of a process that ended without an error or a request to stop. A store that
 * finds damage may abort the whole process by an assertion, and would do so again at every start.
 * The process cannot catch this, but the next start can know of it from the count. Use this only
 * for data that can be rebuilt.
 *
 * U1 A start counts from before it opens anything until it has run for STABLE_MS, or has ended by
 *    an error or on request. A process that ends in one of these ways was not aborted.
 * U2 Nothing is discarded while another counted process is alive, because it may have the store
 *    open.
 * U3 After a discard the count starts again at one, so the rebuilt store gets as many starts as
 *    before.
 */
export class CrashLoopDetector {
  readonly #path: string;
  readonly #options: CrashLoopDetectorOptions;
  #cancel: (() => void) | null = null;

  /** `path` names a file with one line for each start: its process id. */
  constructor(path: string, options: CrashLoopDetectorOptions) {
    this.#path = path;
    this.#options = options;
  }

  /** Counts a start that runs `open`. With `isDue`, that must discard the store first. */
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

  /** Counts this start durably. True when the caller must discard the store before it opens it. */
  async begin(): Promise<boolean> {
    const earlier = await this.#read();
    const { process } = this.#options;
    // In a container every start may have the same process id, so our own id proves nothing.
    const isOtherAlive = (pid: number): boolean =>
      Number.isSafeInteger(pid) && pid > 0 && pid !== process.pid && process.isRunning(pid);
    const isDue = earlier.length >= CRASHES_MAX && !earlier.some(isOtherAlive);
    const starts = isDue ? [process.pid] : [...earlier, process.pid];
    // A full disk must not stop a node. In that case this start is not counted.
    await this.#write(starts).catch((error: unknown) => this.#warn(error));
    return isDue;
  }

  /** Call this once, when everything is open: the count ends after STABLE_MS. Never rejects. */
  async resetWhenStable(): Promise<void> {
    await new Promise<void>((resolve) => {
      this.#cancel = this.#options.clock.schedule(STABLE_MS, resolve);
    });
    await this.end();
  }

  /** Ends the count. Safe to call twice. Never rejects, and does not block on a disk that hangs. */
  async end(): Promise<void> {
    this.#cancel?.();
    await this.#options.files
      .rm(this.#path, { force: true })
      .catch((error: unknown) => this.#warn(error));
  }

  /** Like `end`, for a process that is about to exit. */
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
    logger.warn({ path: this.#path, error }, 'cannot update the record of recent starts');
  }
}
