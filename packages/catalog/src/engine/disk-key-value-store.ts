import { dirname, join } from 'node:path';

import { hasCode, isOutOfSpace, isResourceExhaustion, StoreError } from '@azimuth/common';
import type { FileSystem } from '@azimuth/common';
import {
  isCorruptionError,
  isLockedError,
  isTable,
  KvDirectory,
  restoreCheckpoint,
} from '@azimuth/kv';
import type { KvContext, KvDatabase, KvRange, WriteBufferLimits } from '@azimuth/kv';

import type {
  KeyRange,
  KeyValueOperation,
  KeyValueStore,
  RangeReader,
  StoreFiles,
} from './key-value-store';

const CORRUPT_MARKER_NAME = 'DAMAGED';
const WRITE_BUFFER_BYTES = 16 * 1024 * 1024;
/** SSTable size. LevelDB's 2 MiB default would put eight times as many files in a snapshot. */
const TABLE_BYTES = 16 * 1024 * 1024;
const CACHE_BYTES = 64 * 1024 * 1024;

/**
 * A {@link KeyValueStore} on LevelDB. Writes are not synced; closing it syncs. A store that cannot
 * be opened, or that is marked corrupt, is deleted and recreated empty.
 */
export class DiskKeyValueStore implements KeyValueStore {
  readonly #files: FileSystem;
  readonly #directory: string;
  readonly #store: KvDirectory;
  #database: KvDatabase;
  #compaction: 'none' | 'running' | 'done' = 'none';
  #isCorrupt = false;

  private constructor(files: FileSystem, store: KvDirectory, database: KvDatabase) {
    this.#files = files;
    this.#directory = dirname(store.path);
    this.#store = store;
    this.#database = database;
  }

  /** Opens or creates the store. Wipes a corrupt one, and passes the reason to `onDiscard`. */
  static async open(
    context: KvContext,
    directory: string,
    onDiscard: (reason: string) => void,
    limits: WriteBufferLimits = { minBytes: WRITE_BUFFER_BYTES },
  ): Promise<DiskKeyValueStore> {
    const { files } = context;
    const store = new KvDirectory(context, join(directory, 'store'), {
      writeBuffer: limits,
      tableBytes: TABLE_BYTES,
      cacheBytes: CACHE_BYTES,
      hasDurableLog: false,
    });
    files.mkdirSync(directory, { recursive: true });
    if (files.existsSync(join(directory, CORRUPT_MARKER_NAME))) {
      onDiscard('marked as corrupt');
      await removeStore(files, directory);
    }
    let database: KvDatabase;
    try {
      database = await openDatabase(files, store);
    } catch (error) {
      // These errors do not imply corruption, so keep the store.
      if (hasCode(error, 'DISK_FULL', 'UNAVAILABLE') || isResourceExhaustion(error)) throw error;
      onDiscard(String((error as Error).cause ?? error));
      await removeStore(files, directory);
      database = await openDatabase(files, store);
    }
    return new DiskKeyValueStore(files, store, database);
  }

