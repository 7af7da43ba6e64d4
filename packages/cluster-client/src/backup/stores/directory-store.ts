import { dirname, join } from 'node:path';

import type { FileSystem } from '@azimuth/common';
import {
  invalidArgument,
  isBug,
  isOutOfSpace,
  nullIfMissing,
  secureBytes,
  StoreError,
} from '@azimuth/common';

import { isObjectName, OBJECT_BYTES_MAX } from '../backup-format';
import type { BackupStore } from './backup-store';

/** The folder of a storage disk that holds backups. The shard store never looks into it. */
export const BACKUP_FOLDER = 'backups';

/**
 * A backup store with one file per object. It ignores unrelated files. It creates its directory,
 * but not the parent, which may be on a volume that is not mounted.
 */
export class DirectoryStore implements BackupStore {
  readonly name: string;
  readonly #files: FileSystem;

  constructor(files: FileSystem, directory: string) {
    this.#files = files;
    this.name = directory;
  }

  async list(): Promise<readonly string[]> {
    const names = await this.access(() => this.#files.readdir(this.name).catch(nullIfMissing));
    return names?.filter(isObjectName) ?? [];
  }

  /** Returns 0 when the object is absent. */
  async sizeOf(name: string): Promise<number> {
    return (
      (await this.access(() => this.#files.stat(this.#path(name)).catch(nullIfMissing)))
        ?.sizeBytes ?? 0
    );
  }

  async read(name: string): Promise<Buffer | null> {
    return this.access(async () => {
      const path = this.#path(name);
      const found = await this.#files.stat(path).catch(nullIfMissing);
      // Read only regular files: a pipe or a device might never reach EOF.
      if (found?.kind !== 'file' || found.sizeBytes > OBJECT_BYTES_MAX) return null;
      return this.#files.readFile(path).catch(nullIfMissing);
    });
  }

  write(name: string, bytes: Buffer): Promise<void> {
    // If a crash leaves this temporary file behind, it is pruned like any unreferenced object.
    const temporary = this.#path(`${name}.${secureBytes(4).toString('hex')}`);
    return this.access(async () => {
      if ((await this.#files.stat(this.name).catch(nullIfMissing)) === null) {
        await this.#files.mkdir(this.name, { mode: 0o700 }).catch(unlessExists);
        await this.#files.syncDirectory(dirname(this.name));
      }
      try {
        await this.#files.writeFile(temporary, bytes, { mode: 0o600, flush: true });
        await this.#files.rename(temporary, this.#path(name));
      } finally {
        await this.#files.rm(temporary, { force: true });
      }
      await this.#files.syncDirectory(this.name);
    });
  }

  remove(name: string): Promise<void> {
    return this.access(() => this.#files.rm(this.#path(name), { force: true }));
  }

  #path(name: string): string {
    if (!isObjectName(name)) throw invalidArgument('this is not the name of a part of a backup');
    return join(this.name, name);
  }

  /**
   * Runs I/O on the file system of this directory.
   *
   * @throws StoreError DISK_FULL or UNAVAILABLE in place of an error of the system
   */
  async access<T>(work: () => Promise<T>): Promise<T> {
    try {
      return await work();
    } catch (error) {
      if (error instanceof StoreError || isBug(error)) throw error;
      const reason = `cannot use ${this.name}: ${(error as Error).message}`;
      throw new StoreError(isOutOfSpace(error) ? 'DISK_FULL' : 'UNAVAILABLE', { reason }, error);
    }
  }
}

/** Rethrows all errors but EEXIST: a concurrent write may have created the directory. */
function unlessExists(error: unknown): void {
  if ((error as NodeJS.ErrnoException).code !== 'EEXIST') throw error;
}
