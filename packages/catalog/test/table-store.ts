import { buffer } from 'node:stream/consumers';

import { seededRandom } from '@azimuth/common';
import type { LogDisk } from '@azimuth/raft';
import type { SnapshotManifest } from '@azimuth/records';

import type { StateMachine } from '../../raft/src/driver/state-machine';
import { SnapshotStore } from '../../raft/src/snapshot/snapshot-store';
import type { KeptFile, StateFile } from '../../raft/src/snapshot/state-files';
import { RamDisk } from '../../raft/test/log/ram-disk';
import type {
  KeyRange,
  KeyValueOperation,
  KeyValueStore,
  RangeReader,
  StoreFiles,
} from '../src/engine/key-value-store';
import { MemoryKeyValueStore } from '../src/engine/memory-key-value-store';

const EVERYTHING: KeyRange = { from: Buffer.alloc(0), to: Buffer.alloc(8, 0xff) };
const LISTS_PER_TABLE = 4;
const CONFIGURATION = { voters: ['n1'], outgoing: null, learners: [] };

/**
 * A LevelDB stand-in for simulated disks. It has a table and a growing log, syncs neither, and
 * replaces both from time to time. Reads come from `content`.
 */
export class TableStore implements KeyValueStore {
  readonly content: KeyValueStore;
  readonly #disk: LogDisk;
  #sizes = new Map<string, number>();
  #unwritten: KeyValueOperation[] = [];
  #listCount = 0;
  #number = 0;

  constructor(content: KeyValueStore = new MemoryKeyValueStore(), disk: LogDisk = new RamDisk()) {
    this.content = content;
    this.#disk = disk;
  }

  readonly files: StoreFiles = {
    list: () => this.#list(),
    restore: (files) => this.#restore(files),
    verify: () => Promise.resolve(),
    flush: () => {
      this.#listCount = 0;
      return Promise.resolve();
    },
    isRewritten: (name) => name.endsWith('.table'),
  };

  get(key: Buffer): Buffer | undefined {
    return this.content.get(key);
  }

  write(operations: readonly KeyValueOperation[]): Promise<void> {
    this.#unwritten.push(...operations);
    return this.content.write(operations);
  }

  range(range: KeyRange): RangeReader {
    return this.content.range(range);
  }

  clear(): Promise<void> {
    this.#listCount = 0;
    return this.content.clear();
  }

  markCorrupt(): void {
    this.content.markCorrupt();
  }

  close(): Promise<void> {
    return this.content.close();
  }

  async #list(): Promise<readonly StateFile[]> {
    const operations = this.#unwritten.splice(0);
    if (this.#listCount++ % LISTS_PER_TABLE === 0) {
      await this.#removeFiles();
      const pairs = await this.content.range(EVERYTHING).next(Infinity);
      const all = pairs.map(([key, value]) => ({ key, value }));
      await this.#append(`${this.#number}.table`, all);
    } else await this.#append(`${this.#number}.wal`, operations);
    return Array.from(this.#sizes, ([name, sizeBytes]) => {
      return { name, sizeBytes, address: this.#disk.addressOf(name) };
    });
  }

  async #restore(files: readonly KeptFile[]): Promise<void> {
    await this.clear();
    await this.#removeFiles();
    const texts: string[] = [];
    for (const file of files) texts.push((await buffer(file.read())).toString());
    const lines = texts.join('').split('\n').slice(0, -1);
    await this.content.write(lines.map(decodeLine));
  }

  async #removeFiles(): Promise<void> {
    for (const name of await this.#disk.list()) await this.#disk.remove(name);
    this.#sizes = new Map();
    this.#number += 1;
  }

  async #append(name: string, operations: readonly KeyValueOperation[]): Promise<void> {
    const bytes = Buffer.from(operations.map(encodeLine).join(''));
    const offset = this.#sizes.get(name) ?? 0;
    const file = await this.#disk.open(name);
    await file.write(offset, bytes).finally(() => file.close());
    this.#sizes.set(name, offset + bytes.length);
  }
}

function encodeLine({ key, value }: KeyValueOperation): string {
  return `${key.toString('base64')} ${value?.toString('base64') ?? '-'}\n`;
}

function decodeLine(line: string): KeyValueOperation {
  const [key = '', value = ''] = line.split(' ');
  return {
    key: Buffer.from(key, 'base64'),
    value: value === '-' ? null : Buffer.from(value, 'base64'),
  };
}

export async function saveSnapshot(
  store: SnapshotStore,
  machine: StateMachine,
): Promise<SnapshotManifest> {
  const mark = { index: machine.lastApplied(), term: 1, configuration: CONFIGURATION };
  const manifest = await (await store.freeze(mark, () => machine.listFiles()))();
  await store.sweep(manifest.index);
  return manifest;
}

/** Makes a snapshot of a machine whose files are in memory. Returns what `restore` takes. */
export async function snapshotOf(machine: StateMachine): Promise<readonly KeptFile[]> {
  const store = await SnapshotStore.open(new RamDisk(), seededRandom(1));
  return store.filesOf(await saveSnapshot(store, machine));
}
