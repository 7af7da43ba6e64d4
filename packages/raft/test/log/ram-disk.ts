import { basename, resolve } from 'node:path';

import { seededRandom, sumOf } from '@azimuth/common';
import type { OpenFile } from '@azimuth/common';
import { MachineFiles } from '@azimuth/simulator';
import { TestFiles, TestProcess } from '@azimuth/testkit';

import { LogDisk } from '../../src/disk/log-disk';

/** All disks share one volume, because snapshots link files across directories. */
const machine = new MachineFiles(seededRandom(1));
let diskCount = 0;

/** A new directory in the simulated file system, with a quota and a record of its use. */
export class RamDisk extends LogDisk {
  readonly calls: string[] = [];
  isSyncFailing = false;
  /** Size limit for all files together. */
  capacityBytes = Infinity;
  /** Number of files that are still open. */
  openFiles = 0;
  bytesRead = 0;

  constructor() {
    const files = new TestFiles(machine, new TestProcess());
    super(files, `/${(diskCount += 1)}`);
    machine.makeDirectory(this.addressOf(''));
    files.intercept = (file, path) => this.#observe(file, path);
  }

  override syncDirectory(): Promise<void> {
    this.calls.push('sync directory');
    return super.syncDirectory();
  }

  get usedBytes(): number {
    return sumOf(
      machine.paths(this.addressOf('')).map((path) => machine.file(path).content.sizeBytes),
    );
  }

  copy(): RamDisk {
    const copy = new RamDisk();
    machine.restore(copy.addressOf(''), machine.copy(this.addressOf('')));
    return copy;
  }

  /** Reads a file by name, or by its address on another disk. Empty if it is missing. */
  contents(name: string): Buffer {
    const path = resolve(this.addressOf(''), name);
    return machine.locate(path).inode === undefined ? Buffer.alloc(0) : machine.read(path);
  }

  put(name: string, bytes: Buffer): void {
    machine.write(this.addressOf(name), bytes);
  }

  /** Flips a bit, also for those who have the file open. */
  flipLive(name: string, offset: number): void {
    machine.file(this.addressOf(name)).flip(offset, 1);
  }

  #observe(file: OpenFile, path: string): Partial<OpenFile> {
    const counted = (sizeBytes: number): number => {
      this.bytesRead += sizeBytes;
      return sizeBytes;
    };
    this.openFiles += 1;
    return {
      write: async (buffers, offset) => {
        this.#note(`write ${basename(path)}`);
        if (this.capacityBytes === Infinity) return file.write(buffers, offset);
        const bytes = Buffer.concat(buffers);
        const fitting = Math.max(
          0,
          (await file.size()) + this.capacityBytes - this.usedBytes - offset,
        );
        await file.write([bytes.subarray(0, fitting)], offset);
        if (fitting < bytes.length) throw Object.assign(new Error('EDQUOT'), { code: 'EDQUOT' });
      },
      datasync: () => {
        this.#note(`sync ${basename(path)}`);
        return this.isSyncFailing ? Promise.reject(new Error('EIO')) : file.datasync();
      },
      read: (target, offset) => file.read(target, offset).then(counted),
      readSync: (target, offset) => counted(file.readSync(target, offset)),
      close: () => {
        this.openFiles -= 1;
        return file.close();
      },
    };
  }

  #note(call: string): void {
    if (this.calls.at(-1) !== call) this.calls.push(call);
  }
}
