import { isSystemError } from '@azimuth/common';

import type { Disk } from '../disk/disk';
import type { DiskHealth } from '../disk/disk-health';
import { GroupSync } from '../disk/group-sync';
import { newSegment, runOf, runPath } from './segment-table';
import type { SegmentTable } from './segment-table';

interface Parts {
  readonly disk: Disk;
  readonly table: SegmentTable;
  readonly health: DiskHealth;
  readonly directorySync: GroupSync;
}

/** The directories for single-shard segment files. Each holds one range of file numbers. */
export class RunDirectories {
  readonly #parts: Parts;
  #newest: { readonly run: number; readonly names: Promise<GroupSync> } | null = null;

  constructor(parts: Parts) {
    this.#parts = parts;
  }

  /** Durably creates a new segment's directory. Returns a handle for batching fsyncs of it. */
  prepare(segment: number): Promise<GroupSync> {
    const run = runOf(segment);
    if (this.#newest?.run !== run) {
      this.#newest = { run, names: this.#create(run) };
      this.#newest.names.catch(() => (this.#newest = null));
    }
    return this.#newest.names;
  }

  /** Fsyncs the segment directory numbered `run`. @throws StoreError DISK_FENCED · OVERLOADED */
  async sync(run: number): Promise<void> {
    const { disk, table, health } = this.#parts;
    try {
      await disk.syncDirectory(runPath(run));
    } catch (error) {
      if (isSystemError(error, 'ENOENT') && table.isRunClosed(run)) return;
      throw health.fenceUnlessExhausted('directory fsync failed', error);
    }
  }

  /** Removes the segment directory numbered `run` if it is empty and will get no more files. */
  async removeEmpty(run: number): Promise<void> {
    const { disk, table, health } = this.#parts;
    const entry = table.get(run);
    if (entry === null || !table.isRunClosed(run) || health.isReadOnly) return;
    try {
      await disk.removeDirectory(runPath(run));
    } catch (error) {
      if (isSystemError(error, 'ENOTEMPTY')) return;
      if (!isSystemError(error, 'ENOENT')) throw error;
    }
    table.forget(entry.number);
  }

  async #create(run: number): Promise<GroupSync> {
    const { disk, table, directorySync } = this.#parts;
    await disk.makeDirectory(runPath(run));
    await directorySync.run();
    if (table.get(run) === null) table.add(newSegment(run, 'own'));
    return new GroupSync(() => this.sync(run));
  }
}
