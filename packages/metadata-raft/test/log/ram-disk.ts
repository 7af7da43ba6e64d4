import { StoreError } from '@azimuth/common';

import type { FileAddress, LogDisk, LogFile } from '../../src/disk/log-disk';

interface Address {
  find(): { bytes: Buffer } | undefined;
}

/** Files in memory that can be copied, damaged and made to fail. */
export class RamDisk implements LogDisk {
  readonly #files = new Map<string, { bytes: Buffer }>();
  readonly calls: string[] = [];
  isSyncFailing = false;
  /** Of all files together. */
  capacityBytes = Infinity;
  /** That have not been closed. */
  openFiles = 0;
  bytesRead = 0;

  list(): Promise<readonly string[]> {
    this.calls.push('list');
    return Promise.resolve([...this.#files.keys()]);
  }

  open(name: string): Promise<LogFile> {
    let file = this.#files.get(name);
    if (file === undefined) {
      file = { bytes: Buffer.alloc(0) };
      this.#files.set(name, file);
    }
    this.openFiles += 1;
    return Promise.resolve(this.#handle(name, file));
  }

  remove(name: string): Promise<void> {
    this.#files.delete(name);
    return Promise.resolve();
  }

  rename(source: string, target: string): Promise<void> {
    const file = this.#files.get(source);
    if (file !== undefined) this.#files.set(target, file);
    this.#files.delete(source);
    return Promise.resolve();
  }

  syncDirectory(): Promise<void> {
    this.calls.push('sync directory');
    return Promise.resolve();
  }

  addressOf(name: string): Address {
    return { find: () => this.#files.get(name) };
  }

  link(source: FileAddress, name: string): Promise<void> {
    this.#note(`link ${name}`);
    const file = (source as Address).find();
    if (file === undefined) return Promise.reject(new StoreError('NOT_FOUND'));
    this.#files.set(name, file);
    return Promise.resolve();
  }

  isLink(source: FileAddress, name: string): Promise<boolean> {
    const file = this.#files.get(name);
    return Promise.resolve(file !== undefined && file === (source as Address).find());
  }

  get usedBytes(): number {
    return [...this.#files.values()].reduce((sum, { bytes }) => sum + bytes.length, 0);
  }

  copy(): RamDisk {
    const copy = new RamDisk();
    for (const [name, { bytes }] of this.#files) copy.put(name, bytes);
    return copy;
  }

  contents(name: string): Buffer {
    return Buffer.from(this.#files.get(name)?.bytes ?? Buffer.alloc(0));
  }

  put(name: string, bytes: Buffer): void {
    this.#files.set(name, { bytes: Buffer.from(bytes) });
  }

  /** Turns a bit over under the feet of who has the file open. */
  flipLive(name: string, offset: number): void {
    const file = this.#files.get(name);
    file?.bytes.writeUInt8(file.bytes.readUInt8(offset) ^ 1, offset);
  }

  #handle(name: string, file: { bytes: Buffer }): LogFile {
    const read = (offset: number, lengthBytes: number): Buffer => {
      const bytes = Buffer.from(file.bytes.subarray(offset, offset + lengthBytes));
      this.bytesRead += bytes.length;
      return bytes;
    };
    return {
      get sizeBytes() {
        return file.bytes.length;
      },
      write: (offset, bytes) => {
        this.#note(`write ${name}`);
        const free = this.capacityBytes - this.usedBytes;
        const fitting = bytes.subarray(0, Math.max(0, file.bytes.length + free - offset));
        const grown = Buffer.alloc(Math.max(file.bytes.length, offset + fitting.length));
        file.bytes.copy(grown);
        fitting.copy(grown, offset);
        file.bytes = grown;
        return fitting.length === bytes.length
          ? Promise.resolve()
          : Promise.reject(new StoreError('DISK_FULL'));
      },
      sync: () => {
        this.#note(`sync ${name}`);
        if (this.isSyncFailing) return Promise.reject(new StoreError('DISK_FENCED'));
        return Promise.resolve();
      },
      read,
      readInto: (offset, target) =>
        Promise.resolve(target.subarray(0, read(offset, target.length).copy(target))),
      truncate: (sizeBytes) => {
        const cut = Buffer.alloc(sizeBytes);
        file.bytes.copy(cut, 0, 0, sizeBytes);
        file.bytes = cut;
        return Promise.resolve();
      },
      close: () => {
        this.openFiles -= 1;
        return Promise.resolve();
      },
    };
  }

  #note(call: string): void {
    if (this.calls.at(-1) !== call) this.calls.push(call);
  }
}
