import { dirname, join } from 'node:path';

import type { FileSystem, FreeSpace, OpenFile, OpenMode } from '@azimuth/common';
import { isSystemError } from '@azimuth/common';

/** The calls that a shard store makes. None of them blocks the thread when a disk hangs. */
export type DiskFiles = Pick<
  FileSystem,
  'open' | 'rename' | 'unlink' | 'readdir' | 'mkdir' | 'rmdir' | 'syncDirectory' | 'freeSpace'
>;

/**
 * The directory of a storage disk in a {@link FileSystem}. Paths are relative to `root`, which must
 * exist. The empty path is `root` itself.
 */
export class Disk {
  readonly files: DiskFiles;
  readonly root: string;

  constructor(files: DiskFiles, root: string) {
    this.files = files;
    this.root = root;
  }

  open(path: string, mode: OpenMode): Promise<OpenFile> {
    return this.files.open(join(this.root, path), mode, 0o640);
  }

  rename(from: string, to: string): Promise<void> {
    return this.files.rename(join(this.root, from), join(this.root, to));
  }

  unlink(path: string): Promise<void> {
    return this.files.unlink(join(this.root, path));
  }

  list(directory: string): Promise<string[]> {
    return this.files.readdir(join(this.root, directory));
  }

  async makeDirectory(path: string): Promise<void> {
    await this.files.mkdir(join(this.root, path), { recursive: true, mode: 0o750 });
  }

  removeDirectory(path: string): Promise<void> {
    return this.files.rmdir(join(this.root, path));
  }

  syncDirectory(path: string): Promise<void> {
    return this.files.syncDirectory(join(this.root, path));
  }

  /** Makes the name of the disk's own directory durable. */
  syncParent(): Promise<void> {
    return this.files.syncDirectory(dirname(this.root));
  }

  freeSpace(): Promise<FreeSpace> {
    return this.files.freeSpace(this.root);
  }
}

/** For `catch`: returns null after a media error, and throws every other error. */
export function nullIfUnreadable(error: unknown): null {
  if (isSystemError(error, 'EIO')) return null;
  throw error;
}

/** Reads up to `lengthBytes`: fewer only at the end of the file. */
export async function readAt(
  file: Pick<OpenFile, 'read'>,
  offsetBytes: number,
  lengthBytes: number,
): Promise<Buffer> {
  const bytes = Buffer.alloc(lengthBytes);
  return bytes.subarray(0, await file.read(bytes, offsetBytes));
}

/** Reads a whole small file, at most `sizeBytesMax` bytes. */
export async function readSmallFile(
  disk: Disk,
  path: string,
  sizeBytesMax: number,
): Promise<Buffer> {
  const file = await disk.open(path, 'read');
  try {
    return await readAt(file, 0, Math.min(await file.size(), sizeBytesMax));
  } finally {
    await file.close();
  }
}
