import { createHash } from 'node:crypto';
import { dirname, join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';

import { isResourceExhaustion, nullIfMissing } from '@azimuth/common';
import type { Clock, FileSystem, Logger } from '@azimuth/common';
import type { History } from '@azimuth/records';

import { NO_HISTORY } from './seen-history';

export const HISTORY_FILE_NAME = 'history';
const WRITE_INTERVAL_MS = 10_000;

interface HistoryFileOptions {
  readonly clusterId: string;
  readonly files: FileSystem;
  readonly clock: Clock;
  readonly logger: Logger;
  /** A file that proves the directory's disk is mounted. Nothing is written while it is missing. */
  readonly requiredName?: string | undefined;
}

/**
 * Persists in a directory the latest known position in the cluster's history, to detect rolled-back
 * metadata replicas. Losing the file loses only this protection.
 */
export class HistoryFile {
  /** The metadata log position that the file durably holds. Empty before `load` or a write. */
  durable = NO_HISTORY;
  readonly #path: string;
  readonly #options: HistoryFileOptions;
  #written = NO_HISTORY;
  #writtenMs = -Infinity;
  #writing: Promise<void> | null = null;

  constructor(directory: string, options: HistoryFileOptions) {
    this.#path = join(directory, HISTORY_FILE_NAME);
    this.#options = options;
  }

  /** Reads the saved Raft log position; `NO_HISTORY` if missing, corrupt or another cluster's. */
  read(): History {
    try {
      return this.#parse(this.#options.files.readFileSync(this.#path).toString());
    } catch (error) {
      if (isResourceExhaustion(error)) throw error;
      return NO_HISTORY;
    }
  }

  /** Like `read`, but asynchronous, for a disk that may hang. Rejects if the file is unreadable. */
  async load(): Promise<History> {
    const content = await this.#options.files.readFile(this.#path).catch(nullIfMissing);
    return (this.durable = this.#parse(content?.toString() ?? ''));
  }

  /**
   * Saves the Raft log position in the background, at most every 10 s. Saves at once if the term or
   * `history.committed` has changed, or if the position has just reached `markIndex`.
   */
  update(history: History, markIndex = 0): void {
    const isDue =
      (this.#written.index < markIndex && markIndex <= history.index) ||
      history.epochs.at(-1)?.id !== this.#written.epochs.at(-1)?.id ||
      !isDeepStrictEqual(history.committed, this.#written.committed) ||
      this.#options.clock.monotonicMs() - this.#writtenMs >= WRITE_INTERVAL_MS;
    if (isDue && this.#writing === null) void this.flush(history);
  }

  /** Writes `history` now. Logs a failure, and never rejects. */
  async flush(history: History): Promise<void> {
    while (this.#writing !== null) await this.#writing;
    const isStored = this.durable === this.#written && isDeepStrictEqual(history, this.#written);
    if (history.index === 0 || isStored) return;
    this.#written = history;
    this.#writtenMs = this.#options.clock.monotonicMs();
    await (this.#writing = this.#write(history));
    this.#writing = null;
  }

  async #write(history: History): Promise<void> {
    const text = JSON.stringify(history);
    const temporary = `${this.#path}.new`;
    const { requiredName } = this.#options;
    try {
      if (requiredName !== undefined)
        await this.#options.files.stat(join(dirname(this.#path), requiredName));
      await this.#options.files.writeFile(temporary, `${text}\n${this.#checksumOf(text)}\n`, {
        flush: true,
      });
      await this.#options.files.rename(temporary, this.#path);
      await this.#options.files.syncDirectory(dirname(this.#path));
      this.durable = history;
    } catch (error) {
      this.#options.logger.warn({ error, path: this.#path }, 'cannot record the history');
    }
  }

  #parse(content: string): History {
    const [text = '', checksum] = content.split('\n');
    return checksum === this.#checksumOf(text) ? (JSON.parse(text) as History) : NO_HISTORY;
  }

  #checksumOf(text: string): string {
    return createHash('sha256').update(this.#options.clusterId).update(text).digest('hex');
  }
}
