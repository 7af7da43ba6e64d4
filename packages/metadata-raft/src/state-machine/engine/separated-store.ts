import { hasCode, StoreError } from '@azimuth/common';

import type { LogDisk } from '../../disk/log-disk';
import type {
  Checkpoints,
  FrozenView,
  KeyRange,
  KeyValueOperation,
  KeyValuePair,
  KeyValueStore,
  RangeReader,
  StoredPair,
  ValueReference,
  ValueSeparation,
} from './key-value-store';
import { RecentChanges } from './recent-changes';
import {
  decodeReference,
  encodeReference,
  FILE_HEADER_BYTES,
  recordBytes,
  usedBytes,
  ValueFiles,
} from './value-files';
import type { FoundValue, LargeValue, ValueFile } from './value-files';
import { ValueHolds } from './value-holds';

/** The key kinds of bodies and parts, the records that may hold object data. */
const BODY_KIND = 'd'.charCodeAt(0);
const PART_KIND = 'p'.charCodeAt(0);
const VALUE_BYTES_MIN = 512;
/** One write moves at most this many bytes out of a file that is mostly garbage. */
const COLLECT_BYTES_MAX = 256 * 1024;
/** Number of garbage collection steps in one `reclaim` call. Log entries wait during the call. */
const RECLAIM_STEPS = 32;

const INLINE_TAG = 0;
const REFERENCE_TAG = 1;
const INLINE = Buffer.from([INLINE_TAG]);
const REFERENCE = Buffer.from([REFERENCE_TAG]);

/** Sorts after all keys of a state machine: [FF][file u32] → [end offset u48, live u48]. */
const FILE_RECORD_KIND = 0xff;
const FILE_RECORDS: KeyRange = { from: Buffer.from([0xff]), to: Buffer.alloc(6, 0xff) };
const FILE_RECORD_BYTES = 12;
const EVERYTHING: KeyRange = { from: Buffer.from([0x00]), to: Buffer.from([0xff]) };
const NOTHING: KeyRange = { from: Buffer.from([0x00]), to: Buffer.from([0x00]) };
const FORMAT_KEY = Buffer.from([0xff, 0, 0, 0, 0]);
const FORMAT = Buffer.from([1]);
/** → [records u48, obsolete records u48] in the snapshots. */
const CHAIN_KEY = Buffer.from([0xff, 0, 0, 0, 0, 1]);
const CHAIN_BYTES = 12;
const READ_SIZE = 1_000;
/** With fewer dead records, a chain of snapshots is not worth replacing by a full one. */
const DEAD_RECORDS_MIN = 1_000;

export interface SeparatedStoreOptions {
  readonly base: KeyValueStore;
  /** Contains only value files. */
  readonly disk: LogDisk;
  readonly valueBytesMin?: number;
  readonly fileBytesMax?: number;
  /** Limit for the changes remembered since the last snapshot. */
  readonly changesBytesMax?: number;
}

/**
 * Keeps large values outside an ordered store: they are appended to files, and the store holds
 * their positions (WiscKey, FAST '16). The log, tables and compaction of the store then do not
 * carry bodies, and a snapshot can refer to the files.
 *
 * F1 A value is in its file before the store refers to it. Neither is synced before the store is
 *    closed, because the content of a store that was not closed is not used. Files that snapshots
 *    hold are synced earlier.
 * F2 A file is removed only when the store refers to nothing in it, no snapshot holds it and no
 *    reader from before that moment is open. A scan of the records of the file, or clearing the
 *    store, proves that the store does not refer to it.
 * F3 The number of live bytes of a file is written with every change to the file. It only decides
 *    which files are worth a scan.
 */
export class SeparatedStore implements KeyValueStore {
  readonly #base: KeyValueStore;
  readonly #files: ValueFiles;
  readonly #holds: ValueHolds;
  readonly #valueBytesMin: number;
  /** The open readers, oldest first, each with the number of readers created before it. */
  readonly #readers = new Map<RangeReader, number>();
  #readersMade = 0;
  readonly #touched = new Set<ValueFile>();
  readonly #changes: RecentChanges;
  /** Number of all records and of obsolete records in the last full snapshot and its successors. */
  #chain = { count: 0, deadCount: 0 };
  #storedChainCount = 0;
  /** The files that these snapshots hold. Their holds are released together. */
  #heldByChain = new Set<number>();
  #scan: { readonly file: ValueFile; offset: number } | null = null;

