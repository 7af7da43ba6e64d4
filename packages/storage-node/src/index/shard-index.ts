import { hasCode, isOutOfSpace, isResourceExhaustion, StoreError } from '@azimuth/common';
import { isLockedError } from '@azimuth/kv';
import type { KvDatabase, KvOperation, KvRange } from '@azimuth/kv';
import { crc32c } from '@node-rs/crc32';

import type { DiskQueue } from '../disk/disk-queue';
import { shardName } from '../segment/shard-id';
import type { ShardId } from '../segment/shard-id';
import { throwNamed } from './index-backend';
import type { IndexBackend } from './index-backend';
import {
  decodeLocation,
  decodeTombstone,
  encodeLocation,
  encodeTombstone,
  groupKey,
  KEY_SPACES,
  metaKey,
  pgIdOfKey,
  removalKey,
  shardIdOfGroupKey,
  shardIdOfKey,
  shardKey,
} from './index-record';
import type { ShardLocation } from './index-record';
import { IndexTotals } from './index-totals';
import { digestKeys, digestRange } from './shard-digest';
import type { DigestQuery, ShardDigest } from './shard-digest';

export type IndexChange =
  | { readonly kind: 'put'; readonly location: ShardLocation }
  /** Removes a shard from the index. If it has a file to itself, queues that for unlinking. */
  | { readonly kind: 'delete'; readonly location: ShardLocation }
  /** `remove` queues a dead shard's file for unlinking; `removed` says the unlink is durable. */
  | { readonly kind: 'remove' | 'removed'; readonly location: ShardLocation }
  /** Removes a corrupt index entry. Its placement group key stays behind, which is harmless. */
  | { readonly kind: 'deleteEntry'; readonly id: ShardId }
  /** Records a deletion: the shard's records with a lower sequence number are dead. */
  | { readonly kind: 'putTombstone'; readonly id: ShardId; readonly sequence: number }
  | { readonly kind: 'deleteTombstone'; readonly id: ShardId }
  | { readonly kind: 'putFinding'; readonly id: ShardId; readonly value: Buffer }
  | { readonly kind: 'deleteFinding'; readonly id: ShardId };

/** A shard's index entries: its location, and the sequence number of its deletion, if any. */
export interface KnownShard {
  readonly location: ShardLocation | null;
  readonly tombstone: number | null;
}

/** Reads the whole index as it was at the start of the scan. */
export interface IndexScan {
  /** Scans up to `keys` more index keys; null at the end. @throws StoreError STATE_CORRUPT */
  next(keys: number): Promise<{ locations: ShardLocation[]; keyCount: number } | null>;
}

type MetaName = 'state' | 'checkpoint';

const NOTHING = Buffer.alloc(0);
const PAGE_KEYS = 1000;
/** Page size when listing a placement group. Small, because each key costs a lookup. */
const GROUP_PAGE_KEYS = 128;
/** Entries in the shard lookup cache: about half a megabyte. */
const RECENT_MAX = 1_024;

/**
 * Maps shards to their disk locations, in LevelDB. Writes are not synced, because the index can be
 * rebuilt from the segment files. Each value has a checksum. If LevelDB itself reports corruption,
 * methods throw StoreError STATE_CORRUPT; the index must then be rebuilt.
 *
 * X1 For every shard with a record on the disk, the index holds the newest record's location, or a
 *    tombstone. So a record with neither is not garbage: its index entry was lost.
 * X2 No read blocks the event loop, which may also run the Raft log.
 */
export class ShardIndex {
  /** Shard and byte counts, updated as each change becomes visible to readers. */
  totals = new IndexTotals();
  readonly #backend: IndexBackend;
  readonly #queue: DiskQueue;
  /** Cache of `findToRead` lookups by shard name. A change to a shard invalidates its entry. */
  readonly #recent = new Map<string, ReturnType<ShardIndex['find']>>();
  #database: KvDatabase;
  #pending: IndexChange[] = [];
  #lastBatch: Promise<void> = Promise.resolve();
  #nextBatch: Promise<void> | null = null;
  /** True after a failed write or sync. The WAL is then suspect, so `sync` flushes the memtable. */
  #hasFailed = false;

  private constructor(backend: IndexBackend, database: KvDatabase, queue: DiskQueue) {
    this.#queue = queue;
    this.#backend = backend;
    this.#database = database;
  }

