import { StoreError } from '@azimuth/common';

import type { LogIndex } from '../core/message';
import type { SnapshotMark } from '../core/ready';
import type { LogDisk } from '../disk/log-disk';

import { readSnapshotChunks, readSnapshotHeader, writeSnapshotFile } from './snapshot-file';
import type { SnapshotHeader } from './snapshot-file';

export type StoredSnapshot = Omit<SnapshotHeader, 'endOffset'>;
export type FoundSnapshot = StoredSnapshot & { readonly sizeBytes: number };

/**
 * Snapshot files, named `snapshot-<group>-<index>`. A file contains the whole state, or the changes
 * since an earlier snapshot, its base. To read a snapshot of changes, read its chain of bases too,
 * back to a full snapshot.
 *
 * D1 A file under its final name is complete and durable.
 * D2 A base is removed only after the snapshots that build on it.
 */
export class SnapshotStore {
  readonly #disk: LogDisk;
  /** Ascending by index. The bases of each snapshot are present. */
  readonly #stored = new Map<string, FoundSnapshot[]>();

  private constructor(disk: LogDisk) {
    this.#disk = disk;
  }

  /** Finds the stored snapshots and removes the files of interrupted writes. */
  static async open(disk: LogDisk): Promise<SnapshotStore> {
    const store = new SnapshotStore(disk);
    const found: { group: string; snapshot: FoundSnapshot }[] = [];
    for (const name of await disk.list()) {
      if (name.endsWith('.part')) await disk.remove(name);
      const parsed = parseName(name);
      if (parsed === null) continue;
      const file = await disk.open(name);
      const header = readSnapshotHeader(file);
      const { sizeBytes } = file;
      await file.close();
      if (header?.index !== parsed.index) continue;
      const { index, term, baseIndex, configuration } = header;
      const snapshot = { index, term, baseIndex, configuration, sizeBytes };
      found.push({ group: parsed.group, snapshot });
    }
    for (const { group, snapshot } of found.sort((a, b) => a.snapshot.index - b.snapshot.index)) {
      const isWhole = snapshot.baseIndex === null;
      if (isWhole || store.at(group, snapshot.baseIndex) !== null) store.#add(group, snapshot);
    }
    return store;
  }

  /** The total size of all files. The next full snapshots need at most this much. */
  get sizeBytes(): number {
    return [...this.#stored.keys()].reduce((sum, group) => sum + this.sizeOf(group), 0);
  }

  /** The total size of one group's files. */
  sizeOf(group: string): number {
    return this.#stored.get(group)?.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0) ?? 0;
  }

  newest(group: string): StoredSnapshot | null {
    return this.#stored.get(group)?.at(-1) ?? null;
  }

  at(group: string, index: LogIndex): FoundSnapshot | null {
    return this.#stored.get(group)?.find((snapshot) => snapshot.index === index) ?? null;
  }

  /** The files that make up the snapshot up to `index`. The full snapshot comes first. */
  chain(group: string, index: LogIndex): readonly FoundSnapshot[] {
    const chain: FoundSnapshot[] = [];
    let next: LogIndex | null = index;
    while (next !== null) {
      const snapshot = this.at(group, next);
      if (snapshot === null) throw new StoreError('STATE_CORRUPT', { group, snapshot: next });
      chain.push(snapshot);
      next = snapshot.baseIndex;
    }
    return chain.reverse();
  }

  /**
   * Writes a snapshot. It is durable when the promise resolves. Older files stay until {@link
   * removeOlder}.
   */
  async save(
    group: string,
    mark: SnapshotMark & { readonly baseIndex: LogIndex | null },
    chunks: AsyncIterable<Buffer>,
  ): Promise<StoredSnapshot> {
    const name = snapshotName(group, mark.index);
    const part = `${name}.part`;
    const file = await this.#disk.open(part);
    try {
      await file.truncate(0);
      await writeSnapshotFile(file, mark, chunks);
      await file.sync();
    } catch (error) {
      await file.close();
      await this.#disk.remove(part);
      throw error;
    }
    const { sizeBytes } = file;
    await file.close();
    await this.#disk.rename(part, name);
    await this.#disk.syncDirectory();
    this.#add(group, { ...mark, sizeBytes });
    return mark;
  }

  /**
   * The chunks of one file, as they were saved.
   *
   * @throws StoreError STATE_CORRUPT during the iteration, when a checksum does not match.
   */
  async *read(group: string, index: LogIndex): AsyncGenerator<Buffer> {
    const name = snapshotName(group, index);
    const file = await this.#disk.open(name);
    try {
      yield* readSnapshotChunks(file, name, index);
    } finally {
      await file.close();
    }
  }

  /** Removes the files before `index` that a merge has taken out of its chain. */
  async removeMerged(group: string, index: LogIndex): Promise<void> {
    const chain = this.chain(group, index);
    const stored = this.#stored.get(group) ?? [];
    const merged = stored.filter((each) => each.index < index && !chain.includes(each));
    this.#stored.set(
      group,
      stored.filter((each) => !merged.includes(each)),
    );
    for (const each of merged.reverse()) await this.#disk.remove(snapshotName(group, each.index));
  }

  /** Removes every file of `group`, also unreadable ones. */
  async removeAll(group: string): Promise<void> {
    await this.removeOlder(group, Number.MAX_SAFE_INTEGER);
  }

  /**
   * Removes the snapshots before `index`. D2 holds if `index` belongs to a full snapshot, or if
   * nothing remains.
   */
  async removeOlder(group: string, index: LogIndex): Promise<void> {
    const kept = this.#stored.get(group)?.filter((snapshot) => snapshot.index >= index) ?? [];
    this.#stored.set(group, kept);
    const names = (await this.#disk.list()).filter((name) => {
      const parsed = parseName(name);
      return parsed?.group === group && parsed.index < index;
    });
    for (const name of names.sort().reverse()) await this.#disk.remove(name);
  }

  #add(group: string, snapshot: FoundSnapshot): void {
    const others = this.#stored.get(group)?.filter(({ index }) => index !== snapshot.index) ?? [];
    this.#stored.set(
      group,
      [...others, snapshot].sort((a, b) => a.index - b.index),
    );
  }
}

function snapshotName(group: string, index: LogIndex): string {
  return `snapshot-${group}-${String(index).padStart(16, '0')}`;
}

function parseName(name: string): { group: string; index: LogIndex } | null {
  const match = /^snapshot-(.+)-(\d{16})$/.exec(name);
  return match === null ? null : { group: match[1] ?? '', index: Number(match[2]) };
}
