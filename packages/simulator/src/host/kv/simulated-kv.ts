import { join, resolve } from 'node:path';

import { hasCode, isOutOfSpace, isResourceExhaustion } from '@azimuth/common';
import type { Clock, FileSystem } from '@azimuth/common';
import { isCorruptionError, KvError, MemoryDatabase, OrderedMap, WriteBuffer } from '@azimuth/kv';
import type { KvEngine, KvOperation, KvOptions } from '@azimuth/kv';

import type { SimulatedProcess } from '../scheduler';
import type { Change } from './kv-format';
import { ENGINE_FILE, LsmFiles } from './lsm-files';

/** The table count that triggers a compaction: LevelDB's `kL0_CompactionTrigger`. */
const COMPACTION_TABLES = 4;
/** A compaction starts this long after its flush, so that it can overlap with a checkpoint. */
const COMPACTION_DELAY_MS = 2;

type Owner = Pick<SimulatedProcess, 'clock' | 'isAlive'>;

/**
 * The key-value engine of one simulated machine. All data is in the file system, so every disk
 * fault applies to it. This object holds only the locks, which a process exit releases.
 */
export class SimulatedKv {
  readonly #locks = new Map<string, Owner>();

  /** Returns `Host.kv` for a process of this machine. */
  attach(process: Owner, files: FileSystem): KvEngine {
    return {
      open: async (path, options) => {
        await files.mkdir(path, { recursive: true }).catch(throwKvError);
        const unlock = this.#lock(path, process);
        const lsm = new LsmFiles(files, path);
        const database = new SimulatedDatabase(lsm, options, process.clock, unlock);
        await database.open();
        return database;
      },
      destroy: async (path) => {
        const unlock = this.#lock(path, process);
        try {
          for (const name of await files.readdir(path).catch(() => [])) {
            if (ENGINE_FILE.test(name)) await files.unlink(join(path, name)).catch(throwKvError);
          }
        } finally {
          unlock();
        }
      },
    };
  }

  /** Locks a database directory for a process. Returns the function that unlocks it. */
  #lock(path: string, process: Owner): () => void {
    const key = resolve(path);
    if (this.#locks.get(key)?.isAlive === true)
      throw new KvError('KV_LOCKED', `IO error: lock ${path}: already held`);
    this.#locks.set(key, process);
    return () => this.#locks.delete(key);
  }
}

/**
 * A simulated LevelDB database. Reads come from memory, as if every block were cached, so table
 * corruption shows only after the next compaction or open.
 */
class SimulatedDatabase extends MemoryDatabase {
  readonly #lsm: LsmFiles;
  readonly #clock: Clock;
  readonly #unlock: () => void;
  readonly #writeBuffer: WriteBuffer;
  #tail: Promise<void> = Promise.resolve();
  #closing: Promise<void> | null = null;
  /** LevelDB's `bg_error_`: after a failed flush or compaction, every write fails. */
  #writeError: KvError | null = null;
  /** The error of a corrupt table. As in LevelDB, it fails reads rather than `open`. */
  #readError: KvError | null = null;

  constructor(lsm: LsmFiles, options: KvOptions, clock: Clock, unlock: () => void) {
    super(new OrderedMap());
    this.#lsm = lsm;
    this.#clock = clock;
    this.#unlock = unlock;
    const sizeBytes = () => Promise.resolve([...lsm.tables.values()].reduce((a, b) => a + b, 0));
    const flush = () => this.flush();
    this.#writeBuffer = new WriteBuffer({ sizeBytes, flush }, options.writeBuffer);
  }

  async open(): Promise<void> {
    try {
      await this.#lsm.recover();
      this.content = await this.#lsm.load().catch((error: unknown) => {
        if (!isCorruptionError(error)) throw error;
        this.#readError = toKvError(error);
        return this.content;
      });
    } catch (error) {
      await this.close();
      throwKvError(error);
    }
    this.#scheduleCompaction();
  }

  override write(operations: readonly KvOperation[]): Promise<void> {
    const changes = operations.map(({ key, value }): Change => [
      key.toString('latin1'),
      value?.toString('latin1') ?? null,
    ]);
    return this.#enqueue(async () => {
      if (changes.length === 0) return;
      if (this.#writeError !== null) throw this.#writeError;
      await this.#lsm.append(changes).catch(throwKvError);
      for (const change of changes) this.content.set(...change);
      void this.#writeBuffer.add(operations);
    });
  }

  override flush(): Promise<void> {
    return this.#inBackground(async () => {
      try {
        await this.#lsm.rotateLog();
      } catch {
        // Like LevelDB, ignore a failure to open a new log, and keep writing to the old one.
        return;
      }
      await this.#lsm.flush();
      this.#scheduleCompaction();
    });
  }

  override async compact(): Promise<void> {
    await Promise.all([this.flush(), this.#compactFrom(1)]);
  }

  override close(): Promise<void> {
    return (this.#closing ??= Promise.all([super.close(), this.#tail])
      .then(() => this.#lsm.close())
      .then(this.#unlock));
  }

  protected override completion(): Promise<void> {
    return new Promise((done) => this.#clock.defer(done));
  }

  protected override requireReadable(): void {
    this.requireOpen();
    if (this.#readError !== null) throw this.#readError;
  }

  #scheduleCompaction(): void {
    if (this.#lsm.tables.size < COMPACTION_TABLES) return;
    this.#clock.schedule(COMPACTION_DELAY_MS, () => {
      if (this.#closing === null) void this.#compactFrom(COMPACTION_TABLES);
    });
  }

  #compactFrom(tableCount: number): Promise<void> {
    return this.#inBackground(async () => {
      if (this.#lsm.tables.size >= tableCount) this.content = await this.#lsm.compact();
    });
  }

  #inBackground(work: () => Promise<void>): Promise<void> {
    return this.#enqueue(async () => {
      if (this.#writeError !== null) return;
      await work().catch((error: unknown) => (this.#writeError = toKvError(error)));
    });
  }

  async #enqueue(work: () => Promise<void>): Promise<void> {
    this.requireOpen();
    const done = this.#tail.then(work);
    // Make every failure take simulated time, or a retry loop could spin with the clock frozen.
    const tail = (this.#tail = done.catch(() => this.completion()));
    await tail;
    await done;
  }
}

function toKvError(error: unknown): KvError {
  if (error instanceof KvError) return error;
  if (hasCode(error, 'STATE_CORRUPT')) return new KvError('KV_CORRUPT', error.message);
  const message = `IO error: ${(error as Error).message}`;
  if (isOutOfSpace(error)) return new KvError('ENOSPC', message);
  return new KvError(isResourceExhaustion(error) ? 'EMFILE' : 'KV_FAILED', message);
}

function throwKvError(error: unknown): never {
  throw toKvError(error);
}
