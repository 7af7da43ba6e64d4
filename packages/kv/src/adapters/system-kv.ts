import { StoreError } from '@azimuth/common';
import type { Level } from 'level';

import { PAGE_BYTES } from '../kv-engine';
import type {
  KvDatabase,
  KvEngine,
  KvIterator,
  KvOptions,
  KvPage,
  KvRange,
  KvReader,
} from '../kv-engine';
import { WriteBuffer } from '../write-buffer';
import { openWithLowPriority } from './compaction-thread';
import { toKvError } from './level-error';

/** `Level`, plus the `classic-level` methods that its types do not declare. */
interface NativeLevel extends Level<Buffer, Buffer> {
  approximateSize(from: Buffer, to: Buffer): Promise<number>;
  compactRange(from: Buffer, to: Buffer): Promise<void>;
}

interface NativeLevelClass {
  new (path: string, options: object): NativeLevel;
  destroy(path: string): Promise<void>;
}

/** A range bound that sorts before every stored key. */
const NO_KEY = Buffer.from([0]);
const ALL_KEYS = [NO_KEY, Buffer.alloc(6, 0xff)] as const;
const TABLE_BYTES = 2 * 1024 * 1024;
/**
 * Added to an iterator's `limit`, so that the JavaScript wrapper does not stop before the native
 * code has checked for read errors. Native code reads only the low 32 bits, which are unchanged.
 */
const NATIVE_LIMIT_OFFSET = 2 ** 32;

/** LevelDB, on the file system of the operating system. */
export const systemKv: KvEngine = {
  async open(path, options) {
    const level = new (await loadLevel())(path, {
      keyEncoding: 'buffer',
      valueEncoding: 'buffer',
      writeBufferSize: WriteBuffer.backstopBytes(options.writeBuffer),
      maxFileSize: options.tableBytes ?? TABLE_BYTES,
      cacheSize: options.cacheBytes,
      // Object metadata records resemble each other, so Snappy halves their size.
      compression: true,
    });
    const database = databaseOf(level, options);
    try {
      await openWithLowPriority({ open: () => level.open(), flush: () => database.flush() });
    } catch (error) {
      // The open may have failed after taking the database lock, so release it.
      await database.close();
      throw toKvError(error);
    }
    return database;
  },
  async destroy(path) {
    const level = await loadLevel();
    await translated(() => level.destroy(path));
  },
};

/**
 * Loads the addon on first use, because most commands and workers have no database.
 *
 * @throws StoreError UNAVAILABLE, so that no caller blames its database and deletes it
 */
async function loadLevel(): Promise<NativeLevelClass> {
  try {
    return (await import('level')).Level as unknown as NativeLevelClass;
  } catch (error) {
    throw new StoreError('UNAVAILABLE', { reason: `cannot load LevelDB: ${String(error)}` }, error);
  }
}

function databaseOf(level: NativeLevel, { writeBuffer }: KvOptions): KvDatabase {
  // Compacting an empty range flushes the memtable and does nothing else.
  const flush = () => translated(() => level.compactRange(NO_KEY, NO_KEY));
  const sizeBytes = () => level.approximateSize(...ALL_KEYS);
  const buffer = new WriteBuffer({ sizeBytes, flush }, writeBuffer);
  return {
    ...readerOf(level, {}),
    get: (key) => translated(() => level.get(key)),
    getSync: (key) => translatedSync(() => level.getSync(key)),
    async write(operations) {
      await translated(() => {
        const batch = level.batch();
        for (const { key, value } of operations) {
          if (value === null) batch.del(key);
          else batch.put(key, value);
        }
        return batch.write({ sync: false });
      });
      void buffer.add(operations);
    },
    snapshot() {
      const snapshot = translatedSync(() => level.snapshot());
      return { ...readerOf(level, { snapshot }), close: () => snapshot.close() };
    },
    iterator(range) {
      const options = { ...range, highWaterMarkBytes: PAGE_BYTES };
      return iteratorOf(translatedSync(() => level.iterator(options)));
    },
    keys: (range) => iteratorOf(translatedSync(() => level.keys(range))),
    flush,
    compact: () => translated(() => level.compactRange(...ALL_KEYS)),
    close: () => translated(() => level.close()),
  };
}

function iteratorOf<Item>(native: {
  nextv(limit: number): Promise<Item[]>;
  close(): Promise<void>;
}): KvIterator<Item> {
  return { next: (limit) => translated(() => native.nextv(limit)), close: () => native.close() };
}

function readerOf(level: NativeLevel, view: object): KvReader {
  return {
    getMany: (keys, options) =>
      translated(() => level.getMany(keys, { ...view, ...options } as object)),
    readPage: (range, limit) => translated(() => readPage(level, { ...view, ...range }, limit)),
  };
}

/**
 * Reads a page with its own iterator, run to its end. LevelDB silently skips unreadable tables,
 * which hides keys and revives deleted ones, and `classic-level` reports that only at the end.
 */
async function readPage(level: NativeLevel, range: KvRange, limit: number): Promise<KvPage> {
  const options = { ...range, limit: NATIVE_LIMIT_OFFSET + limit, highWaterMarkBytes: PAGE_BYTES };
  const iterator = level.iterator(options);
  try {
    const entries = await iterator.nextv(limit + 1);
    const hasEnded = (await iterator.nextv(1)).length === 0;
    if (hasEnded) return { entries, isLast: entries.length < limit };
    return await readPage(level, range, entries.length);
  } finally {
    await iterator.close();
  }
}

async function translated<Result>(work: () => Promise<Result>): Promise<Result> {
  try {
    return await work();
  } catch (error) {
    throw toKvError(error);
  }
}

function translatedSync<Result>(work: () => Result): Result {
  try {
    return work();
  } catch (error) {
    throw toKvError(error);
  }
}
