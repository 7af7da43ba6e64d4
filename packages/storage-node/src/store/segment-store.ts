import type {
  ShardAttributes,
  ShardListEntry,
  ShardPage,
  ShardRange,
} from '@azimuth/cluster-client';
import {
  hasCode,
  isOutOfSpace,
  isResourceExhaustion,
  isSystemError,
  StoreError,
} from '@azimuth/common';
import { KvError } from '@azimuth/kv';
import { crc32c } from '@node-rs/crc32';

import { AlignedBuffers } from '../disk/aligned-buffers';
import { DiskHealth, FENCED_MARKER_PATH } from '../disk/disk-health';
import { DiskQueue } from '../disk/disk-queue';
import { DiskSpace } from '../disk/disk-space';
import { GroupSync } from '../disk/group-sync';
import { RESERVATION_PATH } from '../disk/space-reservation';
import { locationOf, segmentOf } from '../index/index-record';
import type { ShardLocation } from '../index/index-record';
import { ShardIndex } from '../index/shard-index';
import type { IndexChange } from '../index/shard-index';
import { Findings } from '../scrubber/findings';
import type { Finding } from '../scrubber/findings';
import { scrubUnit, scrubUnits } from '../scrubber/scrub-units';
import type { ScrubSource } from '../scrubber/scrubber';
import { OwnSegmentWriter, WRITE_BYTES } from '../segment/own-segment-writer';
import { RunDirectories } from '../segment/run-directories';
import { FOOTER_ENTRY_BYTES, ownSegmentBytes, recordBytes } from '../segment/segment-format';
import type { RecordHead } from '../segment/segment-format';
import { SegmentLog } from '../segment/segment-log';
import type { Appended, SegmentContext } from '../segment/segment-log';
import { SEGMENT_DIRECTORY, SegmentTable } from '../segment/segment-table';
import { shardName } from '../segment/shard-id';
import type { ShardId } from '../segment/shard-id';
import { hasIntactTrailer, readTable } from '../segment/stored-record';
import { BufferPool } from './buffer-pool';
import { compareTarget } from './compare-target';
import { CorruptionReports } from './corruption-reports';
import { KeyedMutex } from './keyed-mutex';
import { memoryTarget } from './memory-target';
import { recoverStore } from './recover-store';
import { isSameAttributes, SegmentShardReader } from './segment-shard-reader';
import type { ShardReader, ShardStoreStatistics, ShardUpload, ShardVerdict } from './shard-store';
import { NO_ATTRIBUTES, requireValid, requireValidRange } from './shard-validity';
import { MAINTENANCE_LIMITS, StoreMaintenance } from './store-maintenance';
import type { MaintenanceAccess } from './store-maintenance';
import type { SegmentStoreOptions } from './store-options';
import { WireShardUpload } from './wire-shard';
import type { UploadTarget } from './wire-shard';

const IDLE_BUFFER_BYTES_MAX = 34 * 1024 * 1024;
export const LIST_LIMIT_MAX = 10_000;

/** Buffer pool shared by all disks, so it is sized for the process's peak, not each disk's. */
const pieceBuffers = new BufferPool(IDLE_BUFFER_BYTES_MAX);
const writeBuffers = new AlignedBuffers(WRITE_BYTES);

/**
 * Stores the shards of one disk in segments, with an index that can be rebuilt.
 *
 * S1 The order is always: write the record, fdatasync, update the index, acknowledge. So the index
 *    can be behind the segments, but never ahead.
 * S2 A lock for each shard covers every change, so that the index and the segments change in the
 *    same order.
 * S3 Shards are immutable. A PUT of other bytes under a stored id is refused, unless the stored
 *    shard is corrupt.
 */
export class SegmentStore implements ScrubSource {
  readonly diskId: string;
  readonly #options: SegmentStoreOptions;
  readonly #context: SegmentContext;
  readonly #health: DiskHealth;
  readonly #space: DiskSpace;
  readonly #table: SegmentTable;
  readonly #index: ShardIndex;
  readonly #findings: Findings;
  readonly #corruption: CorruptionReports;
  readonly #log: SegmentLog;
  readonly #mutex = new KeyedMutex();
  readonly #uploads = new Set<ShardUpload>();
  readonly #operations = new Set<Promise<void>>();
  /**
   * The shards being received, by name. `isAbsent` means that the shard index did not have the
   * shard, so storing it needs no second lookup. Any change to a shard removes it from this map.
   */
  readonly #expected = new Map<string, { isAbsent: boolean }>();
  #sequence = 0;
  #maintenance: StoreMaintenance | null = null;
  #maintenanceRound: Promise<unknown> = Promise.resolve();
  #isIndexCorrupt = false;
  #isClosed = false;

