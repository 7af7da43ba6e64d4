import type { OpenFile } from '@azimuth/common';
import { isSystemError } from '@azimuth/common';

import { endOf, sliceOf } from './file-content';
import type { ContentChange } from './file-content';
import type { FileInode } from './inode';
import type { MachineFiles } from './machine-files';
import { enter, submit } from './system-calls';
import type { CallingProcess } from './system-calls';
import { systemError } from './system-error';
import type { FileOperation, Volume } from './volume';

/** A file descriptor of a simulated process. The exit of the process closes it. */
export class SimulatedFile implements OpenFile {
  readonly #machine: MachineFiles;
  readonly #process: CallingProcess;
  readonly #path: string;
  readonly #isWritable: boolean;
  readonly #volume: Volume;
  readonly #inode: FileInode;
  readonly #pending = new Set<Promise<unknown>>();
  /** Unregisters the close-at-exit hook. Null once the descriptor is released. */
  #removeExitListener: (() => void) | null;
  #closed: Promise<void> | null = null;

  constructor(machine: MachineFiles, process: CallingProcess, path: string, isWritable: boolean) {
    this.#machine = machine;
    this.#process = process;
    this.#path = path;
    this.#isWritable = isWritable;
    this.#volume = machine.volumeOf(path);
    this.#inode = machine.file(path);
    this.#volume.reference(this.#inode, 1);
    machine.openCount += 1;
    this.#removeExitListener = process.onExit(() => this.closeSync());
  }

  write(buffers: readonly Uint8Array[], offsetBytes: number): Promise<void> {
    return this.#submit(() => this.writeSync(buffers, offsetBytes));
  }

  writeSync(buffers: readonly Uint8Array[], offsetBytes: number): void {
    if (!this.#isWritable) throw systemError('EBADF', this.#path);
    const whole = { offsetBytes, bytes: Buffer.concat(buffers) };
    const fitting = sliceOf(whole, 0, this.#sizeBytesMax);
    try {
      this.#enter('write');
    } catch (error) {
      const end = offsetBytes + this.#machine.random.below(fitting.bytes.length + 1);
      if (this.#process.isAlive) this.#change(sliceOf(fitting, 0, end));
      throw error;
    }
    this.#change(fitting);
    if (endOf(fitting) < endOf(whole)) throw systemError('ENOSPC', this.#path);
  }

  read(target: Uint8Array, offsetBytes: number): Promise<number> {
    return this.#submit(() => this.#read(target, offsetBytes));
  }

  readSync(target: Uint8Array, offsetBytes: number): number {
    if (this.#closed !== null) throw systemError('EBADF', this.#path);
    return this.#read(target, offsetBytes);
  }

  datasync(): Promise<void> {
    const { version } = this.#inode;
    return this.#submit(() => this.datasyncSync(version), true);
  }

  datasyncSync(version = this.#inode.version): void {
    try {
      this.#enter('sync');
    } catch (error) {
      // Mimic Linux: a failed sync marks the pages clean, so a later sync does not write them.
      if (isSystemError(error, 'EIO') || isSystemError(error, 'ENOSPC'))
        this.#inode.markClean(version);
      throw error;
    }
    this.#inode.sync(version);
  }

  truncate(sizeBytes: number): Promise<void> {
    return this.#submit(() => this.truncateSync(sizeBytes));
  }

  /** Sets the file size. Holes count as used space, so growing the file also allocates. */
  truncateSync(sizeBytes: number): void {
    if (!this.#isWritable) throw systemError('EINVAL', this.#path);
    this.#enter('truncate');
    const fittingBytes = Math.min(sizeBytes, this.#sizeBytesMax);
    if (fittingBytes !== this.#inode.content.sizeBytes) this.#change({ sizeBytes: fittingBytes });
    if (fittingBytes < sizeBytes) throw systemError('ENOSPC', this.#path);
  }

  size(): Promise<number> {
    return this.#submit(() => {
      this.#enter('lookup');
      return this.#inode.content.sizeBytes;
    });
  }

  close(): Promise<void> {
    return (this.#closed ??= Promise.allSettled(this.#pending).then(() => this.closeSync()));
  }

  closeSync(): void {
    if (this.#removeExitListener === null) return;
    this.#removeExitListener();
    this.#removeExitListener = null;
    this.#volume.reference(this.#inode, -1);
    this.#machine.openCount -= 1;
  }

  get #sizeBytesMax(): number {
    return this.#inode.content.sizeBytes + this.#volume.freeBytes;
  }

  #read(target: Uint8Array, offsetBytes: number): number {
    this.#enter('read');
    return this.#inode.content.read(target, offsetBytes);
  }

  #change(change: ContentChange): void {
    this.#volume.changeContent(this.#inode, change);
    this.#inode.modifiedMs = this.#process.clock.wallMs();
  }

  #enter(operation: FileOperation): void {
    enter(this.#process, this.#volume, operation, this.#path);
  }

  #submit<Result>(work: () => Result, isSync = false): Promise<Result> {
    if (this.#closed !== null) return Promise.reject(systemError('EBADF', this.#path));
    const run = (): Result => {
      this.#pending.delete(result);
      if (this.#removeExitListener === null) throw systemError('EBADF', this.#path);
      return work();
    };
    const result = submit(this.#process, this.#volume, run, isSync);
    this.#pending.add(result);
    return result;
  }
}
