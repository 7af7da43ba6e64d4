import { dirname, join } from 'node:path';

import { existing, isOutOfSpace, StoreError } from '@azimuth/common';
import type { FileSystem, OpenFile } from '@azimuth/common';

import type { LogDisk, LogFile } from './log-disk';

/** A {@link LogDisk} in a directory. Creates the directory durably when it does not exist. */
export async function openFileLogDisk(files: FileSystem, directory: string): Promise<LogDisk> {
  const created = await files.mkdir(directory, { recursive: true });
  if (created !== undefined) {
    // Each new directory must be durable in its parent (pitfall 7).
    for (let at = directory; at.length >= created.length; at = dirname(at)) {
      await syncDirectoryAt(files, dirname(at));
    }
  }
  return diskAt(files, directory);
}

/** For a caller that only reads. It creates nothing, so the volume may be mounted read-only. */
export function readFileLogDisk(files: FileSystem, directory: string): LogDisk {
  return {
    ...diskAt(files, directory),
    list: async () => (files.existsSync(directory) ? files.readdir(directory) : []),
    open: async (name) => logFileOf(await existing(files.open(join(directory, name), 'read'))),
  };
}

function diskAt(files: FileSystem, directory: string): LogDisk {
  return {
    list: () => files.readdir(directory),
    open: async (name) =>
      logFileOf(await fitting(files.open(join(directory, name), 'write-or-create'))),
    remove: (name) => files.rm(join(directory, name), { force: true }),
    rename: (source, target) =>
      fitting(files.rename(join(directory, source), join(directory, target))),
    syncDirectory: () => syncDirectoryAt(files, directory),
    addressOf: (name) => join(directory, name),
    link: (source, name) => fitting(existing(files.link(source as string, join(directory, name)))),
    isLink: async (source, name) => {
      const paths = [source as string, join(directory, name)];
      const [a, b] = await Promise.all(paths.map((path) => files.stat(path).catch(() => null)));
      return a != null && a.inode === b?.inode && a.device === b.device;
    },
  };
}

async function syncDirectoryAt(files: FileSystem, path: string): Promise<void> {
  try {
    await files.syncDirectory(path);
  } catch (error) {
    // A directory that did not even open has lost nothing.
    if ((error as NodeJS.ErrnoException).syscall === 'open') throw error;
    throw new StoreError('DISK_FENCED', {}, error);
  }
}

async function logFileOf(handle: OpenFile): Promise<LogFile> {
  try {
    return new FileLogFile(handle, await handle.size());
  } catch (error) {
    await handle.close();
    throw error;
  }
}

/** A failed sync may have dropped data, and a retry would then succeed without that data. */
async function fencing(sync: Promise<void>): Promise<void> {
  try {
    await sync;
  } catch (error) {
    throw new StoreError('DISK_FENCED', {}, error);
  }
}

/** @throws StoreError DISK_FULL when there is no room. */
async function fitting<T>(work: Promise<T>): Promise<T> {
  try {
    return await work;
  } catch (error) {
    throw isOutOfSpace(error) ? new StoreError('DISK_FULL', {}, error) : error;
  }
}

class FileLogFile implements LogFile {
  readonly #handle: OpenFile;
  #sizeBytes: number;

  constructor(handle: OpenFile, sizeBytes: number) {
    this.#handle = handle;
    this.#sizeBytes = sizeBytes;
  }

  get sizeBytes(): number {
    return this.#sizeBytes;
  }

  async write(offset: number, bytes: Buffer): Promise<void> {
    await fitting(this.#handle.write([bytes], offset));
    this.#sizeBytes = Math.max(this.#sizeBytes, offset + bytes.length);
  }

  sync(): Promise<void> {
    return fencing(this.#handle.datasync());
  }

  read(offset: number, lengthBytes: number): Buffer {
    const target = Buffer.allocUnsafe(Math.max(0, Math.min(lengthBytes, this.#sizeBytes - offset)));
    return target.subarray(0, this.#handle.readSync(target, offset));
  }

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
