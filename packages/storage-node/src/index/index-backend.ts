import { rm } from 'node:fs/promises';

import type { AbstractLevel } from 'abstract-level';
import { Level } from 'level';

import { isLevelCorruption, openLevel, StoreError, syncLevel } from '@azimuth/common';

import { isSystemError } from '../disk/disk';

export type IndexDatabase = AbstractLevel<string | Buffer | Uint8Array, Buffer, Buffer>;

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
  /** Resolves when all earlier writes survive a power cut; see `syncLevel`. */
  sync(): Promise<void>;
  /** Deletes the database. The next `open` starts with an empty one. */
  destroy(): Promise<void>;
}

/**
 * True if another process uses the index. This is the only open error that must not cause a
 * rebuild.
 */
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
  #database: IndexDatabase | null = null;

  constructor(directory: string) {
    this.#directory = directory;
  }

  async open(): Promise<IndexDatabase> {
    const database = new Level<Buffer, Buffer>(this.#directory, {
      keyEncoding: 'buffer',
      valueEncoding: 'buffer',
    }) as IndexDatabase;
    await openLevel(database, { writeBufferSize: 16 * 1024 * 1024, cacheSize: 32 * 1024 * 1024 });
    this.#database = database;
    return database;
  }

  async sync(): Promise<void> {
    if (this.#database !== null) await syncLevel(this.#database);
  }

  async destroy(): Promise<void> {
    await rm(this.#directory, { recursive: true, force: true });
  }
}
