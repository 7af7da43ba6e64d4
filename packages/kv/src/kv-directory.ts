import { required, StoreError } from '@azimuth/common';
import type { FileSystem } from '@azimuth/common';

import type { KvDatabase, KvEngine, KvOptions, KvRange } from './kv-engine';
import { isLockedError, KvError } from './kv-error';
import { LevelFiles, levelLogs } from './level-files';
import type { KvFile } from './level-files';
import { SyncedLogs } from './synced-logs';

const UNUSED_KEY = Buffer.from([1]);
const RECORDS_PER_CHECK = 1_000;

export interface KvContext {
  readonly kv: KvEngine;
  readonly files: FileSystem;
}

export interface KvDirectoryOptions extends KvOptions {
  /** If true, `sync` fsyncs LevelDB's log, and `open` verifies it. Else it flushes the memtable. */
  readonly hasDurableLog: boolean;
}

interface Opened {
  readonly database: KvDatabase;
  readonly levelFiles: LevelFiles;
  readonly logs: SyncedLogs | null;
}

/**
 * Opens a LevelDB directory, and adds what LevelDB lacks: a reliable sync, checkpoints and
 * verification. These use the handle from the latest `open`. Methods fail with `KvError`, with
 * StoreError STATE_CORRUPT, or with an error of the file system.
 */
export class KvDirectory {
  readonly path: string;
  readonly #context: KvContext;
  readonly #options: KvDirectoryOptions;
  #last: Opened | null = null;

  constructor(context: KvContext, path: string, options: KvDirectoryOptions) {
    this.#context = context;
    this.path = path;
    this.#options = options;
  }

  /** Opens the database, or creates an empty one. The caller closes it. */
  async open(): Promise<KvDatabase> {
    const { kv, files } = this.#context;
    const logs = this.#options.hasDurableLog ? new SyncedLogs(files, this.path) : null;
    await logs?.verify();
    const database = await kv.open(this.path, this.#options);
    try {
      await logs?.verifyReplay();
    } catch (error) {
      await database.close();
      throw error;
    }
    this.#last = { database, logs, levelFiles: new LevelFiles(files, this.path) };
    return database;
  }

  /**
   * Resolves when all earlier writes survive a power loss. One call at a time.
   *
   * @param isFlushed flush the memtable, not just the WAL. Required after a failed write or sync.
   */
  async sync(isFlushed = false): Promise<void> {
    const { logs } = this.#opened;
    if (isFlushed || logs === null) await this.#flush();
    else await logs.sync().catch(() => this.#flush());
  }

  /**
   * Flushes the memtable to a durable table. LevelDB's synchronous write is not enough: it syncs
   * only the current log, while the previous log's records may not be in a table yet.
   */
  async #flush(): Promise<void> {
    const { database } = this.#opened;
    const { files } = this.#context;
    const logs = await levelLogs(files, this.path);
    await database.flush();
    // LevelDB reports a failed flush only on the next write, so make a dummy write.
    await database.write([{ key: UNUSED_KEY, value: null }]);
    if ((await levelLogs(files, this.path)).every((name) => !logs.includes(name))) return;
    throw new StoreError('UNAVAILABLE', { reason: 'LevelDB could not write its log to a table' });
  }

  /**
   * Lists the database files to hard-link for a checkpoint. The caller must pause writes.
   * Compactions continue, so a listed file may vanish before it is linked.
   *
   * @throws StoreError NOT_FOUND if a file vanished during this call: try again
   */
  checkpoint(): Promise<readonly KvFile[]> {
    return this.#opened.levelFiles.list();
  }

  /**
   * Finds the corruption that checksums of records cannot show: in the manifest, and in the filter
   * or index of a table, which hides records from a lookup but not from a scan.
   */
  async verify(): Promise<void> {
    await this.#opened.levelFiles.verifyManifest();
    const snapshot = this.#opened.database.snapshot();
    try {
      for (let range: KvRange = {}; ;) {
        const { entries } = await snapshot.readPage(range, RECORDS_PER_CHECK);
        const keys = entries.map(([key]) => key);
        const last = keys.at(-1);
        if (last === undefined) return;
        range = { gt: last };
        const found = await snapshot.getMany(keys, { fillCache: false });
        if (entries.some(([, value], at) => found[at]?.equals(value) !== true)) {
          const reason = 'a lookup misses a record';
          throw new StoreError('STATE_CORRUPT', { store: 'level', reason });
        }
      }
    } finally {
      await snapshot.close();
    }
  }

  /** Deletes the directory, unless its database is open (KV_LOCKED). */
  async destroy(): Promise<void> {
    // `kv.destroy` fails if the database is open. It leaves unknown files, which `rm` then deletes.
    await this.#context.kv.destroy(this.path).catch((error: unknown) => {
      if (isLockedError(error) || !(error instanceof KvError)) throw error;
    });
    await this.#context.files.rm(this.path, { recursive: true, force: true });
  }

  get #opened(): Opened {
    return required(this.#last, 'open database');
  }
}
