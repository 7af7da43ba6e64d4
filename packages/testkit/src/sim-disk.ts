import { addTo } from '@azimuth/common';
import type { Random } from '@azimuth/common';
import type { Disk, DiskFile, FreeSpace, OpenMode } from '@azimuth/storage-node';

import { SimContent } from './sim-content';
import type { Change } from './sim-content';

export interface SimDiskOptions {
  readonly random: Random;
  /** Default 1 GiB. */
  readonly capacityBytes?: number;
}

/** An injected failure. Operations that change the disk are counted from 1. */
export interface SimFault {
  readonly atOperation: number;
  /**
   * `crash`: the operation is executed partly, and all later ones fail until `powerLoss` or `kill`.
   * Any other kind: the operation fails. After a failed sync, the covered writes never become
   * durable.
   */
  readonly kind: 'crash' | 'EIO' | 'ENOSPC' | 'EMFILE' | 'ENOMEM';
  /** Counts only operations of this kind. Default: all. */
  readonly of?: SimOperation;
}

export type SimOperation = 'create' | 'write' | 'sync' | 'truncate' | 'name' | 'syncDirectory';

interface Inode {
  content: SimContent;
  readonly durable: SimContent;
  /** Writes and truncations since the last sync, in order. */
  unsynced: Change[];
}

/** A change of a directory. */
export type NameChange<File = Inode> =
  | { readonly kind: 'link'; readonly path: string; readonly inode: File }
  | { readonly kind: 'unlink'; readonly path: string };

export const SECTOR_BYTES = 512;

/**
 * A simulated `Disk` with a page cache. In a power loss, each unsynced write is lost, kept or torn
 * at a sector boundary, independently of the others. A killed process loses none of its writes.
 */
export class SimDisk implements Disk {
  readonly #random: Random;
  readonly #capacityBytes: number;
  readonly #counts = new Map<SimOperation | 'all', number>();
  #names = new Map<string, Inode>();
  #durableNames = new Map<string, Inode>();
  #nameChanges: NameChange[] = [];
  readonly #directories = new Set<string>(['']);
  #faults: SimFault[] = [];
  #generation = 0;
  #isCrashed = false;

  constructor(options: SimDiskOptions) {
    this.#random = options.random;
    this.#capacityBytes = options.capacityBytes ?? 1024 ** 3;
  }

  /** Number of changing operations so far. */
  get operationCount(): number {
    return this.#counts.get('all') ?? 0;
  }

  get isCrashed(): boolean {
    return this.#isCrashed;
  }

  /** Sets the faults and restarts the count: the next operation is number 1. */
  inject(...faults: SimFault[]): void {
    this.#counts.clear();
    this.#faults = faults;
  }