  /**
   * Opens the index. An unreadable database is replaced by an empty one, for recovery to rebuild.
   *
   * @throws StoreError UNAVAILABLE when another process has it open · DISK_FULL.
   */
  static async open(backend: IndexBackend, queue: DiskQueue): Promise<ShardIndex> {
    try {
      const database = await backend.open().catch(async (error: unknown) => {
        if (isLockedError(error) || isResourceExhaustion(error)) throw error;
        // A full disk is not corruption, so keep the index. A rebuild would need even more space.
        if (isOutOfSpace(error)) throw new StoreError('DISK_FULL', { store: 'shard index' }, error);
        await backend.destroy();
        return backend.open();
      });
      return new ShardIndex(backend, database, queue);
    } catch (error) {
      if (!isLockedError(error)) throw error;
      throw new StoreError('UNAVAILABLE', { reason: 'another process uses this disk' }, error);
    }
  }

  /** Empties the index. Creates a new database, because any part of the old one may be corrupt. */
  async reset(): Promise<void> {
    await this.#database.close();
    await this.#backend.destroy();
    this.totals = new IndexTotals();
    this.#recent.clear();
    this.#database = await this.#backend.open();
  }

  /** Looks up a shard. @throws StoreError SHARD_CORRUPT if its entry or index block is corrupt */
  async get(id: ShardId): Promise<ShardLocation | null> {
    try {
      return entryOf(id, await this.#get(shardKey(KEY_SPACES.shard, id)));
    } catch (error) {
      if (!hasCode(error, 'STATE_CORRUPT')) throw error;
      throw new StoreError('SHARD_CORRUPT', { ...id, problem: 'index block' }, error);
    }
  }

  /** Looks up many shards' index entries. @throws StoreError SHARD_CORRUPT, STATE_CORRUPT */
  async lookUp(ids: readonly ShardId[]): Promise<KnownShard[]> {
    const { shard, tombstone } = KEY_SPACES;
    const keys = ids.flatMap((id) => [shardKey(shard, id), shardKey(tombstone, id)]);
    const values = await this.#database.getMany(keys).catch(throwNamed);
    return ids.map((id, at) => ({
      location: entryOf(id, values[2 * at]),
      tombstone: tombstoneOf(id, values[2 * at + 1]),
    }));
  }

  /** Looks up a shard like `get`, but returns `corrupt` instead of throwing. */
  async find(id: ShardId): Promise<ShardLocation | null | 'corrupt'> {
    try {
      return await this.get(id);
    } catch (error) {
      if (!hasCode(error, 'SHARD_CORRUPT')) throw error;
      return 'corrupt';
    }
  }

  /** A cached `find`, as shards are read in many pieces. Integrity checks must use `find`. */
  findToRead(id: ShardId): ReturnType<ShardIndex['find']> {
    const name = shardName(id);
    const known = this.#recent.get(name);
    if (known !== undefined) return known;
    const lookup = this.find(id);
    if (this.#recent.size === RECENT_MAX) this.#recent.clear();
    this.#recent.set(name, lookup);
    const forget = (): boolean => this.#recent.delete(name);
    lookup.then((found) => (found === null || found === 'corrupt') && forget(), forget);
    return lookup;
  }

  /** Applies changes atomically and in order, with group commit. Resolves once they are visible. */
  async apply(changes: readonly IndexChange[]): Promise<void> {
    for (const change of changes) this.#pending.push(change);
    if (changes.length === 0) return;
    this.#nextBatch ??= this.#startBatch();
    await this.#nextBatch;
  }

  /** Writes pending changes after the previous batch, as concurrent writes would block threads. */
  async #startBatch(): Promise<void> {
    await this.#lastBatch;
    const changes = this.#pending;
    this.#pending = [];
    this.#nextBatch = null;
    const batch = this.#write(changes);
    this.#lastBatch = batch.catch(() => undefined);
    await batch;
  }

  async #write(changes: readonly IndexChange[]): Promise<void> {
    const operations = changes.flatMap(operationsOf);
    await this.#run(() => this.#notingFailure(this.#database.write(operations)));
    for (const change of changes) {
      if (this.#recent.size > 0) this.#recent.delete(shardName(idOf(change)));
      if (change.kind === 'put') this.totals.count(change.location, 1);
      else if (change.kind === 'delete') this.totals.count(change.location, -1);
    }
  }

  /** Yields the deleted or replaced shards whose dedicated segment files still await removal. */
  async *removals(): AsyncGenerator<ShardLocation> {
    for await (const [key, value] of this.#range(spaceRange(KEY_SPACES.removal))) {
      yield decodeLocation(shardIdOfKey(key), value) ?? throwCorrupt();
    }
  }

  /** Yields every entry in key order, and `null` for an entry with a wrong checksum. */
  async *entries(): AsyncGenerator<ShardLocation | null> {
    for await (const [key, value] of this.#range(spaceRange(KEY_SPACES.shard))) {
      yield key.byteLength === 18 ? decodeLocation(shardIdOfKey(key), value) : null;
    }
  }

  /** Yields a placement group's shards, oldest blob first, starting after `afterBlobId`. */
  async *groupEntries(
    pgId: number,
    afterBlobId: string | null,
  ): AsyncGenerator<{ id: ShardId; location: ShardLocation | null | 'corrupt' }> {
    const lte = groupKey(pgId, { blobId: 'f'.repeat(32), shardIndex: 255 });
    const range =
      afterBlobId === null
        ? { gte: groupKey(pgId, { blobId: '0'.repeat(32), shardIndex: 0 }), lte }
        : { gt: groupKey(pgId, { blobId: afterBlobId, shardIndex: 255 }), lte };
    for await (const page of this.#pages(range, GROUP_PAGE_KEYS)) {
      const ids = page.map(([key]) => shardIdOfGroupKey(key));
      const keys = ids.map((id) => shardKey(KEY_SPACES.shard, id));
      const values = await this.#run(() => this.#database.getMany(keys));
      for (const [at, id] of ids.entries()) {
        const value = values[at];
        yield {
          id,
          location: value === undefined ? null : (decodeLocation(id, value) ?? 'corrupt'),
        };
      }
    }
  }

  /** Hashes the ids of the shards that match `query`, without reading their data. */
  async digest(query: DigestQuery): Promise<ShardDigest> {
    const keys = this.#database.keys(digestRange(query));
    try {
      return await digestKeys(query, () => this.#run(() => keys.next(PAGE_KEYS)));
    } finally {
      await keys.close();
    }
  }

  /** Returns the placement groups that have shards here, ascending. It seeks once for each. */
  async groups(): Promise<number[]> {
    const pgIds: number[] = [];
    const { lt } = spaceRange(KEY_SPACES.group);
    for (;;) {
      const gte = groupKey((pgIds.at(-1) ?? 0) + 1, { blobId: '0'.repeat(32), shardIndex: 0 });
      const { entries } = await this.#run(() => this.#database.readPage({ gte, lt }, 1));
      const [key] = entries[0] ?? [];
      if (key === undefined) return pgIds;
      pgIds.push(pgIdOfKey(key));
    }
  }

  async *findings(): AsyncGenerator<{ readonly id: ShardId; readonly value: Buffer }> {
    for await (const [key, value] of this.#range(spaceRange(KEY_SPACES.finding))) {
      yield { id: shardIdOfKey(key), value };
    }
  }

  /**
   * Returns the sequence of the shard's newest tombstone, or null if none is known.
   *
   * @throws StoreError SHARD_CORRUPT when the tombstone does not match its checksum.
   */
  async getTombstone(id: ShardId): Promise<number | null> {
    return tombstoneOf(id, await this.#get(shardKey(KEY_SPACES.tombstone, id)));
  }

  /**
   * Returns the sequence number of a shard's newest indexed write or delete; -1 if there is none. A
   * segment record with a greater number is missing from the index (X1).
   *
   * @throws StoreError SHARD_CORRUPT
   */
  async newestSequence(id: ShardId): Promise<number> {
    return Math.max((await this.get(id))?.sequence ?? -1, (await this.getTombstone(id)) ?? -1);
  }

  /** Returns null when the index has no such value. @throws StoreError STATE_CORRUPT */
  async readMeta(name: MetaName): Promise<unknown> {
    const value = await this.#get(metaKey(name));
    if (value === undefined) return null;
    const body = value.subarray(4);
    if (value.byteLength < 4 || value.readUInt32BE(0) !== crc32c(body)) throwCorrupt();
    return JSON.parse(body.toString('utf8'));
  }

  async writeMeta(name: MetaName, content: object): Promise<void> {
    const value = Buffer.from(`0000${JSON.stringify(content)}`);
    value.writeUInt32BE(crc32c(value.subarray(4)), 0);
    await this.#run(() =>
      this.#notingFailure(this.#database.write([{ key: metaKey(name), value }])),
    );
  }

  /** Makes all changes durable. `isLast` also flushes the memtable, so startup replays no log. */
  async sync(isLast = false): Promise<void> {
    const isFlushed = this.#hasFailed || isLast;
    this.#hasFailed = false;
    await this.#notingFailure(this.#backend.sync(isFlushed)).catch(throwNamed);
  }

  #notingFailure(work: Promise<void>): Promise<void> {
    return work.catch((error: unknown) => {
      this.#hasFailed = true;
      throw error;
    });
  }

  async close(): Promise<void> {
    await this.#nextBatch?.catch(() => undefined);
    await this.#lastBatch;
    await this.#database.close();
  }

  /** Opens a snapshot scan of the index. It closes after its last page, or with the index. */
  scan(): IndexScan {
    const iterator = this.#database.iterator({});
    return {
      next: async (keys) => {
        const pairs = await this.#run(() => iterator.next(keys));
        if (pairs.length === 0) return iterator.close().then(() => null);
        return { locations: pairs.flatMap(checkedEntry), keyCount: pairs.length };
      },
    };
  }

  #get(key: Buffer): Promise<Buffer | undefined> {
    return this.#run(() => this.#database.get(key));
  }

