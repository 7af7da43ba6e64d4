import { closeSync, existsSync, fsyncSync, mkdirSync, openSync } from 'node:fs';
import { rename, rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';

import {
  ALL_LEVEL_KEYS,
  hasCode,
  isLevelCorruption,
  isOutOfSpace,
  isResourceExhaustion,
  openLevel,
  readLevelPage,
  StoreError,
  syncLevel,
  systemFiles,
  WriteBuffer,
} from '@azimuth/common';
import type { WriteBufferLimits } from '@azimuth/common';
import { Level } from 'level';

import type {
  KeyRange,
  KeyValueOperation,
  KeyValueStore,
  RangeReader,
  StoreFiles,
} from './key-value-store';
import { createStore, isTable, LevelFiles } from './level-files';

const DAMAGED_MARK_NAME = 'DAMAGED';
const BUFFER_ENCODING = { keyEncoding: 'buffer', valueEncoding: 'buffer' } as const;
const WRITE_BUFFER_BYTES = 16 * 1024 * 1024;
/** With LevelDB's 2 MiB, a snapshot and a transfer would handle eight times as many files. */
const TABLE_BYTES = 16 * 1024 * 1024;
const CACHE_BYTES = 64 * 1024 * 1024;
const RANGE_CACHE_BYTES = 1024 * 1024;
const RECORDS_PER_CHECK = 1_000;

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
  readonly #limits: WriteBufferLimits;
  #database: Level<Buffer, Buffer>;
  #writeBuffer: WriteBuffer;
  #levelFiles: LevelFiles;
  #compaction: 'none' | 'running' | 'done' = 'none';
  #isDamaged = false;

  private constructor(
    directory: string,
    limits: WriteBufferLimits,
    database: Level<Buffer, Buffer>,
  ) {
    this.#directory = directory;
    this.#limits = limits;
    this.#database = database;
    this.#writeBuffer = WriteBuffer.of(database, limits);
    this.#levelFiles = new LevelFiles(join(directory, 'store'));
  }

  /**
   * Opens `directory`, which is created if absent. `onDiscard` receives the reason when old content
   * was removed. During a flush, LevelDB has two write buffers in memory.
   */
  static async open(
    directory: string,
    onDiscard: (reason: string) => void,
    limits: WriteBufferLimits = { minBytes: WRITE_BUFFER_BYTES },
  ): Promise<LevelKeyValueStore> {
    mkdirSync(directory, { recursive: true });
    if (existsSync(join(directory, DAMAGED_MARK_NAME))) {
      onDiscard('marked as damaged');
      await removeStore(directory);
    }
    let database: Level<Buffer, Buffer>;
    try {
      database = await openDatabase(directory, limits);
    } catch (error) {
      // The store may be intact.
      if (hasCode(error, 'DISK_FULL', 'UNAVAILABLE') || isResourceExhaustion(error)) throw error;
      onDiscard(String((error as Error & { cause?: unknown }).cause ?? error));
      await removeStore(directory);
      database = await openDatabase(directory, limits);
    }
    return new LevelKeyValueStore(directory, limits, database);
  }

  readonly files: StoreFiles = {
    list: () => this.#levelFiles.list(),
    restore: async (files) => {
      const draft = join(this.#directory, 'store.new');
      await rm(draft, { recursive: true, force: true });
      await createStore(draft, files);
      try {
        await this.#replace(draft);
      } catch (error) {
        await this.clear();
        if (hasCode(error, 'DISK_FULL') || isResourceExhaustion(error)) throw error;
        throw new StoreError('STATE_CORRUPT', { store: 'level' }, error);
      }
    },
    verify: async () => {
      await this.#levelFiles.verifyManifest();
      await this.#verifyLookups().catch(rethrow);
    },
    flush: () => syncLevel(this.#database).catch(rethrow),
    isRewritten: isTable,
  };

  /** A rotten filter or index of a table hides records from a lookup, but not from a scan. */
  async #verifyLookups(): Promise<void> {
    const database = this.#database;
    const snapshot = database.snapshot();
    const options = { snapshot, fillCache: false, highWaterMarkBytes: RANGE_CACHE_BYTES };
    try {
      for (let start = {}; ;) {
        const { entries: pairs } = await readLevelPage(
          database,
          { ...options, ...start },
          RECORDS_PER_CHECK,
        );
        if (pairs.length === 0) return;
        start = { gt: pairs.at(-1)?.[0] };
        const found = await database.getMany(
          pairs.map(([key]) => key),
          options,
        );
        if (pairs.some(([, value], at) => found[at]?.equals(value) !== true))
          throw new StoreError('STATE_CORRUPT', {
            store: 'level',
            reason: 'a lookup misses a record',
          });
      }
    } finally {
      await snapshot.close();
    }
  }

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
    void this.#writeBuffer.add(operations);
  }

  range({ from, to }: KeyRange): RangeReader {
    const database = this.#database;
    const snapshot = database.snapshot();
    let start: object | null = { gte: from };
    return {
      next: async (limit) => {
        if (start === null) return [];
        const options = { ...start, lt: to, snapshot, highWaterMarkBytes: RANGE_CACHE_BYTES };
        const { entries, isLast } = await readLevelPage(database, options, limit).catch(rethrow);
        start = isLast ? null : { gt: entries.at(-1)?.[0] };
        return entries;
      },
      seek: (target) => void (start = { gte: target }),
      close: () => snapshot.close(),
    };
  }

  clear(): Promise<void> {
    return this.#replace(null);
  }

  /** Replaces the store by the one in the directory `draft`, or by an empty one. */
  async #replace(draft: string | null): Promise<void> {
    const store = join(this.#directory, 'store');
    await this.#database.close();
    await removeStore(this.#directory);
    this.#isDamaged = false;
    if (draft !== null) await rename(draft, store);
    this.#levelFiles = new LevelFiles(store);
    this.#database = await openDatabase(this.#directory, this.#limits);
    this.#writeBuffer = WriteBuffer.of(this.#database, this.#limits);
  }

  /**
   * Runs a compaction in the background, which frees the space of deleted records. Without it,
   * LevelDB frees the space only when it writes new records there.
   */
  reclaim(): Promise<boolean> {
    const state = this.#compaction;
    this.#compaction = state === 'done' ? 'none' : 'running';
    if (state === 'none') {
      // A failed compaction changes nothing. The next write reports a real problem.
      void (this.#database as CompactingLevel)
        .compactRange(...ALL_LEVEL_KEYS)
        .catch(() => undefined)
        .then(() => (this.#compaction = 'done'));
    }
    return Promise.resolve(state === 'done');
  }

  markDamaged(): void {
    this.#isDamaged = true;
    try {
      markStoreDamaged(this.#directory);
    } catch (error) {
      // `close` tries again. If that fails too, the store counts as not closed, and is rebuilt.
      if (!isResourceExhaustion(error)) throw error;
    }
  }

  async close(): Promise<void> {
    try {
      if (this.#isDamaged) markStoreDamaged(this.#directory);
      else await syncLevel(this.#database);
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
  systemFiles.fsyncSync(directory);
}

/**
 * Translates errors of LevelDB. Damage that LevelDB finds is handled like damage that our own
 * checksums find. After LevelDB had no room once, it refuses all writes. It must be opened again,
 * and then still has everything that was written before.
 */
function namedFailure(error: unknown): unknown {
  const { cause } = error as Error;
  if (isLevelCorruption(error)) return new StoreError('STATE_CORRUPT', { store: 'level' }, error);
  if ((cause as { readonly code?: unknown } | undefined)?.code === 'LEVEL_LOCKED') {
    const reason = 'another process uses this data directory';
    return new StoreError('UNAVAILABLE', { reason }, error);
  }
  return isOutOfSpace(error) ? new StoreError('DISK_FULL', { store: 'level' }, error) : error;
}

function rethrow(error: unknown): never {
  throw namedFailure(error);
}

async function openDatabase(
  directory: string,
  limits: WriteBufferLimits,
): Promise<Level<Buffer, Buffer>> {
  const storeDirectory = join(directory, 'store');
  const database = new Level<Buffer, Buffer>(storeDirectory, BUFFER_ENCODING);
  // Options of classic-level, which the type of `level` does not declare. Version heads resemble
  // each other, so Snappy halves them. Bodies, which are often compressed already, are in other
  // files.
  const options = {
    writeBufferSize: WriteBuffer.backstopBytes(limits),
    maxFileSize: TABLE_BYTES,
    cacheSize: CACHE_BYTES,
    compression: true,
  };
  try {
    await openLevel(database, options);
    systemFiles.fsyncSync(storeDirectory);
    systemFiles.fsyncSync(directory);
    systemFiles.fsyncSync(dirname(directory));
  } catch (error) {
    // Its lock would keep the next attempt out.
    await database.close();
    rethrow(error);
  }
  return database;
}

async function removeStore(directory: string): Promise<void> {
  await rm(join(directory, 'store'), { recursive: true, force: true });
  // Removed last, so that after a crash in between the store still has the mark.
  await rm(join(directory, DAMAGED_MARK_NAME), { force: true });
  systemFiles.fsyncSync(directory);
}
