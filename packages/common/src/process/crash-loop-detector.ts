import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { dirname } from 'node:path';

import type { Clock } from '../clock';
import { syncDirectory } from '../files/durable-file';
import type { Logger } from '../logger';

/** After this many early crashes in a row, the next start discards the store. */
const CRASHES_MAX = 2;
/** Damage that LevelDB finds after the start, mostly in compaction, shows within this time. */
export const STABLE_MS = 30_000;

export interface CrashLoopDetectorOptions {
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
  async guard<Opened>(open: (isDue: boolean) => Promise<Opened>): Promise<Opened> {
    try {
      const opened = await open(this.begin());
      void this.resetWhenStable();
      return opened;
    } catch (error) {
      this.reset();
      throw error;
    }
  }

  /** Counts this start durably. True when the caller must discard the store before it opens it. */
  begin(): boolean {
    const earlier = this.#read();
    const isDue = earlier.length >= CRASHES_MAX && !earlier.some(isOtherAlive);
    const starts = isDue ? [process.pid] : [...earlier, process.pid];
    // A full disk must not stop a node. In that case this start is not counted.
    this.#attempt(() => {
      mkdirSync(dirname(this.#path), { recursive: true });
      writeFileSync(this.#path, starts.map((pid) => `${pid}\n`).join(''), { flush: true });
      syncDirectory(dirname(this.#path));
    });
    return isDue;
  }

  /** Call this once, when everything is open: the count ends after STABLE_MS. Never rejects. */
  async resetWhenStable(): Promise<void> {
    await new Promise<void>((resolve) => {
      this.#cancel = this.#options.clock.schedule(STABLE_MS, resolve);
    });
    // Not synchronously: the process is serving by now, and this disk may hang.
    await rm(this.#path, { force: true }).catch((error: unknown) => this.#warn(error));
  }

  /** Ends the count. Safe to call twice. */
  reset(): void {
    this.#cancel?.();
    this.#cancel = null;
    this.#attempt(() => rmSync(this.#path, { force: true }));
  }

  #read(): number[] {
    try {
      const lines = readFileSync(this.#path, 'utf8').split('\n');
      return lines.filter((line) => line !== '').map(Number);
    } catch {
      return [];
    }
  }

  #attempt(action: () => void): void {
    try {
      action();
    } catch (error) {
      this.#warn(error);
    }
  }

  #warn(error: unknown): void {
    const { logger } = this.#options;
    logger.warn({ path: this.#path, error }, 'cannot update the record of recent starts');
  }
}

/** In a container every start may have the same process id, so our own id proves nothing. */
function isOtherAlive(pid: number): boolean {
  if (!Number.isSafeInteger(pid) || pid <= 0 || pid === process.pid) return false;
  try {
    process.kill(pid, 0);
    return true;
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'EPERM';
  }
}
