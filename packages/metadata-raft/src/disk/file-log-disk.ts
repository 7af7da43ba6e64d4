import { existsSync, readSync, fstatSync } from 'node:fs';
import type { FileHandle } from 'node:fs/promises';
import { constants, link, mkdir, open, readdir, rename, rm, stat } from 'node:fs/promises';
import { dirname, join } from 'node:path';

import { isOutOfSpace, StoreError } from '@azimuth/common';

import type { LogDisk, LogFile } from './log-disk';

/** A {@link LogDisk} in a directory. Creates the directory durably when it does not exist. */
export async function openFileLogDisk(directory: string): Promise<LogDisk> {
  const created = await mkdir(directory, { recursive: true });
  if (created !== undefined) {
    // Each new directory must be durable in its parent (pitfall 7).
    for (let at = directory; at.length >= created.length; at = dirname(at)) {
      await syncDirectoryAt(dirname(at));
    }
  }
  return diskAt(directory);
}

/** For a caller that only reads. It creates nothing, so the volume may be mounted read-only. */
export function readFileLogDisk(directory: string): LogDisk {
  return {
    ...diskAt(directory),
    list: async () => (existsSync(directory) ? readdir(directory) : []),
    open: async (name) => new FileLogFile(await existing(open(join(directory, name), 'r'))),
  };
}

function diskAt(directory: string): LogDisk {
  return {
    list: () => readdir(directory),
    open: async (name) => new FileLogFile(await fitting(openForUpdate(join(directory, name)))),
    remove: (name) => rm(join(directory, name), { force: true }),
    rename: (source, target) => fitting(rename(join(directory, source), join(directory, target))),
    syncDirectory: () => syncDirectoryAt(directory),
    addressOf: (name) => join(directory, name),
    link: (source, name) => fitting(existing(link(source as string, join(directory, name)))),
    isLink: async (source, name) => {
      const paths = [source as string, join(directory, name)];
      const [a, b] = await Promise.all(
        paths.map((path) => stat(path, { bigint: true }).catch(() => null)),
      );
      return a != null && a.ino === b?.ino && a.dev === b.dev;
    },
  };
}

/** @throws StoreError NOT_FOUND when a file of `work` does not exist. */
export async function existing<T>(work: Promise<T>): Promise<T> {
  try {
    return await work;
  } catch (error) {
    const { code, path = '' } = error as NodeJS.ErrnoException;
    throw code === 'ENOENT' ? new StoreError('NOT_FOUND', { path }, error) : error;
  }
}

function openForUpdate(path: string): Promise<FileHandle> {
  return open(path, constants.O_RDWR | constants.O_CREAT, 0o600);
}

async function syncDirectoryAt(path: string): Promise<void> {
  const handle = await open(path, 'r');
  try {
    await fencing(handle.sync());
  } finally {
    await handle.close();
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
  readonly #handle: FileHandle;
  #sizeBytes: number;

  constructor(handle: FileHandle) {
    this.#handle = handle;
    this.#sizeBytes = fstatSync(handle.fd).size;
  }

  get sizeBytes(): number {
    return this.#sizeBytes;
  }

  async write(offset: number, bytes: Buffer): Promise<void> {
    let written = 0;
    while (written < bytes.length) {
      const result = await fitting(
        this.#handle.write(bytes, written, bytes.length - written, offset + written),
      );
      written += result.bytesWritten;
    }
    this.#sizeBytes = Math.max(this.#sizeBytes, offset + bytes.length);
  }

  sync(): Promise<void> {
    return fencing(this.#handle.datasync());
  }

  read(offset: number, lengthBytes: number): Buffer {
    const target = Buffer.allocUnsafe(Math.max(0, Math.min(lengthBytes, this.#sizeBytes - offset)));
    let filled = 0;
    while (filled < target.length) {
      const count = readSync(
        this.#handle.fd,
        target,
        filled,
        target.length - filled,
        offset + filled,
      );
      if (count === 0) break;
      filled += count;
    }
    return target.subarray(0, filled);
  }

  async readInto(offset: number, target: Buffer): Promise<Buffer> {
    let filled = 0;
    while (filled < target.length) {
      const rest = target.subarray(filled);
      const { bytesRead } = await this.#handle.read(rest, 0, rest.length, offset + filled);
      if (bytesRead === 0) break;
      filled += bytesRead;
    }
    return target.subarray(0, filled);
  }

  async truncate(sizeBytes: number): Promise<void> {
    await this.#handle.truncate(sizeBytes);
    this.#sizeBytes = sizeBytes;
  }

  close(): Promise<void> {
    return this.#handle.close();
  }
}
