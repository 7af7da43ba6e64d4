import type { OpenFile, OpenMode } from '@azimuth/common';
import { SimulatedFiles } from '@azimuth/simulator';
import type { CallingProcess } from '@azimuth/simulator';

import type { VirtualClock } from './virtual-clock';

/** Simulated files whose open files a test can observe or break. */
export class TestFiles extends SimulatedFiles {
  /** Returns the methods that replace those of a file that is being opened. */
  intercept: (file: OpenFile, path: string) => Partial<OpenFile> = () => ({});

  override async open(path: string, mode: OpenMode): Promise<OpenFile> {
    const file = await super.open(path, mode);
    return {
      write: (buffers, offsetBytes) => file.write(buffers, offsetBytes),
      read: (target, offsetBytes) => file.read(target, offsetBytes),
      readSync: (target, offsetBytes) => file.readSync(target, offsetBytes),
      datasync: () => file.datasync(),
      truncate: (sizeBytes) => file.truncate(sizeBytes),
      size: () => file.size(),
      close: () => file.close(),
      ...this.intercept(file, path),
    };
  }
}

/** A stub process, through which unit tests use the simulated file system without a simulator. */
export class TestProcess implements CallingProcess {
  readonly clock = { wallMs: () => 0 };
  readonly isOutOfDescriptors = false;
  isAlive = true;
  readonly #timers: VirtualClock | null;
  readonly #exitListeners = new Set<() => void>();

  /** @param timers times the file operations; with null they take no time */
  constructor(timers: VirtualClock | null = null) {
    this.#timers = timers;
  }

  post(delayMs: number, callback: () => void): void {
    const run = (): void => {
      if (this.isAlive) callback();
    };
    if (this.#timers === null) void Promise.resolve().then(run);
    else this.#timers.schedule(delayMs, run);
  }

  onExit(listener: () => void): () => void {
    this.#exitListeners.add(listener);
    return () => this.#exitListeners.delete(listener);
  }

  closeFiles(): void {
    for (const listener of this.#exitListeners) listener();
  }

  /** Kills the process: its files close, and its pending calls never return. */
  kill(): void {
    this.isAlive = false;
    this.closeFiles();
  }
}
