/** File operations of one disk at a time. A disk that hangs keeps only these threads. */
export const DISK_OPERATIONS_MAX = 12;
/** For the index and the backups of a disk. */
const OTHER_THREADS_OF_DISK = 4;
/** For the Raft log, the metadata, name lookups and compression. */
const BASE_THREADS = 16;
const LIBUV_THREADS_MAX = 1_024;

/** The size of libuv's thread pool for a process with so many disks. Node's default is 4. */
export function ioThreadsFor(diskCount: number): number {
  const ofDisks = diskCount * (DISK_OPERATIONS_MAX + OTHER_THREADS_OF_DISK);
  return Math.min(LIBUV_THREADS_MAX, BASE_THREADS + ofDisks);
}

/**
 * Sizes the thread pool, unless the operator or an earlier call has. libuv reads the variable once,
 * so call this before the first asynchronous file operation.
 */
export function reserveIoThreads(diskCount: number): void {
  // eslint-disable-next-line no-restricted-properties -- libuv has no other setting
  process.env['UV_THREADPOOL_SIZE'] ??= String(ioThreadsFor(diskCount));
}
