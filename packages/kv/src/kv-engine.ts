import type { WriteBufferLimits } from './write-buffer';

/**
 * An ordered key-value engine with the guarantees and the directory layout of LevelDB 1.20. Use it
 * through a `KvDirectory`, which adds durability and checkpoints. All methods of an engine and its
 * databases fail with `KvError`.
 */
export interface KvEngine {
  /**
   * Opens and locks the database in `path`, or creates one. Recovery skips corrupt parts of the
   * log, so any subset of the unflushed writes may be missing.
   */
  open(path: string, options: KvOptions): Promise<KvDatabase>;
  /** Deletes the engine's own files in `path`, unless the database is open (KV_LOCKED). */
  destroy(path: string): Promise<void>;
}

export interface KvOptions {
  readonly writeBuffer: WriteBufferLimits;
  readonly cacheBytes: number;
  /** Target size of a table file. Default: 2 MiB. */
  readonly tableBytes?: number;
}

/**
 * An open database. Keys sort by their bytes. Reads verify no checksums, so a corrupt table may
 * yield wrong or missing records instead of KV_CORRUPT.
 */
export interface KvDatabase extends KvReader {
  get(key: Buffer): Promise<Buffer | undefined>;
  /** Reads a value synchronously. Blocks the thread on a cache miss. */
  getSync(key: Buffer): Buffer | undefined;
  /**
   * Applies the operations atomically and in order, without a sync. Once a write has failed, even
   * later successful ones may be missing when the database is reopened, unless `flush` saved them.
   */
  write(operations: readonly KvOperation[]): Promise<void>;
  snapshot(): KvSnapshot;
  /**
   * Iterates over a range as of this call. It skips an unreadable SSTable, and fails only at the
   * end of the range. Use `readPage` to fail at once.
   */
  iterator(range: KvRange): KvIterator<KvEntry>;
  /** Like `iterator`, without the values. */
  keys(range: KvRange): KvIterator<Buffer>;
  /**
   * Flushes the memtable to a durable table, but resolves even if that fails. A failure to create
   * the new log file goes unreported. Any other failure makes all later writes fail.
   */
  flush(): Promise<void>;
  /** Frees the space of dead records. On failure it still resolves, but later writes fail. */
  compact(): Promise<void>;
  /** Waits for pending writes, and closes snapshots and iterators. It does not sync. */
  close(): Promise<void>;
}

export interface KvReader {
  getMany(
    keys: Buffer[],
    options?: { readonly fillCache: boolean },
  ): Promise<(Buffer | undefined)[]>;
  /** Reads the first `limit` entries of a range, or fewer at its end or at {@link PAGE_BYTES}. */
  readPage(range: KvRange, limit: number): Promise<KvPage>;
}

/** A consistent view of a database. Must be closed. */
export interface KvSnapshot extends KvReader {
  close(): Promise<void>;
}

export interface KvIterator<Item> {
  /** Returns up to `limit` further items; none only at the end. */
  next(limit: number): Promise<Item[]>;
  close(): Promise<void>;
}

/** A page ends with the entry that takes its keys and values beyond this size. */
export const PAGE_BYTES = 1024 * 1024;

export interface KvPage {
  readonly entries: KvEntry[];
  /** False when the range may have more entries. */
  readonly isLast: boolean;
}

export type KvEntry = [key: Buffer, value: Buffer];

/** A key range, with at most one lower and one upper bound. */
export type KvRange = Partial<Record<'gt' | 'gte' | 'lt' | 'lte', Buffer>>;

/** One change of an atomic write; a null value deletes the key. */
export interface KvOperation {
  readonly key: Buffer;
  readonly value: Buffer | null;
}
