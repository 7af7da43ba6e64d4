import { dirname, join } from 'node:path';

import type { FileSystem } from '@azimuth/common';

import type { Disk, DiskFile, FreeSpace, OpenMode } from './disk';

/** The files under `root`, which must exist. */
export class FileDisk implements Disk {
  readonly #files: FileSystem;
  readonly #root: string;

  constructor(files: FileSystem, root: string) {
    this.#files = files;
    this.#root = root;
  }

  open(path: string, mode: OpenMode): Promise<DiskFile> {
    return this.#files.open(join(this.#root, path), mode, 0o640);
  }

  rename(from: string, to: string): Promise<void> {
    return this.#files.rename(join(this.#root, from), join(this.#root, to));
  }

  unlink(path: string): Promise<void> {
    return this.#files.unlink(join(this.#root, path));
  }

  list(directory: string): Promise<string[]> {
    return this.#files.readdir(join(this.#root, directory));
  }

  async makeDirectory(path: string): Promise<void> {
    await this.#files.mkdir(join(this.#root, path), { recursive: true, mode: 0o750 });
  }

  removeDirectory(path: string): Promise<void> {
    return this.#files.rmdir(join(this.#root, path));
  }

  syncDirectory(path: string): Promise<void> {
    return this.#files.syncDirectory(join(this.#root, path));
  }

  syncParent(): Promise<void> {
    return this.#files.syncDirectory(dirname(this.#root));
  }

  freeSpace(): Promise<FreeSpace> {
    return this.#files.freeSpace(this.#root);
  }
}