  #run<T>(work: () => Promise<T>): Promise<T> {
    return this.#queue.run(work).catch(throwNamed);
  }

  async *#range(range: KvRange): AsyncGenerator<[Buffer, Buffer]> {
    for await (const page of this.#pages(range, PAGE_KEYS)) yield* page;
  }

  async *#pages(range: KvRange, keys: number): AsyncGenerator<[Buffer, Buffer][]> {
    for (let rest = range; ;) {
      const page = await this.#run(() => this.#database.readPage(rest, keys));
      const [last] = page.entries.at(-1) ?? [];
      if (last === undefined) return;
      yield page.entries;
      if (page.isLast) return;
      rest = { ...range, gt: last };
      delete rest.gte;
    }
  }
}

function spaceRange(space: number): Record<'gte' | 'lt', Buffer> {
  return { gte: Buffer.from([space]), lt: Buffer.from([space + 1]) };
}

function entryOf(id: ShardId, value: Buffer | undefined): ShardLocation | null {
  return value === undefined ? null : (decodeLocation(id, value) ?? throwCorruptEntry(id));
}

function tombstoneOf(id: ShardId, value: Buffer | undefined): number | null {
  return value === undefined ? null : (decodeTombstone(id, value) ?? throwCorruptEntry(id));
}

/** Verifies a key-value pair's checksum, and returns its location if it is a shard entry. */
function checkedEntry([key, value]: [Buffer, Buffer]): ShardLocation[] {
  const isEntry = key[0] === KEY_SPACES.shard;
  if (!isEntry && key[0] !== KEY_SPACES.tombstone) return [];
  const id = key.byteLength === 18 ? shardIdOfKey(key) : throwCorrupt();
  if (isEntry) return [decodeLocation(id, value) ?? throwCorrupt()];
  return decodeTombstone(id, value) === null ? throwCorrupt() : [];
}