  readonly files: StoreFiles = {
    list: async () =>
      (await this.#store.checkpoint()).map(({ path, ...file }) => ({ ...file, address: path })),
    restore: async (files) => {
      const draft = join(this.#directory, 'store.new');
      await this.#files.rm(draft, { recursive: true, force: true });
      const checkpoint = files.map((file) => ({ ...file, path: file.address }));
      await restoreCheckpoint(this.#files, draft, checkpoint);
      try {
        await this.#replace(draft);
      } catch (error) {
        await this.clear();
        // An I/O error must not become STATE_CORRUPT, which would discard an intact replica.
        throw error;
      }
    },
    verify: () => this.#store.verify().catch(rethrow),
    flush: () => this.#store.sync().catch(rethrow),
    isRewritten: isTable,
  };

  get(key: Buffer): Buffer | undefined {
    try {
      return this.#database.getSync(key);
    } catch (error) {
      throw namedFailure(error);
    }
  }

  write(operations: readonly KeyValueOperation[]): Promise<void> {
    return this.#database.write(operations).catch(rethrow);
  }

  range({ from, to }: KeyRange): RangeReader {
    const snapshot = this.#database.snapshot();
    let start: KvRange | null = { gte: from };
    return {
      next: async (limit) => {
        if (start === null) return [];
        const range = { ...start, lt: to };
        const { entries, isLast } = await snapshot.readPage(range, limit).catch(rethrow);
        const [last] = entries.at(-1) ?? [];
        start = isLast || last === undefined ? null : { gt: last };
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
    await this.#database.close();
    await removeStore(this.#files, this.#directory);
    this.#isCorrupt = false;
    if (draft !== null) await this.#files.rename(draft, this.#store.path);
    this.#database = await openDatabase(this.#files, this.#store);
  }

  /**
   * Starts a background compaction to free the space of deleted records, which LevelDB otherwise
   * does only when their key range gets new writes. Poll it: it returns true once finished.
   */
  reclaim(): Promise<boolean> {
    const state = this.#compaction;
    this.#compaction = state === 'done' ? 'none' : 'running';
    if (state === 'none') {
      // Ignore errors: no data is changed, and a lasting fault will also fail the next write.
      void this.#database
        .compact()
        .catch(() => undefined)
        .then(() => (this.#compaction = 'done'));
    }
    return Promise.resolve(state === 'done');
  }

  markCorrupt(): void {
    this.#isCorrupt = true;
    try {
      markStoreCorrupt(this.#files, this.#directory);
    } catch (error) {
      // If a lack of resources prevents writing the mark, `close` tries again. If that fails too,
      // the shutdown is unclean. Either way, the next startup rebuilds the store.
      if (!isResourceExhaustion(error)) throw error;
    }
  }

  async close(): Promise<void> {
    try {
      if (this.#isCorrupt) markStoreCorrupt(this.#files, this.#directory);
      else await this.#store.sync();
    } catch (error) {
      throw namedFailure(error);
    } finally {
      await this.#database.close();
    }
  }
}

/** Durably marks the store in `directory` as corrupt. The store may be open or closed. */
export function markStoreCorrupt(files: FileSystem, directory: string): void {
  files.mkdirSync(directory, { recursive: true });
  files.writeFileSync(join(directory, CORRUPT_MARKER_NAME), '', { flush: true });
  files.fsyncSync(directory);
}

/**
 * Translates a LevelDB error to a StoreError. After DISK_FULL, LevelDB must be reopened, and then
 * still has all earlier writes.
 */
function namedFailure(error: unknown): unknown {
  if (isCorruptionError(error)) return new StoreError('STATE_CORRUPT', { store: 'level' }, error);
  if (isLockedError(error)) {
    const reason = 'another process uses this data directory';
    return new StoreError('UNAVAILABLE', { reason }, error);
  }
  return isOutOfSpace(error) ? new StoreError('DISK_FULL', { store: 'level' }, error) : error;
}

function rethrow(error: unknown): never {
  throw namedFailure(error);
}

async function openDatabase(files: FileSystem, store: KvDirectory): Promise<KvDatabase> {
  const database = await store.open().catch(rethrow);
  try {
    for (const path of ['.', '..', '../..']) files.fsyncSync(join(store.path, path));
  } catch (error) {
    // Release the database lock, which would block the next attempt to open.
    await database.close();
    rethrow(error);
  }
  return database;
}

async function removeStore(files: FileSystem, directory: string): Promise<void> {
  await files.rm(join(directory, 'store'), { recursive: true, force: true });
  // Remove the corruption marker last, so that a crash cannot leave a partial store unmarked.
  await files.rm(join(directory, CORRUPT_MARKER_NAME), { force: true });
  files.fsyncSync(directory);
}
