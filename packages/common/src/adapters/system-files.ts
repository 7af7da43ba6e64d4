import { randomBytes } from 'node:crypto';
import * as fs from 'node:fs';

import type { FileStats, FileSystem, OpenFile, OpenMode } from '../files/file-system';
import { DIRECT_ALIGNMENT_BYTES, isSystemError } from '../files/file-system';

const { O_CREAT, O_EXCL, O_RDONLY, O_RDWR, O_WRONLY } = fs.constants;
const { O_DIRECT } = fs.constants as { readonly O_DIRECT?: number };
const OPEN_FLAGS: Readonly<Record<OpenMode, number>> = {
  read: O_RDONLY,
  write: O_RDWR,
  'write-or-create': O_RDWR | O_CREAT,
  create: O_RDWR | O_CREAT | O_EXCL,
  'create-uncached': O_RDWR | O_CREAT | O_EXCL,
};
const OWNER_ONLY = 0o600;
const ALLOCATION_CHUNK_BYTES = 1024 * 1024;

type Callback<Result> = (error: Error | null, result?: Result) => void;

/** The file system of the operating system. */
export const systemFiles: FileSystem = {
  async open(path, mode, permissions) {
    const descriptor = await openDescriptor(path, OPEN_FLAGS[mode], permissions);
    return new SystemFile(descriptor, mode === 'create-uncached' ? await openDirect(path) : null);
  },
  readFile: (path) => fs.promises.readFile(path),
  readFileSync: (path) => fs.readFileSync(path),
  readStream: (path) => fs.createReadStream(path),
  writeFile: (path, content, options) => fs.promises.writeFile(path, content, options),
  writeFileSync: (path, content, options) => fs.writeFileSync(path, content, options),
  allocateSync: (path, sizeBytes) =>
    withDescriptor(path, 'write-or-create', (descriptor) => allocate(descriptor, sizeBytes)),
  stat: async (path) => statsOf(await fs.promises.stat(path, { bigint: true })),
  statSync: (path) => statsOf(fs.statSync(path, { bigint: true })),
  existsSync: (path) => fs.existsSync(path),
  realpath: (path) => fs.promises.realpath(path),
  readlink: (path) => fs.promises.readlink(path),
  async freeSpace(path) {
    const { blocks, bavail, bsize } = await fs.promises.statfs(path);
    return { capacityBytes: blocks * bsize, freeBytes: bavail * bsize };
  },
  readdir: async (path) => (await fs.promises.readdir(path)).sort(),
  readdirSync: (path) => fs.readdirSync(path).sort(),
  mkdir: (path, options) => fs.promises.mkdir(path, options),
  mkdirSync: (path, options) => fs.mkdirSync(path, options),
  rename: (from, to) => fs.promises.rename(from, to),
  renameSync: (from, to) => fs.renameSync(from, to),
  link: (from, to) => fs.promises.link(from, to),
  linkSync: (from, to) => fs.linkSync(from, to),
  unlink: (path) => fs.promises.unlink(path),
  rmdir: (path) => fs.promises.rmdir(path),
  rm: (path, options) => fs.promises.rm(path, options),
  rmSync: (path, options) => fs.rmSync(path, options),
  async syncDirectory(path) {
    const descriptor = await openDescriptor(path, O_RDONLY);
    try {
      await call((callback) => fs.fsync(descriptor, callback));
    } finally {
      await closeDescriptor(descriptor);
    }
  },
  fsyncSync: (path) => withDescriptor(path, 'read', fs.fsyncSync),
};

/** An open file on a raw descriptor, which avoids FileHandle's measurable overhead per call. */
class SystemFile implements OpenFile {
  readonly #descriptor: number;
  /** An O_DIRECT descriptor of the same file, or null. A sync of either descriptor covers both. */
  readonly #direct: number | null;
  #isDirectRefused = false;
  #pendingCount = 0;
  #onIdle: (() => void) | null = null;
  #closed: Promise<void> | null = null;

  constructor(descriptor: number, direct: number | null) {
    this.#descriptor = descriptor;
    this.#direct = direct;
  }

  write(buffers: readonly Uint8Array[], offsetBytes: number): Promise<void> {
    return this.#call((callback) => this.#writeRest(buffers, offsetBytes, callback));
  }

