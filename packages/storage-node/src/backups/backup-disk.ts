import { join } from 'node:path';

import { BACKUP_FOLDER, DirectoryStore, OBJECT_BYTES_MAX } from '@azimuth/cluster-client';
import type { BackupSpace } from '@azimuth/cluster-client';
import { invalidArgument, StoreError } from '@azimuth/common';
import type { FileSystem, FreeSpace } from '@azimuth/common';

import { KeyedMutex } from '../store/keyed-mutex';

/** Backups take at most this share of a disk. */
const BACKUP_SHARE_MAX = 0.2;
/** Fraction of a disk that backups leave free, in addition to `lowSpaceBytes`. */
const FREE_SHARE_MIN = 0.05;

/** The space of a disk. `freeBytes` is what shards can still take. */
type MeasureSpace = () => Promise<FreeSpace>;

/** One disk's backups: plain files, safe from orphan collection and readable without a node. */
export class BackupDisk {
  readonly files: DirectoryStore;
  readonly #diskId: string;
  readonly #measure: MeasureSpace;
  /** Serialises changes, so that two writes cannot count on the same free space. */
  readonly #changes = new KeyedMutex();
  #usedBytes: number | null = null;

  constructor(files: FileSystem, diskId: string, path: string, measure: MeasureSpace) {
    this.files = new DirectoryStore(files, join(path, BACKUP_FOLDER));
    this.#diskId = diskId;
    this.#measure = measure;
  }

  /** Bytes used by backups. Counted lazily: 0 until the first change or call of `space`. */
  get usedBytes(): number {
    return this.#usedBytes ?? 0;
  }

  async space(): Promise<BackupSpace> {
    if (this.#usedBytes === null) await this.#change(() => Promise.resolve(0));
    const { capacityBytes, freeBytes } = await this.files.access(this.#measure);
    const { usedBytes } = this;
    const spareBytes = freeBytes - FREE_SHARE_MIN * capacityBytes;
    const roomBytes = Math.min(spareBytes, BACKUP_SHARE_MAX * capacityBytes - usedBytes);
    return {
      diskId: this.#diskId,
      usedBytes,
      roomBytes: Math.max(0, Math.floor(roomBytes)),
      isNearlyFull: spareBytes < 0,
    };
  }

  /** Stores a backup object. @throws StoreError DISK_FULL, INVALID_ARGUMENT, UNAVAILABLE */
  write(name: string, bytes: Buffer): Promise<void> {
    return this.#change(async () => {
      if (bytes.length > OBJECT_BYTES_MAX) throw invalidArgument('the object is too large');
      if ((await this.space()).roomBytes < bytes.length) {
        const reason = `the disk ${this.#diskId} has no more space for backups`;
        throw new StoreError('DISK_FULL', { reason });
      }
      const oldBytes = await this.files.sizeOf(name);
      await this.files.write(name, bytes);
      return bytes.length - oldBytes;
    });
  }

  remove(name: string): Promise<void> {
    return this.#change(async () => {
      const oldBytes = await this.files.sizeOf(name);
      await this.files.remove(name);
      return -oldBytes;
    });
  }

  /** Runs `work` exclusively, and adds the byte growth that it returns to `usedBytes`. */
  #change(work: () => Promise<number>): Promise<void> {
    return this.#changes.run('', async () => {
      this.#usedBytes ??= await this.#count();
      const grownBytes = await work();
      this.#usedBytes = Math.max(0, this.#usedBytes + grownBytes);
    });
  }

  async #count(): Promise<number> {
    let sizeBytes = 0;
    for (const name of await this.files.list()) sizeBytes += await this.files.sizeOf(name);
    return sizeBytes;
  }
}
