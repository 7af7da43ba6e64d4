import { StoreError } from '@azimuth/common';
import type { Random } from '@azimuth/common';
import type { LogDisk, LogFile } from '@azimuth/metadata-raft';

import { SimContent } from './sim-content';
import type { Change } from './sim-content';
import { applyName, SECTOR_BYTES } from './sim-disk';
import type { NameChange } from './sim-disk';
import type { VirtualClock } from './virtual-clock';

class Inode {
  durable = new SimContent();
  current = new SimContent();
  unsynced: Change[] = [];
}

interface Address {
  find(): Inode | undefined;
}

/**
 * A flat directory with a page cache. In a power loss, each unsynced write is lost, kept or torn,
 * independently of the others. A killed process loses none of its writes.
 */
export class SimFileDisk {
  readonly #clock: VirtualClock;
  readonly #random: Random;
  #names = new Map<string, Inode>();
  #durableNames = new Map<string, Inode>();
  #directoryChanges: NameChange<Inode>[] = [];
  #generation = 0;
  /** Range of the duration of a sync. */
  syncMsMin = 0.5;
  syncMsMax = 4;
  /** Makes the next sync fail. The writes that it covers never become durable. */
  isNextSyncFailing = false;
  /** Selects files whose sync does nothing, as if the caller had forgotten to sync. */
  isSyncForgotten: (name: string) => boolean = () => false;

  constructor(clock: VirtualClock, random: Random) {
    this.#clock = clock;
    this.#random = random;
  }

  /**
   * Returns the disk for one process. After the process has died, its pending calls never return.
   */
  mount(): LogDisk {
    const generation = this.#generation;
    const turn = <T>(action: () => T, delayMs = 0.01): Promise<T> =>
      new Promise((resolve, reject) => {
        this.#clock.schedule(delayMs, () => {
          if (generation !== this.#generation) return;
          try {
            resolve(action());
          } catch (error) {
            reject(error instanceof Error ? error : new Error(String(error)));
          }
        });
      });
    return {
      list: () => turn(() => [...this.#names.keys()]),
      open: (name) => turn(() => this.#openFile(name, turn)),
      remove: (name) =>
        turn(() => {
          if (this.#names.has(name)) this.#changeName({ kind: 'unlink', path: name });
        }),
      rename: (source, target) =>
        turn(() => {
          const inode = this.#names.get(source);
          if (inode === undefined) throw new Error(`ENOENT ${source}`);
          this.#changeName({ kind: 'unlink', path: source });
          this.#changeName({ kind: 'link', path: target, inode });
        }),
      syncDirectory: () =>
        turn(() => {
          this.#durableNames = new Map(this.#names);
          this.#directoryChanges = [];
        }, this.#syncMs()),
      addressOf: (name): Address => ({ find: () => this.#names.get(name) }),
      link: (source, name) =>
        turn(() => {
          const inode = (source as Address).find();
          if (inode === undefined) throw new StoreError('NOT_FOUND', { name });
          if (this.#names.has(name)) throw new Error(`EEXIST ${name}`);
          this.#changeName({ kind: 'link', path: name, inode });
        }),
      isLink: (source, name) =>
        turn(() => this.#names.has(name) && this.#names.get(name) === (source as Address).find()),
    };
  }

  /** Kills the process that has mounted the disk. With `power`, the page cache is lost too. */
  crash(kind: 'process' | 'power'): void {
    this.#generation += 1;
    if (kind === 'process') return;
    // The journal receives directory changes in order, so the first ones survive.
    const kept = this.#random.below(this.#directoryChanges.length + 1);
    for (const each of this.#directoryChanges.slice(0, kept)) applyName(this.#durableNames, each);
    this.#directoryChanges = [];
    const inodes = new Set([...this.#names.values(), ...this.#durableNames.values()]);
    this.#names = new Map(this.#durableNames);
    for (const inode of inodes) this.#losePower(inode);
  }

  /** Replaces this disk by an empty one. The process that used it must be dead. */
  replace(): void {
    this.#names.clear();
    this.#durableNames.clear();
    this.#directoryChanges = [];
  }

  /** Flips bits of one byte to simulate bit rot. Returns false if the file is shorter. */
  flip(name: string, offset: number, mask = 1): boolean {
    const inode = this.#names.get(name);
    if (inode?.current.flip(offset, mask) !== true) return false;
    inode.durable.flip(offset, mask);
    return true;
  }

  /** File sizes by name. */
  sizes(): ReadonlyMap<string, number> {
    return new Map([...this.#names].map(([name, inode]) => [name, inode.current.sizeBytes]));
  }

  /** The current content of a file. */
  contents(name: string): Buffer {
    return Buffer.from(this.#names.get(name)?.current.bytes ?? Buffer.alloc(0));
  }

  /** Replaces a file durably. For tests that try many kinds of damage. */
  put(name: string, bytes: Buffer): void {
    const inode = new Inode();
    inode.durable = new SimContent(bytes);
    inode.current = new SimContent(bytes);
    this.#names.set(name, inode);
    this.#durableNames.set(name, inode);
  }

  #changeName(change: NameChange<Inode>): void {
    this.#directoryChanges.push(change);
    applyName(this.#names, change);
  }

  #openFile(name: string, turn: <T>(action: () => T, delayMs?: number) => Promise<T>): LogFile {
    const inode = this.#names.get(name) ?? new Inode();
    if (!this.#names.has(name)) this.#changeName({ kind: 'link', path: name, inode });
    const apply = (write: Change): void => {
      inode.current.apply(write);
      inode.unsynced.push(write);
    };
    const read = (offset: number, lengthBytes: number): Buffer =>
      Buffer.from(inode.current.bytes.subarray(offset, offset + lengthBytes));
    return {
      get sizeBytes() {
        return inode.current.sizeBytes;
      },
      write: (offset, bytes) => {
        const copy = Buffer.from(bytes);
        return turn(() => apply({ kind: 'write', offsetBytes: offset, bytes: copy }), 0.02);
      },
      truncate: (sizeBytes) => turn(() => apply({ kind: 'truncate', sizeBytes })),
      sync: () => {
        // A sync covers only writes from before the call.
        const covered = this.isSyncForgotten(name) ? 0 : inode.unsynced.length;
        return turn(() => {
          if (this.isNextSyncFailing) {
            this.isNextSyncFailing = false;
            inode.unsynced.splice(0, covered);
            throw new StoreError('DISK_FENCED', { errno: 'EIO' });
          }
          for (const write of inode.unsynced.splice(0, covered)) {
            inode.durable.apply(write);
          }
        }, this.#syncMs());
      },
      read,
      readInto: (offset, target) =>
        turn(() => target.subarray(0, read(offset, target.length).copy(target))),
      close: () => Promise.resolve(),
    };
  }

  #losePower(inode: Inode): void {
    for (const write of inode.unsynced) {
      const fate = this.#random.below(3);
      if (fate === 0) continue;
      if (fate === 1 && write.kind === 'write') {
        const sectors = Math.ceil(write.bytes.length / SECTOR_BYTES);
        const keepBytes =
          this.#random.below(2) === 0
            ? this.#random.below(sectors + 1) * SECTOR_BYTES
            : this.#random.below(write.bytes.length + 1);
        const bytes = write.bytes.subarray(0, keepBytes);
        inode.durable.apply({ ...write, bytes });
      } else inode.durable.apply(write);
    }
    inode.unsynced = [];
    inode.current = new SimContent(inode.durable.bytes);
  }

  #syncMs(): number {
    return this.syncMsMin + this.#random.next() * (this.syncMsMax - this.syncMsMin);
  }
}
