import { addTo } from '@azimuth/common';
import type { Random } from '@azimuth/common';
import { MachineFiles } from '@azimuth/simulator';
import type { FileOperation } from '@azimuth/simulator';
import { Disk } from '@azimuth/storage-node';

import { TestFiles, TestProcess } from './test-files';

const ROOT = '/disk/';

/** An injected failure. Operations that change the disk are counted from 1. */
export interface DiskFault {
  readonly atOperation: number;
  /** After a `crash`, all later operations fail too, until `powerLoss` or `kill`. */
  readonly kind: 'crash' | 'EIO' | 'EROFS' | 'ENOSPC' | 'EMFILE' | 'ENOMEM';
  /** If set, `atOperation` counts only operations of this kind. */
  readonly of?: FileOperation;
}

/** A storage disk in the simulated file system, which fails at a chosen operation. */
export class TestDisk extends Disk {
  readonly #machine: MachineFiles;
  readonly #process: TestProcess;
  readonly #counts = new Map<FileOperation | 'all', number>();
  #faults: DiskFault[] = [];
  #isCrashed = false;

  constructor(options: { readonly random: Random; readonly capacityBytes: number }) {
    const [machine, process] = [
      new MachineFiles(options.random, options.capacityBytes),
      new TestProcess(),
    ];
    super(new TestFiles(machine, process), ROOT);
    this.#machine = machine;
    this.#process = process;
    machine.makeDirectory(ROOT);
    machine.volumeOf(ROOT).inject((operation) => this.#faultOf(operation));
  }

  /** The number of file operations, other than reads and lookups, since the last `inject`. */
  get operationCount(): number {
    return this.#counts.get('all') ?? 0;
  }

  get isCrashed(): boolean {
    return this.#isCrashed;
  }

  /** Sets the faults and restarts the count: the next operation is number 1. */
  inject(...faults: DiskFault[]): void {
    this.#counts.clear();
    this.#faults = faults;
  }

  /** Restarts the process: open files become invalid, and the page cache survives. */
  kill(): void {
    this.#process.closeFiles();
    this.#isCrashed = false;
    this.#faults = [];
  }

  powerLoss(): void {
    this.kill();
    this.#machine.losePower();
  }

  /** Flips the lowest bit of one stored byte. */
  flip(path: string, offsetBytes: number): void {
    this.#machine.file(ROOT + path).flip(offsetBytes, 1);
  }

  contentOf(path: string): Buffer {
    return this.#machine.read(ROOT + path);
  }

  /** Replaces a file durably. */
  replace(path: string, content: Uint8Array): void {
    this.#machine.write(ROOT + path, content);
  }

  paths(): string[] {
    return this.#machine.paths(ROOT).map((path) => path.slice(ROOT.length));
  }

  #faultOf(operation: FileOperation): string | null {
    if (this.#isCrashed) return 'ESHUTDOWN';
    if (operation === 'lookup' || operation === 'read') return null;
    for (const key of ['all', operation] as const) addTo(this.#counts, key);
    const fault = this.#faults.find(
      ({ of, atOperation }) =>
        (of === undefined || of === operation) && this.#counts.get(of ?? 'all') === atOperation,
    );
    this.#isCrashed = fault?.kind === 'crash';
    return this.#isCrashed ? 'ESHUTDOWN' : (fault?.kind ?? null);
  }
}
