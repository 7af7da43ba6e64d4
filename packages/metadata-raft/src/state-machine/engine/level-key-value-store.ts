import { closeSync, existsSync, fsyncSync, mkdirSync, openSync, rmSync } from 'node:fs';
import { dirname, join } from 'node:path';

import { hasCode, StoreError, syncDirectory, syncLevel } from '@azimuth/common';
import { Level } from 'level';

import type {
  Checkpoints,
  KeyRange,
  KeyValueOperation,
  KeyValueStore,
  RangeReader,
} from './key-value-store';
import { LevelCheckpoints } from './level-checkpoints';

const DAMAGED_MARK_NAME = 'DAMAGED';
const BUFFER_ENCODING = { keyEncoding: 'buffer', valueEncoding: 'buffer' } as const;
const WRITE_BUFFER_BYTES = 16 * 1024 * 1024;
const CACHE_BYTES = 64 * 1024 * 1024;
const RANGE_CACHE_BYTES = 1024 * 1024;
const EVERYTHING = { from: Buffer.from([0x00]), to: Buffer.alloc(6, 0xff) };

/** The API of classic-level that the type of `level` does not declare. */
type CompactingLevel = Level<Buffer, Buffer> & {
  compactRange(from: Buffer, to: Buffer): Promise<void>;
};

/**
 * A `level` store in a directory. It is synced only when it is closed: see {@link KeyValueStore}. A
 * store that cannot be opened, or that is marked as damaged, is removed and created again.
 */
export class LevelKeyValueStore implements KeyValueStore {
  readonly #directory: string;
  readonly #writeBufferBytes: number;
  #database: Level<Buffer, Buffer>;
  #compacting: Promise<unknown> | null = null;
  #isDamaged = false;
  /** True from `reclaim` until the next snapshot, whose checkpoint would keep replaced tables. */
  #isShortOfRoom = false;

  private constructor(
    directory: string,
    writeBufferBytes: number,
    database: Level<Buffer, Buffer>,
  ) {
    this.#directory = directory;
    this.#writeBufferBytes = writeBufferBytes;
    this.#database = database;
  }

  /**
   * Opens `directory`, which is created if absent. `onDiscard` receives the reason when old content
   * was removed. LevelDB keeps up to twice `writeBufferBytes` in memory. With a larger buffer it
   * rewrites records less often.
   */
  static async open(
    directory: string,
    onDiscard: (reason: string) => void,
    writeBufferBytes = WRITE_BUFFER_BYTES,
  ): Promise<LevelKeyValueStore> {
    mkdirSync(directory, { recursive: true });
    if (existsSync(join(directory, DAMAGED_MARK_NAME))) {
      onDiscard('marked as damaged');
      // They share the damaged tables.
      await checkpointsIn(directory).remove();
      removeStore(directory);
    }
    let database: Level<Buffer, Buffer>;
    try {
      database = await openDatabase(directory, writeBufferBytes);
    } catch (error) {
      // The store may be intact.
      if (hasCode(error, 'DISK_FULL', 'UNAVAILABLE')) throw error;
      onDiscard(String((error as Error & { cause?: unknown }).cause ?? error));
      removeStore(directory);
      database = await openDatabase(directory, writeBufferBytes);
    }
    return new LevelKeyValueStore(directory, writeBufferBytes, database);
  }