function throwCorruptEntry(id: ShardId): never {
  throw new StoreError('SHARD_CORRUPT', { ...id, problem: 'index entry' });
}

function throwCorrupt(): never {
  throw new StoreError('STATE_CORRUPT', { store: 'shard index' });
}

function removalOf(location: ShardLocation): KvOperation[] {
  if (location.segmentKind !== 'own') return [];
  return [{ key: removalKey(location), value: encodeLocation(location) }];
}

function idOf(change: IndexChange): ShardId {
  return 'location' in change ? change.location.id : change.id;
}

function operationsOf(change: IndexChange): KvOperation[] {
  const id = idOf(change);
  const { shard, tombstone, finding } = KEY_SPACES;
  switch (change.kind) {
    case 'put':
      return [
        { key: shardKey(shard, id), value: encodeLocation(change.location) },
        { key: groupKey(change.location.attributes.pgId, id), value: NOTHING },
      ];
    case 'delete':
      return [
        { key: shardKey(shard, id), value: null },
        { key: groupKey(change.location.attributes.pgId, id), value: null },
        ...removalOf(change.location),
      ];
    case 'remove':
      return removalOf(change.location);
    case 'removed':
      return [{ key: removalKey(change.location), value: null }];
    case 'deleteEntry':
      return [{ key: shardKey(shard, id), value: null }];
    case 'putTombstone': {
      const value = encodeTombstone(id, change.sequence);
      return [{ key: shardKey(tombstone, id), value }];
    }
    case 'deleteTombstone':
      return [{ key: shardKey(tombstone, id), value: null }];
    case 'putFinding':
      return [{ key: shardKey(finding, id), value: change.value }];
    case 'deleteFinding':
      return [{ key: shardKey(finding, id), value: null }];
  }
}
