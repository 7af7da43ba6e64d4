import { rm } from 'node:fs/promises';

import type { AbstractLevel } from 'abstract-level';
import { Level } from 'level';

import { isLevelCorruption, openLevel, StoreError, syncLevel, WriteBuffer } from '@azimuth/common';

import { isSystemError } from '../disk/disk';
import { SyncedLogs } from './synced-logs';

/** The largest takes about 300,000 shards. A start after a crash replays it. */
const WRITE_BUFFER = { minBytes: 4 * 1024 * 1024, maxBytes: 64 * 1024 * 1024 };
const CACHE_BYTES = 32 * 1024 * 1024;

export type IndexDatabase = AbstractLevel<string | Buffer | Uint8Array, Buffer, Buffer>;

/** A method of `classic-level` that the types of `level` do not have. */
interface DestroyingLevel {
  destroy(directory: string): Promise<void>;
}

/**
 * Storage of the shard index. The index may be lost or wrong at any time, because it can be rebuilt
 * from the segments.
 */
export interface IndexBackend {
  /**
   * Opens the database. Rejects if it does not open, with `LEVEL_LOCKED` in the error's causes if
   * another process uses it.
   */
  open(): Promise<IndexDatabase>;
  /**
   * Resolves when all earlier writes survive a power cut.
   *
   * @param isFlushed true leaves nothing in a log. That is needed after a failed write or sync.
   */
  sync(isFlushed: boolean): Promise<void>;
  /** Deletes the database, so that the next `open` finds it empty. If locked, rejects as `open`. */
  destroy(): Promise<void>;
}

/** True if another process uses the index. That must not cause a rebuild. */
export function isLockedError(error: unknown): boolean {
  let current = error;
  while (typeof current === 'object' && current !== null) {
    if (isSystemError(current, 'LEVEL_LOCKED')) return true;
    current = 'cause' in current ? current.cause : null;
  }
  return false;
}

/** Throws a corruption error of LevelDB as our own STATE_CORRUPT, and other errors unchanged. */
export function throwNamed(error: unknown): never {
  if (!isLevelCorruption(error)) throw error;
  throw new StoreError('STATE_CORRUPT', { store: 'shard index' }, error);
}

export class LevelIndexBackend implements IndexBackend {
  readonly #directory: string;
  #opened: { readonly database: IndexDatabase; readonly logs: SyncedLogs } | null = null;

  constructor(directory: string) {
    this.#directory = directory;
  }

  async open(): Promise<IndexDatabase> {
    const logs = new SyncedLogs(this.#directory);
    await logs.verify();
    const database = new Level<Buffer, Buffer>(this.#directory, {
      keyEncoding: 'buffer',
      valueEncoding: 'buffer',
    }) as IndexDatabase;
    const writeBufferSize = WriteBuffer.backstopBytes(WRITE_BUFFER);
    try {
      await openLevel(database, { writeBufferSize, cacheSize: CACHE_BYTES });
      await logs.verifyReplay();
    } catch (error) {
      // It may have failed after it took its lock.
      await database.close();
      throw error;
    }
    const buffer = WriteBuffer.of(database, WRITE_BUFFER);
    database.on(
      'write',
      (operations: Parameters<WriteBuffer['add']>[0]) => void buffer.add(operations),
    );
    this.#opened = { database, logs };
    return database;
  }

  async sync(isFlushed: boolean): Promise<void> {
    if (this.#opened === null) return;
    const { database, logs } = this.#opened;
    if (isFlushed) await syncLevel(database);
    else await logs.sync().catch(() => syncLevel(database));
  }

  async destroy(): Promise<void> {
    // Only LevelDB can take its lock. It leaves our own file, and those that damage has made.
    await (Level as unknown as DestroyingLevel).destroy(this.#directory).catch((error: unknown) => {
      if (isLockedError(error)) throw error;
    });
    await rm(this.#directory, { recursive: true, force: true });
  }
}