  readonly checkpoints: Checkpoints = {
    begin: (index) => {
      const isSkipped = this.#isShortOfRoom;
      this.#isShortOfRoom = false;
      return isSkipped ? () => Promise.resolve() : checkpointsIn(this.#directory).begin(index);
    },
    restore: async (index) => {
      await this.#database.close();
      removeStore(this.#directory);
      try {
        await checkpointsIn(this.#directory).restore(index);
        this.#database = await openDatabase(this.#directory, this.#writeBufferBytes);
        return true;
      } catch {
        await this.clear();
        return false;
      }
    },
    remove: (index) => checkpointsIn(this.#directory).remove(index),
  };

  get(key: Buffer): Buffer | undefined {
    try {
      return this.#database.getSync(key);
    } catch (error) {
      throw namedFailure(error);
    }
  }

  async write(operations: readonly KeyValueOperation[]): Promise<void> {
    const batch = this.#database.batch();
    for (const { key, value } of operations) {
      if (value === null) batch.del(key);
      else batch.put(key, value);
    }
    await batch.write({ sync: false }).catch(rethrow);
  }

  range({ from, to }: KeyRange): RangeReader {
    const options = { gte: from, lt: to, highWaterMarkBytes: RANGE_CACHE_BYTES };
    const iterator = this.#database.iterator<Buffer, Buffer>({ ...options, ...BUFFER_ENCODING });
    return {
      next: (limit) => iterator.nextv(limit).catch(rethrow),
      seek: (target) => iterator.seek(target),
      close: () => iterator.close(),
    };
  }

  async clear(): Promise<void> {
    await this.#database.close();
    removeStore(this.#directory);
    this.#database = await openDatabase(this.#directory, this.#writeBufferBytes);
  }

  /**
   * Starts a compaction, which frees the space of deleted records. Without it, LevelDB frees the
   * space only when it writes new records there.
   */
  async reclaim(): Promise<boolean> {
    this.#isShortOfRoom = true;
    await this.checkpoints.remove();
    const database = this.#database as CompactingLevel;
    // A failed compaction changes nothing. If there is a real problem, the next write reports
    // it.
    this.#compacting ??= database
      .compactRange(EVERYTHING.from, EVERYTHING.to)
      .catch(() => undefined)
      .finally(() => (this.#compacting = null));
    return true;
  }

  markDamaged(): void {
    this.#isDamaged = true;
    markStoreDamaged(this.#directory);
  }

  async close(): Promise<void> {
    try {
      if (!this.#isDamaged) await syncLevel(this.#database);
    } catch (error) {
      throw namedFailure(error);
    } finally {
      await this.#database.close();
    }
  }
}

/** Marks the content of `directory` as damaged, durably. The store may be open or closed. */
export function markStoreDamaged(directory: string): void {
  mkdirSync(directory, { recursive: true });
  const descriptor = openSync(join(directory, DAMAGED_MARK_NAME), 'w');
  fsyncSync(descriptor);
  closeSync(descriptor);
  syncDirectory(directory);
}

/** LevelDB reports failures of the operating system only in the text of the error. */
const NO_ROOM = /No space left on device|Disk quota exceeded/;

/**
 * Translates errors of LevelDB. Damage that LevelDB finds is handled like damage that our own
 * checksums find. After LevelDB had no room once, it refuses all writes. It must be opened again,
 * and then still has everything that was written before.
 */
function namedFailure(error: unknown): unknown {
  const { code, message, cause } = error as Error & { readonly code?: unknown };
  if (code === 'LEVEL_CORRUPTION')
    return new StoreError('STATE_CORRUPT', { store: 'level' }, error);
  if ((cause as { readonly code?: unknown } | undefined)?.code === 'LEVEL_LOCKED') {
    const reason = 'another process uses this data directory';
    return new StoreError('UNAVAILABLE', { reason }, error);
  }
  const isFull = NO_ROOM.test(message) || (cause instanceof Error && NO_ROOM.test(cause.message));
  return isFull ? new StoreError('DISK_FULL', { store: 'level' }, error) : error;
}

function rethrow(error: unknown): never {
  throw namedFailure(error);
}

async function openDatabase(
  directory: string,
  writeBufferBytes: number,
): Promise<Level<Buffer, Buffer>> {
  const storeDirectory = join(directory, 'store');
  const database = new Level<Buffer, Buffer>(storeDirectory, BUFFER_ENCODING);
  // Options of classic-level, which the type of `level` does not declare. Version heads resemble
  // each other, so Snappy halves them. Bodies, which are often compressed already, are in other
  // files.
  const options = {
    writeBufferSize: writeBufferBytes,
    cacheSize: CACHE_BYTES,
    compression: true,
  };
  await database.open(options).catch(rethrow);
  syncDirectory(storeDirectory);
  syncDirectory(directory);
  syncDirectory(dirname(directory));
  return database;
}

function checkpointsIn(directory: string): LevelCheckpoints {
  return new LevelCheckpoints(directory, join(directory, 'store'));
}

function removeStore(directory: string): void {
  rmSync(join(directory, 'store'), { recursive: true, force: true });
  // Removed last, so that after a crash in between the store still has the mark.
  rmSync(join(directory, DAMAGED_MARK_NAME), { force: true });
  syncDirectory(directory);
}
