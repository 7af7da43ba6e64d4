/**
 * The file system operations that the store needs. The same code runs on real files and on a
 * simulated disk that loses, tears and flips bytes. Paths are relative to the disk's directory and
 * use `/` as separator. The empty path is the disk's directory itself. Errors carry the system's
 * `code`: ENOENT, EEXIST, EIO, ENOSPC.
 *
 * A power cut preserves the bytes of a file only after `datasync`, and its name only after
 * `syncDirectory` of its directory.
 */
export interface Disk {
  open(path: string, mode: OpenMode): Promise<DiskFile>;
  rename(from: string, to: string): Promise<void>;
  unlink(path: string): Promise<void>;
  /** Names in a directory, ascending. */
  list(directory: string): Promise<string[]>;
  /** Makes a directory. Does nothing if it exists. */
  makeDirectory(path: string): Promise<void>;
  /** Removes an empty directory. Fails with ENOTEMPTY for another. */
  removeDirectory(path: string): Promise<void>;
  syncDirectory(path: string): Promise<void>;
  /** Makes the name of the disk's own directory durable. */
  syncParent(): Promise<void>;
  freeSpace(): Promise<FreeSpace>;
}

/**
 * `create` makes a new file and fails if it exists; `write` opens an existing file.
 * `create-uncached` is `create` for data that will not be read soon: if the file system supports
 * it, aligned writes from `AlignedBuffers` bypass the page cache.
 */
export type OpenMode = 'read' | 'create' | 'create-uncached' | 'write';

export interface FreeSpace {
  readonly capacityBytes: number;
  readonly freeBytes: number;
}

export interface DiskFile {
  /** Writes all `buffers` one after the other, starting at `offsetBytes`. */
  write(buffers: readonly Uint8Array[], offsetBytes: number): Promise<void>;
  /**
   * Fills `target` from `offsetBytes`. Returns the bytes read: fewer only at the end of the file.
   */
  read(target: Uint8Array, offsetBytes: number): Promise<number>;
  /** Resolves when all writes that finished before the call survive a power cut. */
  datasync(): Promise<void>;
  truncate(sizeBytes: number): Promise<void>;
  size(): Promise<number>;
  close(): Promise<void>;
}

/** True if the error is a failed system call with this `code`. */
export function isSystemError(error: unknown, code: string): boolean {
  return typeof error === 'object' && error !== null && 'code' in error && error.code === code;
}

/** For `catch`: returns null for a missing file, and throws every other error. */
export function nullIfMissing(error: unknown): null {
  if (isSystemError(error, 'ENOENT')) return null;
  throw error;
}

/** For `catch`: returns null after a media error, and throws every other error. */
export function nullIfUnreadable(error: unknown): null {
  if (isSystemError(error, 'EIO')) return null;
  throw error;
}

/** Reads up to `lengthBytes`: fewer only at the end of the file. */
export async function readAt(
  file: Pick<DiskFile, 'read'>,
  offsetBytes: number,
  lengthBytes: number,
): Promise<Buffer> {
  const bytes = Buffer.alloc(lengthBytes);
  return bytes.subarray(0, await file.read(bytes, offsetBytes));
}

/** Reads a whole small file, at most `sizeBytesMax` bytes. */
export async function readWhole(disk: Disk, path: string, sizeBytesMax: number): Promise<Buffer> {
  const file = await disk.open(path, 'read');
  try {
    return await readAt(file, 0, Math.min(await file.size(), sizeBytesMax));
  } finally {
    await file.close();
  }
}
