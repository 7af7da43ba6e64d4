import { dirname, join } from 'node:path';

import { existing, injectDiskFault, isOutOfSpace, StoreError } from '@azimuth/common';
import type { DiskAccess, DiskFaultOptions, FileSystem, OpenFile } from '@azimuth/common';

interface LogDiskOptions {
  /** `list` and `open` create nothing, so the volume may be mounted read-only. */
  readonly isReadOnly?: boolean;
  /** Makes writes and syncs slow or failing, in a development cluster. */
  readonly faults?: DiskFaultOptions | null;
}

/**
 * A flat directory of a metadata node's files, such as its Raft log or its snapshots.
 *
 * An operation without free space fails with DISK_FULL. Its data was not written, or only in part,
 * and the caller may write it again later. A sync fails with DISK_FENCED, never with DISK_FULL.
 */
export class LogDisk {
  readonly #files: FileSystem;
  readonly #directory: string;
  readonly #isReadOnly: boolean;
  readonly #faults: DiskFaultOptions | null;

  constructor(files: FileSystem, directory: string, options: LogDiskOptions = {}) {
    this.#files = files;
    this.#directory = directory;
    this.#isReadOnly = options.isReadOnly ?? false;
    this.#faults = options.faults ?? null;
  }

  /** Creates the directory when it does not exist, and makes it durable. */
  static async create(
    files: FileSystem,
    directory: string,
    options?: LogDiskOptions,
  ): Promise<LogDisk> {
    const created = await files.mkdir(directory, { recursive: true });
    // A new directory is durable only once its parent is synced. `topLength` is the path length of
    // the topmost new one. Treat `directory` and its parent as new even if they exist: a killed
    // process may have created them without syncing.
    const topLength = Math.min(created?.length ?? Infinity, dirname(directory).length);
    for (let at = directory; at.length >= topLength && at !== dirname(at); at = dirname(at)) {
      await syncDirectoryAt(files, dirname(at));
    }
    return new LogDisk(files, directory, options);
  }

  /** The names of all files, in no particular order. */
  async list(): Promise<readonly string[]> {
    if (this.#isReadOnly && !this.#files.existsSync(this.#directory)) return [];
    return this.#files.readdir(this.#directory);
  }

  /** Opens the file `name`, creating it if needed. A new file is durable after `syncDirectory`. */
  async open(name: string): Promise<LogFile> {
    const path = this.addressOf(name);
    const handle = this.#isReadOnly
      ? await existing(this.#files.open(path, 'read'))
      : await fitting(this.#files.open(path, 'write-or-create'));
    try {
      return new LogFile(handle, await handle.size(), this.#faults);
    } catch (error) {
      await handle.close();
      throw error;
    }
  }

  /** Deletes a file if it exists. Durable after `syncDirectory`. */
  remove(name: string): Promise<void> {
    return this.#files.rm(this.addressOf(name), { force: true });
  }

  /** Replaces `target`. Durable after syncDirectory. `source` must be synced before. */
  rename(source: string, target: string): Promise<void> {
    return fitting(this.#files.rename(this.addressOf(source), this.addressOf(target)));
  }

  async syncDirectory(): Promise<void> {
    if (this.#faults !== null) await inject('sync', this.#faults);
    await syncDirectoryAt(this.#files, this.#directory);
  }

  /** Returns the path of the file `name` in this directory. */
  addressOf(name: string): string {
    return join(this.#directory, name);
  }

  /**
   * Makes `name`, which must be free, a hard link to `source`. Durable after syncDirectory.
   *
   * @throws StoreError NOT_FOUND when `source` is gone
   */
  link(source: string, name: string): Promise<void> {
    return fitting(existing(this.#files.link(source, this.addressOf(name))));
  }

  /** True when both exist, and are links to one file. */
  async isLink(source: string, name: string): Promise<boolean> {
    const paths = [source, this.addressOf(name)];
    const [a, b] = await Promise.all(paths.map((path) => this.#files.stat(path).catch(() => null)));
    return a != null && a.inode === b?.inode && a.device === b.device;
  }
}

/** An open file of a {@link LogDisk}. It tracks its size, so it must be the only writer. */
export class LogFile {
  readonly #handle: OpenFile;
  readonly #faults: DiskFaultOptions | null;
  #sizeBytes: number;

  constructor(handle: OpenFile, sizeBytes: number, faults: DiskFaultOptions | null) {
    this.#handle = handle;
    this.#faults = faults;
    this.#sizeBytes = sizeBytes;
  }

  get sizeBytes(): number {
    return this.#sizeBytes;
  }

  /** Writes all of `bytes` at `offset`. They are not durable before `sync`. */
  async write(offset: number, bytes: Buffer): Promise<void> {
    if (this.#faults !== null) await inject('write', this.#faults);
    await fitting(this.#handle.write([bytes], offset));
    this.#sizeBytes = Math.max(this.#sizeBytes, offset + bytes.length);
  }

  /**
   * Makes everything written before this call durable.
   *
   * @throws StoreError DISK_FENCED: the process must exit, because a retry could succeed without
   *   the data.
   */
  async sync(): Promise<void> {
    if (this.#faults !== null) await inject('sync', this.#faults);
    try {
      await this.#handle.datasync();
    } catch (error) {
      throw new StoreError('DISK_FENCED', {}, error);
    }
  }

  /** Reads up to `lengthBytes` from `offset`. Returns less at the end of the file. */
  read(offset: number, lengthBytes: number): Buffer {
    const target = Buffer.allocUnsafe(Math.max(0, Math.min(lengthBytes, this.#sizeBytes - offset)));
    return target.subarray(0, this.#handle.readSync(target, offset));
  }

  /** Fills `target` without blocking the thread. Returns the part that was read. */
  async readInto(offset: number, target: Buffer): Promise<Buffer> {
    return target.subarray(0, await this.#handle.read(target, offset));
  }

  async truncate(sizeBytes: number): Promise<void> {
    await this.#handle.truncate(sizeBytes);
    this.#sizeBytes = sizeBytes;
  }

  close(): Promise<void> {
    return this.#handle.close();
  }
}

async function syncDirectoryAt(files: FileSystem, path: string): Promise<void> {
  try {
    await files.syncDirectory(path);
  } catch (error) {
    // A failed open has lost no writes, so it does not fence the disk.
    if ((error as NodeJS.ErrnoException).syscall === 'open') throw error;
    throw new StoreError('DISK_FENCED', {}, error);
  }
}

/** Awaits `work`, and translates an out-of-space error to StoreError DISK_FULL. */
async function fitting<T>(work: Promise<T>): Promise<T> {
  try {
    return await work;
  } catch (error) {
    throw isOutOfSpace(error) ? new StoreError('DISK_FULL', {}, error) : error;
  }
}

async function inject(access: DiskAccess, faults: DiskFaultOptions): Promise<void> {
  const injected = await injectDiskFault(access, faults);
  if (injected === null) return;
  throw new StoreError(injected === 'EIO' ? 'DISK_FENCED' : 'DISK_FULL', { injected });
}
