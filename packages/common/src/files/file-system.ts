/**
 * The file system of a machine. The methods have the names and the semantics of `node:fs`, and
 * errors carry the system's `code` (ENOENT, EEXIST, EIO, ENOSPC, EMFILE) and `path`.
 *
 * The content of a file survives a power loss only after a sync of the file, and its name only
 * after `syncDirectory` of its directory.
 *
 * Methods that end in `Sync` block the thread. They are for startup and for small state files.
 */
export interface FileSystem {
  /** Opens a file. `permissions` apply to a new file; default 0o600. */
  open(path: string, mode: OpenMode, permissions?: number): Promise<OpenFile>;
  readFile(path: string): Promise<Buffer>;
  readFileSync(path: string): Buffer;
  /** Reads a file or a pipe to its end, in chunks of any size. */
  readStream(path: string): AsyncIterable<Buffer>;
  /** Creates or overwrites a file, not atomically. */
  writeFile(path: string, content: string | Uint8Array, options?: WriteOptions): Promise<void>;
  writeFileSync(path: string, content: string | Uint8Array, options?: WriteOptions): void;
  /**
   * Creates, grows or shrinks a file so that it occupies `sizeBytes` of its volume. The added
   * content is unspecified. After ENOSPC, the file keeps the space that it got.
   */
  allocateSync(path: string, sizeBytes: number): void;

  stat(path: string): Promise<FileStats>;
  statSync(path: string): FileStats;
  /** True when the path exists; false also when it cannot be examined. */
  existsSync(path: string): boolean;
  realpath(path: string): Promise<string>;
  readlink(path: string): Promise<string>;
  /** The space of the volume that holds `path` (statfs). */
  freeSpace(path: string): Promise<FreeSpace>;

  /** The names in a directory, ascending. */
  readdir(path: string): Promise<string[]>;
  readdirSync(path: string): string[];
  /** With `recursive`, returns the first directory that it created, if any. */
  mkdir(path: string, options?: MkdirOptions): Promise<string | undefined>;
  mkdirSync(path: string, options?: MkdirOptions): string | undefined;
  rename(from: string, to: string): Promise<void>;
  renameSync(from: string, to: string): void;
  /** Makes `to`, which must not exist, a hard link to the file `from`. */
  link(from: string, to: string): Promise<void>;
  linkSync(from: string, to: string): void;
  unlink(path: string): Promise<void>;
  rmdir(path: string): Promise<void>;
  rm(path: string, options?: RmOptions): Promise<void>;
  rmSync(path: string, options?: RmOptions): void;
  /** Fsyncs a directory. After an error with `syscall: 'open'` no fsync ran, so a retry is safe. */
  syncDirectory(path: string): Promise<void>;
  /** Makes the content of a file, or the names in a directory, durable. */
  fsyncSync(path: string): void;
}

/** An open file. After `close`, its methods fail with EBADF. */
export interface OpenFile {
  /** Writes all `buffers` one after the other. After an error, a part may have been written. */
  write(buffers: readonly Uint8Array[], offsetBytes: number): Promise<void>;
  /** Fills `target`. Returns the number of bytes read: fewer only at the end of the file. */
  read(target: Uint8Array, offsetBytes: number): Promise<number>;
  readSync(target: Uint8Array, offsetBytes: number): number;
  /**
   * Resolves when all writes that finished before the call are durable. A failed sync may have
   * dropped these writes, and a retry would then succeed without them.
   */
  datasync(): Promise<void>;
  truncate(sizeBytes: number): Promise<void>;
  size(): Promise<number>;
  /** Waits for the operations in progress. A second call has no effect. */
  close(): Promise<void>;
}

/**
 * `read` and `write` need an existing file, `create` fails if there is one, and `write-or-create`
 * creates it if missing. `create-uncached` is `create` for data that will not be read soon: where
 * supported, writes that are aligned to {@link DIRECT_ALIGNMENT_BYTES} bypass the page cache.
 */
export type OpenMode = 'read' | 'write' | 'write-or-create' | 'create' | 'create-uncached';

/** Direct I/O needs memory addresses, file offsets and lengths that are multiples of this. */
export const DIRECT_ALIGNMENT_BYTES = 4096;

export interface FileStats {
  readonly kind: 'file' | 'directory' | 'other';
  readonly sizeBytes: number;
  /** Wall-clock time of the last write. */
  readonly modifiedMs: number;
  readonly device: bigint;
  readonly inode: bigint;
}

export interface FreeSpace {
  readonly capacityBytes: number;
  readonly freeBytes: number;
}

export interface WriteOptions {
  readonly mode?: number;
  /** Syncs the content before returning. */
  readonly flush?: boolean;
}

export interface MkdirOptions {
  readonly mode?: number;
  readonly recursive?: boolean;
}

export interface RmOptions {
  readonly recursive?: boolean;
  /** Accepts a missing path. */
  readonly force?: boolean;
  /** Further attempts when a directory gets new entries during its removal. */
  readonly maxRetries?: number;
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
