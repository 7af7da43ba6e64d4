import { hasCode, required, StoreError, sumOf } from '@azimuth/common';
import type { KeptFile, LogDisk } from '@azimuth/raft';

import type {
  KeyRange,
  KeyValueOperation,
  KeyValuePair,
  KeyValueStore,
  OldBodiesQuery,
  RangeReader,
  StoreFiles,
} from './key-value-store';
import {
  decodeReference,
  encodeReference,
  FILE_HEADER_BYTES,
  isValueFile,
  recordBytes,
  usedBytes,
  ValueFiles,
} from './value-files';
import type { FoundValue, LargeValue, ValueFile, ValueReference } from './value-files';

/** Database key prefixes of the records that may hold object data: bodies and upload parts. */
const BODY_KIND = 'd'.charCodeAt(0);
const PART_KIND = 'p'.charCodeAt(0);
const VALUE_BYTES_MIN = 512;
/** Bytes of a mostly dead value file that one garbage collection step scans for live values. */
const COLLECT_BYTES_MAX = 256 * 1024;
/** Number of garbage collection steps in one `reclaim` call. Log entries wait during the call. */
const RECLAIM_STEPS = 32;
/** Bytes read per step of the scan for old inline object data. Each step blocks Raft apply. */
const OLD_BODIES_BYTES = 512 * 1024;

const INLINE_TAG = 0;
const REFERENCE_TAG = 1;
const INLINE = Buffer.from([INLINE_TAG]);
const REFERENCE = Buffer.from([REFERENCE_TAG]);

/** The keys of one record per value file: [FF][file u32] → [end offset u48, live bytes u48]. */
const FILE_RECORDS: KeyRange = { from: Buffer.from([0xff]), to: Buffer.alloc(6, 0xff) };
const FILE_RECORD_BYTES = 12;
const FORMAT_KEY = Buffer.from([0xff, 0, 0, 0, 0]);
const FORMAT = Buffer.from([1]);
const READ_SIZE = 1_000;

export interface SeparatedStoreOptions {
  readonly base: KeyValueStore;
  /** The directory for value files. It must contain nothing else. */
  readonly disk: LogDisk;
  readonly valueBytesMin?: number;
  readonly fileBytesMax?: number;
}

/**
 * Keeps large values out of an LSM store, so that compaction does not rewrite them: they are
 * appended to files, and the store holds their positions (WiscKey, FAST '16).
 *
 * F1 A value is in its file before the store refers to it. Neither is synced until close, because
 *    after a crash the store is rebuilt from a Raft snapshot and the log. A snapshot has its own
 *    hard links to the files, and syncs them.
 * F2 A file is removed only after a scan of its records, or clearing the store, has proved it
 *    unreferenced, and all readers opened before that proof are closed.
 * F3 Each file's count of live bytes is stored with every change. It is only a hint that selects
 *    the files for the scan in F2, so a wrong count cannot lose data.
 */
export class SeparatedStore implements KeyValueStore {
  readonly #base: KeyValueStore;
  readonly #files: ValueFiles;
  readonly #valueBytesMin: number;
  /** The open readers, oldest first, each with the number of readers created before it. */
  readonly #readers = new Map<RangeReader, number>();
  #readersMade = 0;
  /** Files without live values, oldest first. Each is deleted once no open reader can need it. */
  #emptied: ValueFile[] = [];
  readonly #touched = new Set<ValueFile>();
  /** Where `nextOldBodies` continues reading: a file number, and an offset in that file. */
  #walk = { number: 0, offset: 0 };
  #scan: { readonly file: ValueFile; offset: number } | null = null;

  private constructor(options: SeparatedStoreOptions, files: ValueFiles) {
    this.#base = options.base;
    this.#files = files;
    this.#valueBytesMin = options.valueBytesMin ?? VALUE_BYTES_MIN;
  }