  private constructor(options: SeparatedStoreOptions, files: ValueFiles, holds: ValueHolds) {
    this.#base = options.base;
    this.#files = files;
    this.#holds = holds;
    this.#valueBytesMin = options.valueBytesMin ?? VALUE_BYTES_MIN;
    this.#changes = new RecentChanges(
      (key) => this.#base.get(key) !== undefined,
      options.changesBytesMax,
    );
  }

  static async open(options: SeparatedStoreOptions): Promise<SeparatedStore> {
    const files = await ValueFiles.open(options.disk, options.fileBytesMax);
    const store = new SeparatedStore(options, files, await ValueHolds.open(options.disk));
    if (!(await store.#load())) await store.clear();
    return store;
  }

  get separation(): ValueSeparation {
    return {
      freeze: (index) => this.#freeze(index),
      freezeChanges: (since, index) => this.#freezeChanges(since, index),
      resumeChanges: (index) => this.#changes.restart(index),
      read: (reference) => this.#files.read(reference),
      release: (index) => this.#release(index),
    };
  }

  /** A checkpoint refers to the same value files as its snapshot, which holds them. */
  get checkpoints(): Checkpoints | undefined {
    const { checkpoints } = this.#base;
    if (checkpoints === undefined) return undefined;
    const restore = async (index: number): Promise<boolean> => {
      await this.clear();
      const isRestored = (await checkpoints.restore(index)) && (await this.#load());
      if (!isRestored) await this.clear();
      return isRestored;
    };
    return { ...checkpoints, restore };
  }

  get(key: Buffer): Buffer | undefined {
    const stored = this.#base.get(key);
    return stored === undefined || !isSeparable(key) ? stored : this.#resolve(stored);
  }

  async write(operations: readonly KeyValueOperation[]): Promise<void> {
    const batch: KeyValueOperation[] = [];
    const large: LargeValue[] = [];
    for (const operation of operations) {
      const { key, value, reference } = operation;
      if (!isSeparable(key)) {
        batch.push(operation);
        continue;
      }
      // A body with inline data has a new sequence in its key, so it never replaces an older value.
      if (value === null || key[0] === PART_KIND) this.#forget(key);
      if (value === null) batch.push({ key, value });
      else if (reference !== undefined) batch.push(this.#refer(key, reference));
      else if (value.length >= this.#valueBytesMin) large.push({ key, value });
      else batch.push({ key, value: Buffer.concat([INLINE, value]) });
    }
    await this.#append(large, batch);
    await this.#writeBase(batch);
    await this.#collect();
  }

  range(range: KeyRange): RangeReader {
    const reader = this.#openReader(range);
    return {
      next: async (limit) => {
        const pairs = await reader.next(limit);
        return pairs.map(([key, value]): KeyValuePair => {
          return isSeparable(key) ? [key, this.#resolve(value)] : [key, value];
        });
      },
      seek: (target) => reader.seek(target),
      close: () => this.#closeReader(reader),
    };
  }

  async clear(): Promise<void> {
    this.#changes.forget();
    this.#heldByChain = new Set();
    await this.#base.clear();
    await this.#base.write([{ key: FORMAT_KEY, value: FORMAT }]);
    this.#scan = null;
    this.#touched.clear();
    this.#readers.clear();
    this.#files.seal();
    for (const file of this.#files.all()) {
      file.liveBytes = 0;
      file.emptiedAt = 0;
      // Leftovers of an interrupted write may follow the values that a snapshot refers to. `#count`
      // moves the end forward again.
      file.endOffset = FILE_HEADER_BYTES;
    }
    await this.#removeUnused();
  }

  /** Runs the garbage collection step of a write up to `RECLAIM_STEPS` times. */
  async reclaim(): Promise<boolean> {
    this.#files.sealIf((file) => isMostlyGarbage(file));
    for (let step = 0; step < RECLAIM_STEPS; step += 1) {
      if (this.#scan === null && this.#nextScan() === null) {
        return (await this.#base.reclaim?.()) ?? true;
      }
      await this.#collect();
    }
    return false;
  }

  markDamaged(): void {
    this.#base.markDamaged();
  }

  async close(): Promise<void> {
    try {
      await this.#files.sync(this.#files.all());
    } finally {
      await this.#base.close();
      await this.#files.close();
    }
  }

  /** Returns false when the base is new or damaged. */
  async #load(): Promise<boolean> {
    try {
      if (this.#base.get(FORMAT_KEY)?.equals(FORMAT) !== true) return false;
      await this.#loadFileRecords();
      const chain = this.#base.get(CHAIN_KEY);
      if (chain?.length === CHAIN_BYTES) {
        this.#chain = { count: chain.readUIntLE(0, 6), deadCount: chain.readUIntLE(6, 6) };
      }
      return true;
    } catch (error) {
      if (hasCode(error, 'STATE_CORRUPT')) return false;
      throw error;
    }
  }

  async #loadFileRecords(): Promise<void> {
    const reader = this.#base.range(FILE_RECORDS);
    const unknown = new Set(this.#files.all());
    let last: ValueFile | null = null;
    try {
      for (;;) {
        const pairs = await reader.next(READ_SIZE);
        if (pairs.length === 0) break;
        for (const [key, value] of pairs) {
          const number = key.readUInt32BE(1);
          this.#files.reserveNumber(number);
          last = this.#files.get(number);
          if (last === null || value.length !== FILE_RECORD_BYTES) continue;
          unknown.delete(last);
          last.emptiedAt = null;
          const isWhole = last.endOffset === value.readUIntLE(0, 6);
          last.endOffset = value.readUIntLE(0, 6);
          last.liveBytes = value.readUIntLE(6, 6);
          if (!isWhole) last = null;
        }
      }
    } finally {
      await reader.close();
    }
    // The process was killed before the store referred to these files, so their records may be cut
    // off.
    for (const file of unknown) file.endOffset = FILE_HEADER_BYTES;
    const newest = this.#files.all().at(-1);
    if (newest !== undefined && newest === last) this.#files.resume(newest);
  }

  #resolve(stored: Buffer): Buffer {
    const tag = stored[0];
    if (tag === INLINE_TAG) return stored.subarray(1);
    if (tag === REFERENCE_TAG) return this.#files.read(decodeReference(stored.subarray(1)));
    throw new StoreError('STATE_CORRUPT', { tag: tag ?? 'none' });
  }

  /** Returns the position of the value of a key; null when it is not in a file. */
  #referenceOf(key: Buffer): ValueReference | null {
    const stored = this.#base.get(key);
    return stored?.[0] === REFERENCE_TAG ? decodeReference(stored.subarray(1)) : null;
  }

  #forget(key: Buffer): void {
    const reference = this.#referenceOf(key);
    if (reference !== null) this.#count(key, reference, -1);
  }

  #refer(key: Buffer, reference: ValueReference): KeyValueOperation {
    this.#count(key, reference, 1);
    return { key, value: Buffer.concat([REFERENCE, encodeReference(reference)]) };
  }

  #count(key: Buffer, reference: ValueReference, sign: 1 | -1): void {
    const file = this.#files.get(reference.file);
    if (file === null) return;
    file.liveBytes += sign * recordBytes(key, reference.sizeBytes);
    if (sign > 0) {
      file.emptiedAt = null;
      file.endOffset = Math.max(file.endOffset, reference.offset + reference.sizeBytes);
    }
    this.#touched.add(file);
  }

  async #append(values: readonly LargeValue[], batch: KeyValueOperation[]): Promise<void> {
    if (values.length === 0) return;
    const references = await this.#files.append(values);
    for (const [position, reference] of references.entries()) {
      batch.push(this.#refer((values[position] as LargeValue).key, reference));
    }
  }

  /** F3 */
  async #writeBase(batch: KeyValueOperation[]): Promise<void> {
    for (const file of this.#touched) {
      const value = Buffer.allocUnsafe(FILE_RECORD_BYTES);
      value.writeUIntLE(file.endOffset, 0, 6);
      value.writeUIntLE(Math.max(0, file.liveBytes), 6, 6);
      batch.push({ key: fileRecordKey(file.number), value });
    }
    this.#touched.clear();
    // Without these counts, a few deletions after a restart would look like most of the state.
    if (this.#chain.count !== this.#storedChainCount) {
      this.#storedChainCount = this.#chain.count;
      const value = Buffer.alloc(CHAIN_BYTES);
      value.writeUIntLE(this.#chain.count, 0, 6);
      value.writeUIntLE(this.#chain.deadCount, 6, 6);
      batch.push({ key: CHAIN_KEY, value });
    }
    // Noted before the write, because after a failed write this store is not used any more.
    for (const operation of batch) if (isOfState(operation.key)) this.#changes.note(operation);
    await this.#base.write(batch);
  }

  /** Moves live values out of a file that is mostly garbage. One call moves a bounded amount. */
  async #collect(): Promise<void> {
    const scan = (this.#scan ??= this.#nextScan());
    if (scan === null) return;
    const moving: FoundValue[] = [];
    const until = scan.offset + COLLECT_BYTES_MAX;
    let isAtEnd = false;
    while (scan.offset < until) {
      const found = this.#files.recordAt(scan.file, scan.offset);
      isAtEnd = found === null;
      if (found === null) break;
      if (this.#isLive(found)) moving.push(found);
      scan.offset = found.end;
    }
    const batch: KeyValueOperation[] = [];
    for (const { key, reference } of moving) this.#count(key, reference, -1);
    await this.#append(moving, batch);
    if (batch.length > 0) await this.#writeBase(batch);
    if (!isAtEnd) return;
    scan.file.emptiedAt = this.#readersMade;
    this.#scan = null;
    await this.#removeUnused();
  }

  #isLive({ key, reference }: FoundValue): boolean {
    const current = this.#referenceOf(key);
    return current?.file === reference.file && current.offset === reference.offset;
  }

  #nextScan(): { readonly file: ValueFile; offset: number } | null {
    for (const file of this.#files.all()) {
      if (file.emptiedAt !== null || this.#files.isActive(file)) continue;
      if (isMostlyGarbage(file)) return { file, offset: 0 };
    }
    return null;
  }

  /** F2 */
  async #removeUnused(): Promise<void> {
    const [oldestReader = Infinity] = this.#readers.values();
    for (const file of this.#files.all()) {
      if (file.emptiedAt === null || file.emptiedAt > oldestReader) continue;
      if (this.#holds.isHeld(file.number)) continue;
      await this.#files.remove(file);
    }
  }

  #freeze(index: number): FrozenView {
    const reader = this.#openReader(EVERYTHING);
    this.#changes.restart(index);
    const chain = { count: 0, deadCount: 0 };
    this.#chain = chain;
    this.#heldByChain = new Set();
    return {
      next: async (limit) => {
        const pairs = await reader.next(limit);
        chain.count += pairs.length;
        return pairs.map(([key, stored]) => this.#storedPair(key, stored));
      },
      hold: this.#holdFiles(),
      close: () => this.#closeReader(reader),
    };
  }

  #freezeChanges(since: number, index: number): FrozenView | null {
    const changes = this.#changes.since(since);
    if (changes === null || since === index) return null;
    const count = this.#chain.count + changes.count;
    const deadCount = this.#chain.deadCount + changes.deadCount;
    if (deadCount > Math.max(DEAD_RECORDS_MIN, count / 2)) return null;
    this.#chain = { count, deadCount };
    // An open reader keeps the files of values that are overwritten before the snapshot holds them.
    const reader = this.#openReader(NOTHING);
    this.#changes.restart(index);
    let position = 0;
    return {
      next: (limit) => {
        const some = changes.slice(position, position + limit);
        position += some.length;
        const pairs = some.map(([name, value]): StoredPair => {
          const key = Buffer.from(name, 'latin1');
          return value === null ? [key, null] : this.#storedPair(key, Buffer.from(value, 'latin1'));
        });
        return Promise.resolve(pairs);
      },
      hold: this.#holdFiles(),
      close: () => this.#closeReader(reader),
    };
  }

  /** Returns a record with its value or the position of the value. */
  #storedPair(key: Buffer, stored: Buffer): StoredPair {
    if (!isSeparable(key)) return [key, stored];
    const isReference = stored[0] === REFERENCE_TAG;
    return [key, isReference ? decodeReference(stored.subarray(1)) : this.#resolve(stored)];
  }

  /** Holds the files that the store refers to now. */
  #holdFiles(): FrozenView['hold'] {
    const files = this.#files.all().filter(({ emptiedAt }) => emptiedAt === null);
    const held = this.#heldByChain;
    return async (index) => {
      await this.#files.sync(files);
      const numbers = files.map(({ number }) => number).filter((number) => !held.has(number));
      if (numbers.length > 0) await this.#holds.add(index, numbers);
      for (const number of numbers) held.add(number);
    };
  }

  #openReader(range: KeyRange): RangeReader {
    const reader = this.#base.range(range);
    this.#readers.set(reader, this.#readersMade);
    this.#readersMade += 1;
    return reader;
  }

  async #closeReader(reader: RangeReader): Promise<void> {
    this.#readers.delete(reader);
    await reader.close();
  }

  async #release(index: number): Promise<void> {
    await this.#holds.release(index);
    await this.#removeUnused();
  }
}

function isMostlyGarbage(file: ValueFile): boolean {
  return 2 * file.liveBytes <= usedBytes(file);
}

function isSeparable(key: Buffer): boolean {
  return key[0] === BODY_KIND || key[0] === PART_KIND;
}

/** True for records of the state machine, false for records of this store about its files. */
function isOfState(key: Buffer): boolean {
  return key[0] !== FILE_RECORD_KIND;
}

function fileRecordKey(number: number): Buffer {
  const key = Buffer.alloc(5, 0xff);
  key.writeUInt32BE(number, 1);
  return key;
}
