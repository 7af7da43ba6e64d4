import type { Random } from '@azimuth/common';
import { LogDisk } from '@azimuth/raft';
import { MachineFiles } from '@azimuth/simulator';
import type { Volume } from '@azimuth/simulator';

import { TestFiles, TestProcess } from './test-files';
import type { VirtualClock } from './virtual-clock';

/** The simulated files of a metadata node, with the Raft log on a volume of its own at `/log`. */
export class LogMachine extends MachineFiles {
  readonly volume: Volume = this.mount('/log');
  /** Makes the next sync of a file in the log fail. The writes that it covers are never durable. */
  isNextSyncFailing = false;
  /** Overrides methods of opened files. Applies to the disks that are opened afterwards. */
  intercept: TestFiles['intercept'] = () => ({});
  readonly #clock: VirtualClock | null;
  #process: TestProcess;

  /** @param clock times the file operations; with null they take no time */
  constructor(clock: VirtualClock | null, random: Random) {
    super(random);
    this.#clock = clock;
    this.#process = new TestProcess(clock);
    this.volume.inject((operation) => {
      if (operation !== 'sync' || !this.isNextSyncFailing) return null;
      this.isNextSyncFailing = false;
      return 'EIO';
    });
  }

  /** Opens a directory for the current process, and creates it if it is missing. */
  open(directory = '/log'): LogDisk {
    this.makeDirectory(directory);
    return new LogDisk(this.files(), directory);
  }

  /** Returns the file system as seen by the simulated process that now runs on this machine. */
  files(): TestFiles {
    const files = new TestFiles(this, this.#process);
    files.intercept = this.intercept;
    return files;
  }

  /** Kills the current process. With `power`, the page cache is lost too. */
  crash(kind: 'process' | 'power'): void {
    this.#process.kill();
    this.#process = new TestProcess(this.#clock);
    if (kind === 'power') this.losePower();
  }
}
