/** Names a file to another disk on the same file system. For real files it is the path. */
export type FileAddress = string | object;

/**
 * The files of the log, of the values or of snapshots. This is an interface so that a simulated
 * disk can lose, tear and corrupt written data. All names are in one flat directory.
 *
 * An operation without room fails with DISK_FULL. Its data was not written, or only in part, and
 * the caller may write it again later. A sync never fails with DISK_FULL.
 */
export interface LogDisk {
  /** The names of all files, in no particular order. */
  list(): Promise<readonly string[]>;
  /**
   * Opens `name`, and creates an empty file when it does not exist. A new file is durable after
   * syncDirectory.
   */
  open(name: string): Promise<LogFile>;
  /** The removal is durable after syncDirectory. */
  remove(name: string): Promise<void>;
  /** Replaces `target`. Durable after syncDirectory. `source` must be synced before. */
  rename(source: string, target: string): Promise<void>;
  syncDirectory(): Promise<void>;
  addressOf(name: string): FileAddress;
  /**
   * Makes `name`, which must be free, a hard link to `source`. Durable after syncDirectory.
   *
   * @throws StoreError NOT_FOUND when `source` is gone
   */
  link(source: FileAddress, name: string): Promise<void>;
  /** True when both exist, and are links to one file. */
  isLink(source: FileAddress, name: string): Promise<boolean>;
}

export interface LogFile {
  readonly sizeBytes: number;
  /** Writes all of `bytes` at `offset`. They are not durable before `sync`. */
  write(offset: number, bytes: Buffer): Promise<void>;
  /**
   * Makes everything written before this call durable.
   *
   * @throws StoreError DISK_FENCED: the process must end, because a retry could succeed without the
   *   data.
   */
  sync(): Promise<void>;
  /** Reads up to `lengthBytes` from `offset`. Returns less at the end of the file. */
  read(offset: number, lengthBytes: number): Buffer;
  /** Fills `target` without blocking the thread. Returns the part of it that the file has filled. */
  readInto(offset: number, target: Buffer): Promise<Buffer>;
  truncate(sizeBytes: number): Promise<void>;
  close(): Promise<void>;
}