  private constructor(options: SegmentStoreOptions, index: ShardIndex) {
    const { disk, identity, observer, clock, random } = options;
    this.#options = options;
    this.diskId = identity.diskId;
    this.#index = index;
    this.#findings = new Findings(index);
    this.#corruption = new CorruptionReports({
      diskId: this.diskId,
      index,
      findings: this.#findings,
      logger: options.logger,
      exclusive: (id, task) => this.#exclusive(id, task),
      apply: (changes) => this.#applyOrFence(changes),
    });
    this.#health = new DiskHealth(this.diskId, options);
    this.#table = new SegmentTable(disk, options.openFilesMax);
    this.#space = new DiskSpace(disk, this.#health, options.space, () => this.#usedBytes());
    const directorySync = new GroupSync(() => this.#syncDirectory());
    const parts = { disk, table: this.#table, health: this.#health, directorySync };
    this.#context = {
      ...parts,
      diskId: this.diskId,
      clock,
      random,
      writeBuffers,
      runs: new RunDirectories(parts),
      onNoSpace: () => this.#space.markFull(),
      onSync: (seconds) => observer.synced(seconds),
    };
    this.#log = new SegmentLog(this.#context, options.segmentBytesMax);
  }

  /**
   * Opens the store of a formatted disk, also after a crash. Unless the index must be rebuilt, it
   * reads only what was written after the last checkpoint.
   *
   * @throws StoreError UNAVAILABLE (another process has it open) · STATE_CORRUPT (a newer format).
   */
  static async open(options: SegmentStoreOptions): Promise<SegmentStore> {
    await options.disk.makeDirectory(SEGMENT_DIRECTORY);
    await options.disk.syncDirectory('').catch((error: unknown) => {
      if (isResourceExhaustion(error)) throw error;
    });
    const index = await ShardIndex.open(options.indexBackend, options.queue ?? new DiskQueue());
    try {
      const store = new SegmentStore(options, index);
      await store.#recover();
      return store;
    } catch (error) {
      await index.close();
      const isCorruption = hasCode(error, 'STATE_CORRUPT', 'SHARD_CORRUPT');
      if (!isCorruption || options.isIndexCorrupt === true) throw error;
      return SegmentStore.open({ ...options, isIndexCorrupt: true });
    }
  }

  /** True once the background audit has read the entire index since the store opened. */
  get isAudited(): boolean {
    return this.#maintenance?.isAudited === true;
  }

  /**
   * Starts to receive a shard. If the same shard is already stored and intact, its bytes are
   * received again and compared, so that a retried PUT succeeds.
   *
   * @param mode a `flushable` shard gets its own segment, so it need not be whole in memory
   * @throws StoreError SHARD_EXISTS · DISK_FULL · DISK_FENCED · INVALID_ARGUMENT.
   */
  async beginPut(
    id: ShardId,
    attributes: ShardAttributes,
    mode?: 'flushable',
  ): Promise<ShardUpload> {
    requireValid(id, attributes);
    this.#health.requireWritable();
    const [name, expected] = [shardName(id), { isAbsent: false }];
    this.#expected.set(name, expected);
    try {
      const present = await this.#locateOrReport(id);
      expected.isAbsent = present === null;
      const target = (await this.#isIntact(present, attributes))
        ? compareTarget(id, () => this.#readTable(present as ShardLocation))
        : await this.#newTarget(id, attributes, mode);
      const upload: ShardUpload = new WireShardUpload(attributes.shardSizeBytes, target, () => {
        this.#uploads.delete(upload);
        this.#expected.delete(name);
      });
      this.#uploads.add(upload);
      return upload;
    } catch (error) {
      this.#expected.delete(name);
      throw error;
    }
  }

  async #newTarget(
    id: ShardId,
    attributes: ShardAttributes,
    mode?: 'flushable',
  ): Promise<UploadTarget> {
    const { shardSizeBytes } = attributes;
    const head: RecordHead = { kind: 'shard', id, attributes };
    const isOwn = mode === 'flushable' || shardSizeBytes > this.#options.ownSegmentAboveBytes;
    const bytes = recordBytes(shardSizeBytes);
    const release = await this.#space.reserve(
      isOwn ? ownSegmentBytes(bytes) : bytes + FOOTER_ENTRY_BYTES,
    );
    try {
      return isOwn ? await this.#ownTarget(head, release) : this.#sharedTarget(head, release);
    } catch (error) {
      release();
      throw error;
    }
  }

  /**
   * Opens a reader for a range of a shard. A range past the shard's end is truncated.
   *
   * @throws StoreError SHARD_NOT_FOUND, SHARD_CORRUPT; INVALID_ARGUMENT, as for an unaligned offset
   */
  async openRead(id: ShardId, range: ShardRange): Promise<ShardReader> {
    // Compaction may move the shard between the lookup and the open. Then look it up again.
    for (let attempt = 0; attempt < 3; attempt += 1) {
      const location = this.#requireFound(id, await this.#index.findToRead(id));
      requireValidRange(range, location.attributes.shardSizeBytes);
      const opened = this.#table.acquire(segmentOf(location));
      if (opened === null) continue;
      try {
        const file = await opened.file;
        const source = {
          file,
          diskId: this.diskId,
          location,
          pool: pieceBuffers,
          release: () => opened.release(),
          onCorrupt: (problem: string) => void this.#corruption.reportRecord(location, problem),
        };
        return await SegmentShardReader.open(source, range);
      } catch (error) {
        opened.release();
        if (!isSystemError(error, 'ENOENT')) throw error;
      }
    }
    throw await this.#lostFile(id);
  }

  /** Returns a shard's attributes, or null if it is absent. @throws StoreError SHARD_CORRUPT. */
  async stat(id: ShardId): Promise<ShardAttributes | null> {
    return (await this.#index.get(id))?.attributes ?? null;
  }

  /** Deletes a shard durably. Succeeds if it is absent. @throws StoreError DISK_FENCED · DISK_FULL */
  async delete(id: ShardId): Promise<void> {
    await this.#exclusive(id, async () => {
      this.#health.requireWritable();
      const location = await this.#locateOrReport(id);
      if (location === null && !this.#findings.has(id)) return;
      if (location?.segmentKind === 'shared') await this.#maintenance?.admitDelete();
      // A null `location` here means corruption: the shard may still be in a segment. It needs a
      // tombstone too, or rebuilding the index from the segments could resurrect it.
      const attributes = { ...(location?.attributes ?? NO_ATTRIBUTES), shardSizeBytes: 0 };
      const head: RecordHead = { kind: 'tombstone', id, attributes };
      const { entry } = await this.#append(head, [], Buffer.alloc(0));
      const { sequence } = entry;
      await this.#applyOrFence([
        location === null ? { kind: 'deleteEntry', id } : { kind: 'delete', location },
        { kind: 'putTombstone', id, sequence },
        ...this.#findings.clear(id),
      ]);
      await this.#discardRecord(location);
    });
  }

  /** Lists a placement group's shards, oldest first. The shards of one blob stay on one page. */
  async list(pgId: number, afterBlobId: string | null, limit: number): Promise<ShardPage> {
    const shards: ShardListEntry[] = [];
    for await (const { id, location } of this.#index.groupEntries(pgId, afterBlobId)) {
      const isFull = shards.length >= Math.min(limit, LIST_LIMIT_MAX);
      if (isFull && shards.at(-1)?.blobId !== id.blobId) return { shards, isTruncated: true };
      if (location === 'corrupt') void this.#corruption.reportIndexEntry(id);
      // Skip a stale index entry: its shard was deleted, or is now in another placement group.
      if (location === 'corrupt' || location?.attributes.pgId !== pgId) continue;
      const { profile, blobSizeBytes, blockBytes, shardSizeBytes } = location.attributes;
      shards.push({ ...id, profile, blobSizeBytes, blockBytes, shardSizeBytes });
    }
    return { shards, isTruncated: false };
  }

  /** Hashes a range of shard ids, so that disks can be compared without listing them. */
  readonly digest: ShardIndex['digest'] = (query) => this.#index.digest(query);

  /** The placement groups of which the disk has shards, ascending. */
  groups(): Promise<number[]> {
    return this.#index.groups();
  }

  /** Reads the whole shard from the disk and verifies all its checksums. */
  async verify(id: ShardId): Promise<ShardVerdict> {
    const location = await this.#index.find(id);
    if (location === 'corrupt') return 'corrupt';
    if (location === null) return this.#findings.has(id) ? 'corrupt' : 'absent';
    return (await this.#readsIntact(location)) ? 'intact' : 'corrupt';
  }

  /** Returns up to `limit` corrupt shards that are not repaired yet, oldest first. */
  findings(limit: number): readonly Finding[] {
    return this.#findings.list(limit);
  }

  /**
   * Returns the shard and byte counters of each placement group. After a crash, they may miss the
   * latest changes until a background scan has read the whole shard index.
   */
  groupTotals(): Readonly<Record<'shardCounts' | 'groupBytes', ReadonlyMap<number, number>>> {
    return this.#index.totals;
  }

  statistics(): ShardStoreStatistics {
    return {
      state: this.#health.state,
      capacityBytes: this.#space.capacityBytes,
      usedBytes: this.#usedBytes(),
      shardCount: Math.max(0, this.#index.totals.shardCount),
      corruptShards: this.#findings.count,
    };
  }

  /** Measures free space, and runs a round of checkpointing, compaction and index checks. */
  maintain(): Promise<void> {
    const round = this.#maintenanceRound.then(async () => {
      if (this.#isClosed || this.#isIndexCorrupt) return;
      await this.#space.measure();
      if (this.#health.isSuspended) {
        const canReopen =
          this.#space.hasSpaceForIndex && this.#options.process?.hasSpareDescriptors() !== false;
        if (this.#health.isReopeningDue(canReopen)) this.#options.onSpaceFreed?.();
        return;
      }
      await this.#maintenance?.round().catch((error: unknown) => {
        // Once LevelDB has run out of a resource, it fails until reopened, and the background scan
        // of the index would end early. So stop writes and maintenance till then.
        if (error instanceof KvError && isResourceExhaustion(error))
          throw this.#health.suspend(error);
        throw hasCode(error, 'STATE_CORRUPT') ? this.#requestIndexRebuild(error) : error;
      });
    });
    this.#maintenanceRound = round.catch(() => undefined);
    return round;
  }

  scrubSegments(): ReturnType<ScrubSource['scrubSegments']> {
    return scrubUnits(this.#table.all(), this.#index.totals.liveBytes);
  }

  scrubSegment(number: number, throttle: (bytes: number) => Promise<void>): Promise<void> {
    const verified = (bytes: number): Promise<void> => {
      this.#options.observer.scrubbed(bytes);
      return throttle(bytes);
    };
    const access = { ...this.#maintenanceAccess(), isClosed: () => this.#isClosed, verified };
    return scrubUnit(access, number);
  }

  /** Aborts uploads, waits for running operations and closes the store. */
  async close(withCheckpoint = true): Promise<void> {
    if (this.#isClosed) return;
    this.#isClosed = true;
    await Promise.all([...this.#uploads].map((upload) => upload.abort()));
    while (this.#operations.size > 0) await Promise.all(this.#operations);
    await this.#maintenanceRound;
    await this.#log.close().catch(() => undefined);
    if (withCheckpoint && !this.#isIndexCorrupt)
      await this.#maintenance?.stop().catch(() => undefined);
    await this.#table.close();
    await this.#index.close();
  }

  async #recover(): Promise<void> {
    const { disk, logger } = this.#options;
    const names = await disk.list('');
    const wasFenced = names.includes(FENCED_MARKER_PATH);
    if (wasFenced) this.#health.fence('an fsync failed in an earlier run');
    else if (names.includes(RESERVATION_PATH))
      await disk.unlink(RESERVATION_PATH).catch(() => undefined);
    const result = await recoverStore({
      context: this.#context,
      index: this.#index,
      logger,
      isReadOnly: wasFenced,
      isIndexCorrupt: this.#options.isIndexCorrupt === true,
    });
    this.#sequence = result.maxSequence;
    await this.#findings.load();
    for (const finding of result.findings) await this.#findings.add(finding);
    this.#maintenance = new StoreMaintenance(this.#maintenanceAccess(), result);
    await this.#maintenance.start();
    await this.#space.measure();
  }

  #usedBytes(): number {
    return this.#table.usedBytes + Math.max(0, this.#index.totals.ownBytes);
  }

  #sharedTarget(head: RecordHead, release: () => void): UploadTarget {
    const { shardSizeBytes } = head.attributes;
    return memoryTarget(shardSizeBytes, pieceBuffers, release, (bytes, table, shorter) => {
      const stored = shorter === undefined ? head : { ...head, attributes: shorter };
      return this.#commit(stored, table, () => this.#append(stored, [bytes], table));
    });
  }

  async #ownTarget(head: RecordHead, release: () => void): Promise<UploadTarget> {
    const writer = await OwnSegmentWriter.create(this.#context, head);
    return {
      writeBuffer: () => writer.writeBuffer(),
      fill: (count) => writer.fill(count),
      flush: () => writer.flush(),
      commit: async (table, shorter) => {
        if (shorter !== undefined) writer.shorten(shorter);
        const isStored = await this.#commit(writer.head, table, () =>
          writer.commit(table, this.#takeSequence()),
        );
        if (!isStored) await writer.discard();
        release();
      },
      discard: async () => {
        release();
        await writer.discard();
      },
    };
  }

  /** Stores and indexes a shard (S1, S2). Returns false if another PUT stored the same bytes. */
  #commit(head: RecordHead, table: Buffer, write: () => Promise<Appended>): Promise<boolean> {
    const { id, attributes } = head;
    return this.#exclusive(id, async () => {
      const isAbsent = this.#expected.get(shardName(id))?.isAbsent === true;
      const present = isAbsent ? null : await this.#locateOrReport(id);
      if (present !== null && !this.#findings.has(id)) {
        const isSame =
          isSameAttributes(present.attributes, attributes) &&
          (await this.#readTable(present)).equals(table);
        if (isSame) return false;
        throw new StoreError('SHARD_EXISTS', { ...id });
      }
      const { segment, entry } = await write();
      const location = locationOf(segment, entry);
      const replaced: IndexChange[] =
        present === null ? [] : [{ kind: 'delete', location: present }];
      await this.#applyOrFence([
        ...replaced,
        { kind: 'put', location },
        ...this.#findings.clear(id),
      ]);
      await this.#discardRecord(present);
      return true;
    });
  }

  #append(head: RecordHead, chunks: readonly Uint8Array[], table: Buffer): Promise<Appended> {
    return this.#log.append(head, [...chunks, table], () => ({
      sequence: this.#takeSequence(),
      tableChecksum: crc32c(table),
    }));
  }

  /** Runs `task` while nothing else changes the shard. `close` waits for the task. */
  async #exclusive<T>(id: ShardId, task: () => Promise<T>): Promise<T> {
    if (this.#isClosed) throw new StoreError('UNAVAILABLE', { reason: 'the store is closed' });
    const name = shardName(id);
    const operation = this.#mutex.run(name, () =>
      task().finally(() => this.#expected.delete(name)),
    );
    const settled = operation.then(
      () => undefined,
      () => undefined,
    );
    this.#operations.add(settled);
    try {
      return await operation;
    } finally {
      this.#operations.delete(settled);
    }
  }

  #takeSequence(): number {
    this.#sequence += 1;
    return this.#sequence;
  }

  /** Deletes an obsolete shard's segment file at once, if that file holds no other shards. */
  async #discardRecord(location: ShardLocation | null): Promise<void> {
    if (location?.segmentKind !== 'own') return;
    // If this fails, maintenance retries: the index tracks the file until its removal is durable.
    await this.#table.remove(segmentOf(location)).catch(() => undefined);
  }

  /** True if an intact shard is at `present`. @throws SHARD_EXISTS if it has other `attributes` */
  async #isIntact(present: ShardLocation | null, attributes: ShardAttributes): Promise<boolean> {
    if (present === null || this.#findings.has(present.id)) return false;
    if (!(await this.#readsIntact(present))) return false;
    if (isSameAttributes(present.attributes, attributes)) return true;
    throw new StoreError('SHARD_EXISTS', { ...present.id });
  }

  /** Looks up a shard. A corrupt index entry is reported for repair and counts as absent. */
  async #locateOrReport(id: ShardId): Promise<ShardLocation | null> {
    const location = await this.#index.find(id);
    if (location !== 'corrupt') return location;
    void this.#corruption.reportIndexEntry(id);
    return null;
  }

  #requireFound(id: ShardId, location: ShardLocation | null | 'corrupt'): ShardLocation {
    if (location === 'corrupt') void this.#corruption.reportIndexEntry(id);
    else if (location !== null) return location;
    if (this.#findings.has(id)) throw new StoreError('SHARD_CORRUPT', { ...id });
    throw new StoreError('SHARD_NOT_FOUND', { ...id });
  }

  async #lostFile(id: ShardId): Promise<StoreError> {
    const location = this.#requireFound(id, await this.#index.find(id));
    const problem = 'segment file is missing';
    await this.#corruption.reportRecord(location, problem);
    return new StoreError('SHARD_CORRUPT', { ...id, problem });
  }

  async #readTable(location: ShardLocation): Promise<Buffer> {
    const table = await this.#table.withFile(segmentOf(location), (file) =>
      readTable(file, location),
    );
    if (table === null) throw new StoreError('UNAVAILABLE', { ...location.id });
    return table;
  }

  /** Reads and verifies a shard, and marks or unmarks it as corrupt accordingly. */
  async #readsIntact(location: ShardLocation): Promise<boolean> {
    const known = this.#findings.get(location.id);
    let reader: ShardReader | null = null;
    try {
      const { shardSizeBytes } = location.attributes;
      reader = await this.openRead(location.id, { offsetBytes: 0, lengthBytes: shardSizeBytes });
      while ((await reader.next()) !== null);
      const problem =
        crc32c(reader.table) === location.tableChecksum
          ? await this.#trailerProblem(location)
          : 'page checksum table';
      if (problem !== null) await this.#corruption.reportRecord(location, problem);
      else if (known !== undefined) await this.#corruption.reportIntact(known, location);
      return problem === null;
    } catch (error) {
      if (!hasCode(error, 'SHARD_CORRUPT', 'SHARD_NOT_FOUND')) throw error;
      return error.code === 'SHARD_NOT_FOUND';
    } finally {
      reader?.close();
    }
  }

  /** Checks a record's trailer, which reads ignore but an index rebuild needs. Null if intact. */
  async #trailerProblem(location: ShardLocation): Promise<string | null> {
    const isIntact = await this.#table.withFile(segmentOf(location), (file) =>
      hasIntactTrailer(file, location),
    );
    return isIntact === false ? 'record trailer' : null;
  }

  /** Re-indexes a shard that is on disk but missing from the index. Call with the shard's lock. */
  async #restore(location: ShardLocation): Promise<void> {
    const { diskId } = this;
    const { id } = location;
    this.#options.logger.error({ diskId, ...id }, 'shard index had lost an entry; restored it');
    const older = await this.#index.get(id);
    const replaced: IndexChange[] = older === null ? [] : [{ kind: 'delete', location: older }];
    await this.#applyOrFence([...replaced, { kind: 'put', location }]);
    await this.#discardRecord(older);
  }

  #maintenanceAccess(): MaintenanceAccess {
    const { logger, segmentBytesMax, observer, maintenance } = this.#options;
    return {
      logger,
      segmentBytesMax,
      limits: maintenance ?? MAINTENANCE_LIMITS,
      context: this.#context,
      log: this.#log,
      space: this.#space,
      exclusive: (id, task) => this.#exclusive(id, task),
      index: this.#index,
      apply: (changes) => this.#applyOrFence(changes),
      restore: (location) => this.#restore(location),
      reportCorrupt: ({ id, attributes }, problem) =>
        this.#corruption.note({ id, pgId: attributes.pgId, problem }),
      sequence: () => this.#sequence,
      drain: () => Promise.all(this.#operations),
      compacted: (freedBytes) => observer.compacted(freedBytes),
      check: async ({ id, segment, offsetBytes }) => {
        const now = await this.#locateOrReport(id);
        if (now?.segment !== segment || now.offsetBytes !== offsetBytes) return false;
        await this.#readsIntact(now);
        return true;
      },
    };
  }

  /** Updates the shard index. An I/O error fences the disk, which holds both index and shards. */
  async #applyOrFence(changes: readonly IndexChange[]): Promise<void> {
    try {
      await this.#index.apply(changes);
    } catch (error) {
      if (isOutOfSpace(error) || isResourceExhaustion(error)) throw this.#health.suspend(error);
      if (!hasCode(error, 'STATE_CORRUPT')) throw this.#health.fence('index write failed', error);
      throw this.#requestIndexRebuild(error);
    }
  }

  /** Requests an index rebuild after LevelDB corruption. The disk itself is not fenced. */
  #requestIndexRebuild(cause: unknown): StoreError {
    this.#isIndexCorrupt = true;
    this.#options.onIndexCorrupt?.();
    return new StoreError('UNAVAILABLE', { reason: 'the index is being rebuilt' }, cause);
  }

  async #syncDirectory(): Promise<void> {
    try {
      await this.#options.disk.syncDirectory(SEGMENT_DIRECTORY);
    } catch (error) {
      throw this.#health.fenceUnlessExhausted('directory fsync failed', error);
    }
  }
}
