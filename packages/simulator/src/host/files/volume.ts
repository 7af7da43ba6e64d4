import type { Random } from '@azimuth/common';

import type { ContentChange, FileContent } from './file-content';
import { DirectoryInode, FileInode } from './inode';
import type { Inode } from './inode';

/** Maximum uncommitted journal transactions. Beyond it, the oldest commits without a sync. */
const UNCOMMITTED_MAX = 256;
/** The latency range of an operation that needs only the page cache. */
const CACHED_MS = { min: 0.01, max: 0.05 };

/** The file system calls that can be made to fail. `name` stands for link, rename and remove. */
export type FileOperation =
  'lookup' | 'read' | 'create' | 'mkdir' | 'name' | 'write' | 'truncate' | 'sync' | 'syncDirectory';

/**
 * Runs before each operation, and returns the error code with which it fails, or null. It may also
 * kill the calling process, to crash it at exactly this point.
 */
export type FileFault = (operation: FileOperation, path: string) => string | null;

export interface Entry {
  readonly directory: DirectoryInode;
  readonly name: string;
}

/** Sets an entry, or removes it when `inode` is undefined. */
interface EntryChange extends Entry {
  readonly inode: Inode | undefined;
}

/** Atomic directory changes. Transactions that share one of `keys` become durable in order. */
interface Transaction {
  readonly changes: readonly EntryChange[];
  readonly keys: readonly string[];
}

/**
 * A simulated device and file system with minimal crash guarantees: a rename is atomic, and changes
 * to one file name persist in order. Methods that inject a fault return a function to clear it.
 */
export class Volume {
  readonly device: number;
  readonly root = new DirectoryInode(1);
  capacityBytes: number;
  syncMs = { min: 0.5, max: 4 };
  readonly #random: Random;
  readonly #faults = new Set<FileFault>();
  #journal: Transaction[] = [];
  #lastInode = 1;
  #usedBytes = 0;
  #foreignBytes = 0;
  readonly #delays = new Set<{ readonly delayMs: number }>();
  #hangCount = 0;
  readonly #waiting: (() => void)[] = [];

  constructor(device: number, capacityBytes: number, random: Random) {
    this.device = device;
    this.capacityBytes = capacityBytes;
    this.#random = random;
  }

  get usedBytes(): number {
    return this.#usedBytes;
  }