  static async open(options: SeparatedStoreOptions): Promise<SeparatedStore> {
    const files = await ValueFiles.open(options.disk, options.fileBytesMax);
    const store = new SeparatedStore(options, files);
    try {
      if (!(await store.#load())) await store.clear();
    } catch (error) {
      await files.close().catch(() => undefined);
      throw error;
    }
    return store;
  }

  get files(): StoreFiles {
    const base = required(this.#base.files, 'files of the base');
    return {
      ...base,
      list: async () => [...(await base.list()), ...this.#files.list()],
      restore: (files) => this.#restore(base, files),
    };
  }

  async #restore(base: StoreFiles, files: readonly KeptFile[]): Promise<void> {
    await this.clear();
    // Restore the files of large values first, because records in `base` point into them (F1).
    await this.#files.link(files.filter(({ name }) => isValueFile(name)));
    await base.restore(files.filter(({ name }) => !isValueFile(name)));
    if (!(await this.#load())) throw new StoreError('STATE_CORRUPT', { store: 'values' });
  }

  get(key: Buffer): Buffer | undefined {
    const stored = this.#base.get(key);
    return stored === undefined || !isSeparable(key) ? stored : this.#resolve(stored);
  }

  async write(operations: readonly KeyValueOperation[]): Promise<void> {
    const batch: KeyValueOperation[] = [];
    const large: LargeValue[] = [];
    for (const operation of operations) {
      const { key, value } = operation;
      if (!isSeparable(key)) {
        batch.push(operation);
        continue;
      }
      // Marking the old value's space as free costs a read, so do it only where there may be one:
      // for a delete, a multipart part (which can be uploaded again), or a known overwrite.
      if (value === null || key[0] === PART_KIND || operation.isReplacement === true)
        this.#forget(key);
      if (value === null) batch.push({ key, value });
      else if (value.length >= this.#valueBytesMin) large.push({ key, value });
      else batch.push({ key, value: Buffer.concat([INLINE, value]) });
    }
    await this.#append(large, batch);
    await this.#writeBase(batch);
    await this.#collect();
    await this.#removeUnused();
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

  nextOldBodies({ keptBytes, isRewound }: OldBodiesQuery): readonly KeyValuePair[] | null {
    if (isRewound) this.#walk = { number: 0, offset: 0 };
    const files = this.#files.all().filter(({ emptiedAt }) => emptiedAt === null);
    const from = this.#walk;
    const at = files.findIndex(({ number, endOffset }) => {
      return number > from.number || (number === from.number && from.offset < endOffset);
    });
    const file = files[at];
    const newerBytes = sumOf(files.slice(at + 1).map(({ liveBytes }) => liveBytes));
    if (file === undefined || newerBytes < keptBytes) return null;
    const offset = file.number === from.number ? from.offset : FILE_HEADER_BYTES;
    const { live, end } = this.#liveValues(file, offset, OLD_BODIES_BYTES);
    this.#walk = { number: file.number, offset: end };
    return live.filter(({ key }) => key[0] === BODY_KIND).map(({ key, value }) => [key, value]);
  }

  async clear(): Promise<void> {
    this.#walk = { number: 0, offset: 0 };
    await this.#base.clear();
    await this.#base.write([{ key: FORMAT_KEY, value: FORMAT }]);
    this.#scan = null;
    this.#emptied = [];
    this.#touched.clear();
    this.#readers.clear();
    this.#files.seal();
    for (const file of this.#files.all()) await this.#files.remove(file);
  }

  /** Does a bounded amount of work to free deleted values' space. Returns true when finished. */
  async reclaim(): Promise<boolean> {
    this.#files.sealIf((file) => isMostlyGarbage(file));
    for (let step = 0; step < RECLAIM_STEPS; step += 1) {
      await this.#removeUnused();
      if (this.#scan === null && this.#nextScan() === null) {
        return (await this.#base.reclaim?.()) ?? true;
      }
      await this.#collect();
    }
    return false;
  }

  markCorrupt(): void {
    this.#base.markCorrupt();
  }

  async close(): Promise<void> {
    try {
      await this.#files.sync();
    } finally {
      await this.#base.close();
      await this.#files.close();
    }
  }

  /** Loads the usage of the files that hold large values. False if the store is new or corrupt. */
  async #load(): Promise<boolean> {
    try {
      if (this.#base.get(FORMAT_KEY)?.equals(FORMAT) !== true) return false;
      await this.#loadFileRecords();
      return true;
    } catch (error) {
      if (hasCode(error, 'STATE_CORRUPT')) return false;
      throw error;
    }
  }

  async #loadFileRecords(): Promise<void> {
    const reader = this.#base.range(FILE_RECORDS);
    const unknown = new Set(this.#files.all());
    try {
      for (;;) {
        const pairs = await reader.next(READ_SIZE);
        if (pairs.length === 0) break;
        for (const [key, value] of pairs) {
          const number = key.readUInt32BE(1);
          this.#files.reserveNumber(number);
          const file = this.#files.get(number);
          if (file === null || value.length !== FILE_RECORD_BYTES) continue;
          unknown.delete(file);
          file.endOffset = value.readUIntLE(0, 6);
          file.liveBytes = value.readUIntLE(6, 6);
        }
      }
    } finally {
      await reader.close();
    }
    // A file whose length was never recorded is a crash leftover, possibly torn. Treat it as empty.
    for (const file of unknown) file.endOffset = FILE_HEADER_BYTES;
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
    this.#touched.add(file);
  }

  async #append(values: readonly LargeValue[], batch: KeyValueOperation[]): Promise<void> {
    if (values.length === 0) return;
    const references = await this.#files.append(values);
    for (const [position, reference] of references.entries()) {
      batch.push(this.#refer((values[position] as LargeValue).key, reference));
    }
  }

  /** Writes `batch` atomically with the new size and live bytes of each changed value file. */
  async #writeBase(batch: KeyValueOperation[]): Promise<void> {
    for (const file of this.#touched) {
      const value = Buffer.allocUnsafe(FILE_RECORD_BYTES);
      value.writeUIntLE(file.endOffset, 0, 6);
      value.writeUIntLE(Math.max(0, file.liveBytes), 6, 6);
      batch.push({ key: fileRecordKey(file.number), value });
    }
    this.#touched.clear();
    await this.#base.write(batch);
  }

  /** Moves live values out of a file that is mostly garbage. One call moves a bounded amount. */
  async #collect(): Promise<void> {
    const scan = (this.#scan ??= this.#nextScan());
    if (scan === null) return;
    const { live: moving, end } = this.#liveValues(scan.file, scan.offset, COLLECT_BYTES_MAX);
    scan.offset = end;
    const batch: KeyValueOperation[] = [];
    for (const { key, reference } of moving) this.#count(key, reference, -1);
    await this.#append(moving, batch);
    if (batch.length > 0) await this.#writeBase(batch);
    if (end < scan.file.endOffset) return;
    scan.file.emptiedAt = this.#readersMade;
    this.#emptied.push(scan.file);
    this.#scan = null;
  }

  /** Returns the live values in about `sizeBytes` from `offset`, and the next record's offset. */
  #liveValues(
    file: ValueFile,
    offset: number,
    sizeBytes: number,
  ): { live: FoundValue[]; end: number } {
    const live: FoundValue[] = [];
    let end = offset;
    while (end < offset + sizeBytes) {
      const found = this.#files.recordAt(file, end);
      if (found === null) return { live, end: file.endOffset };
      if (this.#isLive(found)) live.push(found);
      end = found.end;
    }
    return { live, end };
  }

  #isLive({ key, reference }: FoundValue): boolean {
    const current = this.#referenceOf(key);
    return current?.file === reference.file && current.offset === reference.offset;
  }

  #nextScan(): { readonly file: ValueFile; offset: number } | null {
    for (const file of this.#files.all()) {
      if (file.emptiedAt !== null || this.#files.isActive(file)) continue;
      // Do not compact the file in which `nextOldBodies` is looking for old inline object data. It
      // judges age by file order, and compaction would move that data to the newest file.
      if (file.number === this.#walk.number && this.#walk.offset < file.endOffset) continue;
      if (isMostlyGarbage(file)) return { file, offset: 0 };
    }
    return null;
  }

  /** Deletes the unreferenced value files that no open reader can still need (F2). */
  async #removeUnused(): Promise<void> {
    const [oldestReader = Infinity] = this.#readers.values();
    while ((this.#emptied[0]?.emptiedAt ?? NaN) <= oldestReader) {
      await this.#files.remove(required(this.#emptied.shift(), 'file'));
    }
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
}

function isMostlyGarbage(file: ValueFile): boolean {
  return 2 * file.liveBytes <= usedBytes(file);
}

function isSeparable(key: Buffer): boolean {
  return key[0] === BODY_KIND || key[0] === PART_KIND;
}

function fileRecordKey(number: number): Buffer {
  const key = Buffer.alloc(5, 0xff);
  key.writeUInt32BE(number, 1);
  return key;
}
