import type { FileSystem } from './file-system';
import { isSystemError } from './file-system';

/** A file that reserves space on a volume, which its owner can release when the volume is full. */
export class ReserveFile {
  readonly #files: FileSystem;
  readonly #path: string;

  constructor(files: FileSystem, path: string) {
    this.#files = files;
    this.#path = path;
  }

  get heldBytes(): number {
    try {
      return this.#files.statSync(this.#path).sizeBytes;
    } catch (error) {
      if (isSystemError(error, 'ENOENT') || isSystemError(error, 'ENOTDIR')) return 0;
      throw error;
    }
  }

  /** Grows the file towards `sizeBytes`, by at most `limitBytes`. Returns its new size. */
  fill(sizeBytes: number, limitBytes = Infinity): number {
    return this.#resize(Math.min(sizeBytes, this.heldBytes + limitBytes));
  }

  /** Gives up to `sizeBytes` back to the volume. Returns the size that the file still has. */
  release(sizeBytes = Infinity): number {
    return this.#resize(Math.max(0, this.heldBytes - sizeBytes));
  }

  #resize(sizeBytes: number): number {
    try {
      this.#files.allocateSync(this.#path, sizeBytes);
    } catch {
      // The volume is full or not available: keep the size that we have.
    }
    return this.heldBytes;
  }
}