  /** Simulates a power loss and a restart of the machine. Open files become invalid. */
  powerLoss(): void {
    const survivors = new Map(this.#durableNames);
    for (const change of this.#nameChanges) {
      // A journal keeps the order of name changes, but it may lose some of them.
      if (this.#random.below(2) === 0) applyName(survivors, change);
    }
    this.#nameChanges = [];
    this.#names = survivors;
    this.#durableNames = new Map(survivors);
    for (const inode of new Set(survivors.values())) this.#losePower(inode);
    this.#restart();
  }

  /** Simulates the death of the process. The page cache survives. */
  kill(): void {
    this.#restart();
  }

  /** Flips bits of one stored byte. */
  flip(path: string, offsetBytes: number, mask = 0x01): void {
    const inode = this.#inode(path);
    for (const each of [inode.content, inode.durable]) each.flip(offsetBytes, mask);
  }

  /** Returns a copy of the file's current content. */
  contentOf(path: string): Buffer {
    return Buffer.from(this.#inode(path).content.bytes);
  }

  /** Replaces a file's content durably. */
  replace(path: string, content: Uint8Array): void {
    const inode = newInode(content);
    this.#names.set(path, inode);
    this.#durableNames.set(path, inode);
  }

  paths(): string[] {
    return [...this.#names.keys()].sort();
  }

  async open(path: string, mode: OpenMode): Promise<DiskFile> {
    this.#requirePower();
    if (mode.startsWith('create')) {
      if (this.#names.has(path)) throw systemError('EEXIST', path);
      this.#count('create');
      this.#changeName({ kind: 'link', path, inode: newInode(Buffer.alloc(0)) });
    }
    await Promise.resolve();
    return this.#fileOf(this.#inode(path));
  }

  async rename(from: string, to: string): Promise<void> {
    this.#count('name');
    const inode = this.#inode(from);
    this.#changeName({ kind: 'link', path: to, inode });
    this.#changeName({ kind: 'unlink', path: from });
    await Promise.resolve();
  }

  async unlink(path: string): Promise<void> {
    this.#requirePower();
    this.#inode(path);
    this.#count('name');
    this.#changeName({ kind: 'unlink', path });
    await Promise.resolve();
  }

  async list(directory: string): Promise<string[]> {
    this.#requirePower();
    const prefix = directory === '' ? '' : `${directory}/`;
    const names = new Set<string>();
    for (const path of [...this.#names.keys(), ...this.#directories]) {
      if (path === directory || !path.startsWith(prefix)) continue;
      names.add(path.slice(prefix.length).split('/')[0] ?? '');
    }
    await Promise.resolve();
    return [...names].sort();
  }

  async makeDirectory(path: string): Promise<void> {
    this.#requirePower();
    this.#directories.add(path);
    await Promise.resolve();
  }

  async removeDirectory(path: string): Promise<void> {
    if ((await this.list(path)).length > 0) throw systemError('ENOTEMPTY', path);
    this.#directories.delete(path);
  }

  async syncDirectory(path: string): Promise<void> {
    this.#count('syncDirectory');
    const isIn = (change: NameChange): boolean => directoryOf(change.path) === path;
    for (const change of this.#nameChanges.filter(isIn)) applyName(this.#durableNames, change);
    this.#nameChanges = this.#nameChanges.filter((change) => !isIn(change));
    await Promise.resolve();
  }

  async syncParent(): Promise<void> {
    this.#count('syncDirectory');
    await Promise.resolve();
  }

  async freeSpace(): Promise<FreeSpace> {
    this.#requirePower();
    await Promise.resolve();
    const freeBytes = Math.max(0, this.#capacityBytes - this.#usedBytes());
    return { capacityBytes: this.#capacityBytes, freeBytes };
  }

  #fileOf(inode: Inode): DiskFile {
    const generation = this.#generation;
    const requireOpen = (): void => {
      if (generation !== this.#generation) throw systemError('EBADF', 'file of an earlier life');
    };
    return {
      write: async (buffers, offsetBytes) => {
        requireOpen();
        const bytes = Buffer.concat(buffers);
        this.#write(inode, offsetBytes, bytes);
        await Promise.resolve();
      },
      read: async (target, offsetBytes) => {
        requireOpen();
        this.#requirePower();
        await Promise.resolve();
        const end = Math.min(inode.content.sizeBytes, offsetBytes + target.byteLength);
        if (end <= offsetBytes) return 0;
        target.set(inode.content.bytes.subarray(offsetBytes, end));
        return end - offsetBytes;
      },
      datasync: async () => {
        requireOpen();
        try {
          this.#count('sync');
        } catch (error) {
          // Linux does the same: after a failed sync, it marks the pages as clean although they are
          // not on the disk.
          if (!this.#isCrashed) inode.unsynced = [];
          throw error;
        }
        for (const change of inode.unsynced) inode.durable.apply(change);
        inode.unsynced = [];
        await Promise.resolve();
      },
      truncate: async (sizeBytes) => {
        requireOpen();
        this.#count('truncate');
        this.#change(inode, { kind: 'truncate', sizeBytes });
        await Promise.resolve();
      },
      size: async () => {
        requireOpen();
        this.#requirePower();
        await Promise.resolve();
        return inode.content.sizeBytes;
      },
      close: () => Promise.resolve(),
    };
  }

  #write(inode: Inode, offsetBytes: number, bytes: Buffer): void {
    const grownBytes = Math.max(0, offsetBytes + bytes.byteLength - inode.content.sizeBytes);
    try {
      this.#count('write');
    } catch (error) {
      const part = bytes.subarray(0, this.#random.below(bytes.byteLength + 1));
      if (part.byteLength > 0) {
        this.#change(inode, { kind: 'write', offsetBytes, bytes: Buffer.from(part) });
      }
      throw error;
    }
    if (this.#usedBytes() + grownBytes > this.#capacityBytes) throw systemError('ENOSPC', 'write');
    this.#change(inode, { kind: 'write', offsetBytes, bytes });
  }

  #change(inode: Inode, change: Change): void {
    inode.unsynced.push(change);
    inode.content.apply(change);
  }

  #changeName(change: NameChange): void {
    this.#nameChanges.push(change);
    applyName(this.#names, change);
  }

  #losePower(inode: Inode): void {
    for (const change of inode.unsynced) {
      const survived = this.#surviving(change);
      if (survived !== null) inode.durable.apply(survived);
    }
    inode.unsynced = [];
    inode.content = new SimContent(inode.durable.bytes);
  }

  /**
   * Returns the part of a change that survives: all, nothing, or the sectors of a write before or
   * after a random point.
   */
  #surviving(change: Change): Change | null {
    const fate = this.#random.below(4);
    if (fate === 0) return null;
    if (fate === 1 || change.kind === 'truncate') return change;
    const sectors = Math.ceil(change.bytes.byteLength / SECTOR_BYTES);
    const at = this.#random.below(sectors + 1) * SECTOR_BYTES;
    if (fate === 2) return { ...change, bytes: change.bytes.subarray(0, at) };
    const offsetBytes = change.offsetBytes + at;
    return { ...change, offsetBytes, bytes: change.bytes.subarray(at) };
  }

  #count(operation: SimOperation): void {
    this.#requirePower();
    for (const key of ['all', operation] as const) addTo(this.#counts, key);
    const fault = this.#faults.find(
      ({ of, atOperation }) =>
        (of === undefined || of === operation) && this.#counts.get(of ?? 'all') === atOperation,
    );
    if (fault === undefined) return;
    if (fault.kind === 'crash') this.#isCrashed = true;
    throw systemError(fault.kind === 'crash' ? 'ESHUTDOWN' : fault.kind, operation);
  }

  #requirePower(): void {
    if (this.#isCrashed) throw systemError('ESHUTDOWN', 'no power');
  }

  #restart(): void {
    this.#generation += 1;
    this.#isCrashed = false;
    this.#faults = [];
  }

  #usedBytes(): number {
    let bytes = 0;
    for (const inode of new Set(this.#names.values())) bytes += inode.content.sizeBytes;
    return bytes;
  }

  #inode(path: string): Inode {
    const inode = this.#names.get(path);
    if (inode === undefined) throw systemError('ENOENT', path);
    return inode;
  }
}

function newInode(bytes: Uint8Array): Inode {
  return { content: new SimContent(bytes), durable: new SimContent(bytes), unsynced: [] };
}

export function applyName<File>(names: Map<string, File>, change: NameChange<File>): void {
  if (change.kind === 'link') names.set(change.path, change.inode);
  else names.delete(change.path);
}

function directoryOf(path: string): string {
  const slash = path.lastIndexOf('/');
  return slash < 0 ? '' : path.slice(0, slash);
}

function systemError(code: string, what: string): Error {
  return Object.assign(new Error(`${code}: ${what}`), { code });
}