  #writeRest(buffers: readonly Uint8Array[], position: number, done: Callback<void>): void {
    const direct = !this.#isDirectRefused && isAligned(buffers, position) ? this.#direct : null;
    const onWritten = (error: Error | null, written: number): void => {
      if (error === null) {
        this.#writeRest(dropBytes(buffers, written), position + written, done);
      } else if (direct !== null && isSystemError(error, 'EINVAL')) {
        // This file system needs a larger alignment than ours: write through the page cache.
        this.#isDirectRefused = true;
        this.#writeRest(buffers, position, done);
      } else {
        done(error);
      }
    };
    const descriptor = direct ?? this.#descriptor;
    const [first] = buffers;
    if (first === undefined) done(null);
    else if (buffers.length > 1) fs.writev(descriptor, buffers, position, onWritten);
    else fs.write(descriptor, first, 0, first.byteLength, position, onWritten);
  }

  read(target: Uint8Array, offsetBytes: number): Promise<number> {
    return this.#call((callback) => this.#readRest(target, 0, offsetBytes, callback));
  }

  #readRest(target: Uint8Array, filled: number, start: number, done: Callback<number>): void {
    const length = target.byteLength - filled;
    fs.read(this.#descriptor, target, filled, length, start + filled, (error, count) => {
      if (error !== null || count === 0 || count === length) done(error, filled + count);
      else this.#readRest(target, filled + count, start, done);
    });
  }

  readSync(target: Uint8Array, offsetBytes: number): number {
    this.#requireOpen();
    let filled = 0;
    while (filled < target.byteLength) {
      const length = target.byteLength - filled;
      const count = fs.readSync(this.#descriptor, target, filled, length, offsetBytes + filled);
      if (count === 0) break;
      filled += count;
    }
    return filled;
  }

  datasync(): Promise<void> {
    return this.#call((callback) => fs.fdatasync(this.#descriptor, callback));
  }

  truncate(sizeBytes: number): Promise<void> {
    return this.#call((callback) => fs.ftruncate(this.#descriptor, sizeBytes, callback));
  }

  async size(): Promise<number> {
    return (await this.#call<fs.Stats>((callback) => fs.fstat(this.#descriptor, callback))).size;
  }

  close(): Promise<void> {
    return (this.#closed ??= this.#closeWhenIdle());
  }

  async #closeWhenIdle(): Promise<void> {
    if (this.#pendingCount > 0) await new Promise<void>((resolve) => (this.#onIdle = resolve));
    if (this.#direct !== null) await closeDescriptor(this.#direct);
    await closeDescriptor(this.#descriptor);
  }

  /** Throws EBADF after `close`, since another file or socket may reuse the descriptor number. */
  #requireOpen(): void {
    if (this.#closed !== null) throw Object.assign(new Error('file closed'), { code: 'EBADF' });
  }

  #call<Result = void>(start: (callback: Callback<Result>) => void): Promise<Result> {
    return new Promise((resolve, reject) => {
      this.#requireOpen();
      start((error, result) => {
        if (--this.#pendingCount === 0) this.#onIdle?.();
        if (error == null) resolve(result as Result);
        else reject(error);
      });
      // Count the call as pending only after `start`, which may throw and never call back.
      this.#pendingCount++;
    });
  }
}

function statsOf(stats: fs.BigIntStats): FileStats {
  const otherKind = stats.isDirectory() ? 'directory' : 'other';
  return {
    kind: stats.isFile() ? 'file' : otherKind,
    sizeBytes: Number(stats.size),
    modifiedMs: Number(stats.mtimeNs) / 1e6,
    device: stats.dev,
    inode: stats.ino,
  };
}

/** Resizes a file, padding with random bytes: holes and compressible data reserve no space. */
function allocate(descriptor: number, sizeBytes: number): void {
  let at = fs.fstatSync(descriptor).size;
  if (at > sizeBytes) fs.ftruncateSync(descriptor, sizeBytes);
  if (at >= sizeBytes) return;
  // Repeating one random chunk still defeats compression: file systems compress each block alone.
  const chunk = randomBytes(ALLOCATION_CHUNK_BYTES);
  while (at < sizeBytes) {
    at += fs.writeSync(descriptor, chunk, 0, Math.min(chunk.length, sizeBytes - at), at);
  }
}

function withDescriptor(path: string, mode: OpenMode, use: (descriptor: number) => void): void {
  const descriptor = fs.openSync(path, OPEN_FLAGS[mode], OWNER_ONLY);
  try {
    use(descriptor);
  } finally {
    fs.closeSync(descriptor);
  }
}

function openDescriptor(path: string, flags: number, permissions = OWNER_ONLY): Promise<number> {
  return call((callback) => fs.open(path, flags, permissions, callback));
}

function closeDescriptor(descriptor: number): Promise<void> {
  return call((callback) => fs.close(descriptor, callback));
}

/** Opens a file for direct writes; null after any error, as direct I/O is only an optimization. */
async function openDirect(path: string): Promise<number | null> {
  if (O_DIRECT === undefined) return null;
  return openDescriptor(path, O_WRONLY | O_DIRECT).catch(() => null);
}

function call<Result = void>(start: (callback: Callback<Result>) => void): Promise<Result> {
  return new Promise((resolve, reject) => {
    start((error, result) => {
      if (error == null) resolve(result as Result);
      else reject(error);
    });
  });
}

/**
 * True when offsets and lengths are aligned for direct I/O. Memory addresses are not visible here,
 * so the caller guarantees that each underlying buffer starts at a page boundary.
 */
function isAligned(buffers: readonly Uint8Array[], position: number): boolean {
  const isMultiple = (value: number): boolean => value % DIRECT_ALIGNMENT_BYTES === 0;
  return (
    isMultiple(position) &&
    buffers.every(({ byteOffset, byteLength }) => isMultiple(byteOffset) && isMultiple(byteLength))
  );
}

function dropBytes(buffers: readonly Uint8Array[], count: number): readonly Uint8Array[] {
  let skip = count;
  for (const [index, buffer] of buffers.entries()) {
    if (skip < buffer.byteLength) return [buffer.subarray(skip), ...buffers.slice(index + 1)];
    skip -= buffer.byteLength;
  }
  return [];
}