  get freeBytes(): number {
    return Math.max(0, this.capacityBytes - this.#usedBytes - this.#foreignBytes);
  }

  get isHung(): boolean {
    return this.#hangCount > 0;
  }

  inject(fault: FileFault): () => void {
    this.#faults.add(fault);
    return () => this.#faults.delete(fault);
  }

  /** Occupies all but `freeBytes` of the space that is free now. Returns an undo function. */
  fill(freeBytes = 0): () => void {
    const takenBytes = Math.max(0, this.freeBytes - freeBytes);
    this.#foreignBytes += takenBytes;
    return () => (this.#foreignBytes -= takenBytes);
  }

  /** Slows the volume: each asynchronous operation takes up to `delayMs` longer. */
  slow(delayMs: number): () => void {
    const delay = { delayMs };
    this.#delays.add(delay);
    return () => this.#delays.delete(delay);
  }

  /** Hangs the volume: asynchronous calls wait, and a synchronous change stalls its process. */
  hang(): () => void {
    this.#hangCount += 1;
    return () => {
      this.#hangCount -= 1;
      if (!this.isHung) for (const resume of this.#waiting.splice(0)) resume();
    };
  }

  afterHang(resume: () => void): void {
    this.#waiting.push(resume);
  }

  /** Draws the duration of an operation. It varies, so that concurrent operations get reordered. */
  latencyMs(isSync: boolean): number {
    const { min, max } = isSync ? this.syncMs : CACHED_MS;
    let spanMs = max - min;
    for (const { delayMs } of this.#delays) spanMs += delayMs;
    return min + this.#random.next() * spanMs;
  }

  /** Returns the code of the injected error for an operation, or null. */
  faultOf(operation: FileOperation, path: string): string | null {
    for (const fault of this.#faults) {
      const code = fault(operation, path);
      if (code !== null) return code;
    }
    return null;
  }

  newFile(durable?: FileContent): FileInode {
    return new FileInode((this.#lastInode += 1), durable);
  }

  newDirectory(): DirectoryInode {
    return new DirectoryInode((this.#lastInode += 1));
  }

  /** Changes a file's count of links and open descriptors. At 0, its space is freed. */
  reference(inode: Inode | undefined, step: 1 | -1): void {
    if (inode?.kind !== 'file') return;
    if (inode.referenceCount === 0) this.#usedBytes += inode.content.sizeBytes;
    inode.referenceCount += step;
    if (inode.referenceCount === 0) this.#usedBytes -= inode.content.sizeBytes;
  }

  changeContent(file: FileInode, change: ContentChange): void {
    this.#usedBytes -= file.content.sizeBytes;
    file.apply(change);
    this.#usedBytes += file.content.sizeBytes;
  }

  /**
   * Changes directory entries atomically. The change cannot become durable before earlier changes
   * to the `related` entries do, such as the creation of a moved file's parent directories.
   */
  changeEntries(changes: readonly EntryChange[], related: readonly Entry[] = []): void {
    for (const change of changes) {
      this.reference(change.inode, 1);
      this.reference(change.directory.entries.get(change.name), -1);
      setEntry(change.directory.entries, change);
    }
    const keys = [...changes, ...related].map((each) => `${each.directory.number}/${each.name}`);
    this.#journal.push({ changes, keys });
    this.#journal.splice(0, this.#journal.length - UNCOMMITTED_MAX).forEach(commit);
  }

  /** Starts a directory fsync. The returned function persists the changes made before the start. */
  beginSync(directory: DirectoryInode): () => void {
    const covered = new Set<Transaction>();
    const keys = new Set<string>();
    for (const each of this.#journal.toReversed()) {
      const isOwn = each.changes.some((change) => change.directory === directory);
      if (!isOwn && !each.keys.some((key) => keys.has(key))) continue;
      covered.add(each);
      for (const key of each.keys) keys.add(key);
    }
    return () => {
      this.#journal.filter((each) => covered.has(each)).forEach(commit);
      this.#journal = this.#journal.filter((each) => !covered.has(each));
    };
  }

  /** Drops the page cache. No file may be open. */
  losePower(): void {
    const lostKeys = new Set<string>();
    // Keep a prefix of the unsynced directory changes (like ext4), or else a random subset.
    const isOrdered = this.#random.below(2) === 0;
    const prefix = this.#random.below(this.#journal.length + 1);
    for (const [index, each] of this.#journal.splice(0).entries()) {
      const isWritten = isOrdered ? index < prefix : this.#random.below(2) === 0;
      if (isWritten && !each.keys.some((key) => lostKeys.has(key))) commit(each);
      else for (const key of each.keys) lostKeys.add(key);
    }
    this.#usedBytes = 0;
    this.#reload(this.root, new Set());
  }

  #reload(inode: Inode, seen: Set<Inode>): void {
    if (inode.kind === 'directory') {
      inode.entries = new Map(inode.durableEntries);
      for (const child of inode.entries.values()) this.#reload(child, seen);
    } else if (!seen.has(inode)) {
      seen.add(inode);
      inode.losePower(this.#random);
      inode.referenceCount = 0;
    }
    this.reference(inode, 1);
  }
}

function commit({ changes }: Transaction): void {
  for (const change of changes) setEntry(change.directory.durableEntries, change);
}

function setEntry(entries: Map<string, Inode>, { name, inode }: EntryChange): void {
  if (inode === undefined) entries.delete(name);
  else entries.set(name, inode);
}
