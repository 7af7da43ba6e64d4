import { hasCode, StoreError } from '@azimuth/common';
import { crc32c } from '@node-rs/crc32';

import type { ShardId } from '../segment/shard-id';
import { isLockedError, throwNamed } from './index-backend';
import type { IndexBackend, IndexDatabase } from './index-backend';
import {
  decodeLocation,
  decodeTombstone,
  encodeLocation,
  encodeTombstone,
  groupKey,
  KEY_SPACES,
  metaKey,
  pgIdOfKey,
  shardIdOfGroupKey,
  shardIdOfKey,
  shardKey,
} from './index-record';
import type { ShardLocation } from './index-record';
import { digestKeys, digestRange } from './shard-digest';
import type { DigestQuery, ShardDigest } from './shard-digest';

export type IndexChange =
  | { readonly kind: 'put'; readonly location: ShardLocation }
  | { readonly kind: 'delete'; readonly location: ShardLocation }
  /**
   * For a damaged entry. Its group key stays in the index, which is harmless: it points to no
   * entry.
   */
  | { readonly kind: 'deleteEntry'; readonly id: ShardId }
  /** The shard was deleted with this sequence, so its older records are dead. */
  | { readonly kind: 'putTombstone'; readonly id: ShardId; readonly sequence: number }
  | { readonly kind: 'deleteTombstone'; readonly id: ShardId }
  | { readonly kind: 'putFinding'; readonly id: ShardId; readonly value: Buffer }
  | { readonly kind: 'deleteFinding'; readonly id: ShardId };

type Operation =
  | { readonly type: 'put'; readonly key: Buffer; readonly value: Buffer }
  | { readonly type: 'del'; readonly key: Buffer };

const NOTHING = Buffer.alloc(0);
const STATE_KEY = metaKey('state');
const ITERATION_BATCH = 1000;

/**
 * The map from shards to their places on the disk, in LevelDB. The segments are the source of truth
 * and the index can be rebuilt from them. So writes are not synced, and a value with a wrong
 * checksum counts as damage. If LevelDB itself reports damage, methods throw StoreError
 * STATE_CORRUPT; the index must then be rebuilt.
 *
 * X1 For every shard with a record on the disk, the index holds the place of the newest record, or
 *    a tombstone. If the index knows nothing about a record, the index lost it; the record is not
 *    dead.
 */
export class ShardIndex {
  readonly #backend: IndexBackend;
  #database: IndexDatabase;
  #pending: Operation[] = [];
  #lastBatch: Promise<void> = Promise.resolve();
  #nextBatch: Promise<void> | null = null;

  private constructor(backend: IndexBackend, database: IndexDatabase) {
    this.#backend = backend;
    this.#database = database;
  }

  /**
   * Opens the index. If the database does not open, replaces it by an empty one without a disk id.
   *
   * @throws StoreError UNAVAILABLE when another process has it open.
   */
  static async open(backend: IndexBackend): Promise<ShardIndex> {
    try {
      return new ShardIndex(backend, await backend.open());
    } catch (error) {
      if (isLockedError(error)) {
        throw new StoreError('UNAVAILABLE', { reason: 'another process uses this disk' }, error);
      }
      await backend.destroy();
      return new ShardIndex(backend, await backend.open());
    }
  }

  /** Empties the index. Creates a new database, because any part of the old one may be damaged. */
  async reset(): Promise<void> {
    await this.#database.close();
    await this.#backend.destroy();
    this.#database = await this.#backend.open();
  }

  /** @throws StoreError SHARD_CORRUPT when the entry, or its index block, is damaged. */
  get(id: ShardId): ShardLocation | null {
    let value: Buffer | undefined;
    try {
      value = this.#getSync(shardKey(KEY_SPACES.shard, id));
    } catch (error) {
      if (!hasCode(error, 'STATE_CORRUPT')) throw error;
      throw new StoreError('SHARD_CORRUPT', { ...id, problem: 'index block' }, error);
    }
    if (value === undefined) return null;
    const location = decodeLocation(id, value);
    if (location === null) {
      throw new StoreError('SHARD_CORRUPT', { ...id, problem: 'index entry' });
    }
    return location;
  }

  /** Like `get`, but damage is a result. */
  find(id: ShardId): ShardLocation | null | 'damaged' {
    try {
      return this.get(id);
    } catch (error) {
      if (!hasCode(error, 'SHARD_CORRUPT')) throw error;
      return 'damaged';
    }
  }

  /**
   * Applies changes in order and atomically. Resolves when readers see them. Changes that arrive
   * during a write of a batch share the next batch.
   */
  async apply(changes: readonly IndexChange[]): Promise<void> {
    for (const change of changes) this.#pending.push(...operationsOf(change));
    if (changes.length === 0) return;
    this.#nextBatch ??= this.#startBatch();
    await this.#nextBatch;
  }

  /**
   * Only one batch runs at a time, because each concurrent batch would block a thread of the pool.
   */
  async #startBatch(): Promise<void> {
    await this.#lastBatch;
    const operations = this.#pending;
    this.#pending = [];
    this.#nextBatch = null;
    const batch = this.#database.batch(operations).catch(throwNamed);
    this.#lastBatch = batch.catch(() => undefined);
    await batch;
  }

  /** Yields every entry in key order, and `null` for an entry with a wrong checksum. */
  async *entries(): AsyncGenerator<ShardLocation | null> {
    for await (const [key, value] of this.#range(spaceRange(KEY_SPACES.shard))) {
      yield key.byteLength === 18 ? decodeLocation(shardIdOfKey(key), value) : null;
    }
  }

  /**
   * Yields the ids of a group's shards, oldest blob first. Starts after all shards of
   * `afterBlobId`.
   */
  async *groupIds(pgId: number, afterBlobId: string | null): AsyncGenerator<ShardId> {
    const lte = groupKey(pgId, { blobId: 'f'.repeat(32), shardIndex: 255 });
    const range =
      afterBlobId === null
        ? { gte: groupKey(pgId, { blobId: '0'.repeat(32), shardIndex: 0 }), lte }
        : { gt: groupKey(pgId, { blobId: afterBlobId, shardIndex: 255 }), lte };
    for await (const [key] of this.#range(range)) yield shardIdOfGroupKey(key);
  }

  /** Hashes the ids of a slot's shards. It reads only keys. */
  async digest(query: DigestQuery): Promise<ShardDigest> {
    const keys = this.#database.keys(digestRange(query));
    try {
      return await digestKeys(query, () => keys.nextv(ITERATION_BATCH).catch(throwNamed));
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
      const [key] = await this.#database.keys({ gte, lt, limit: 1 }).all().catch(throwNamed);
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
  getTombstone(id: ShardId): number | null {
    const value = this.#getSync(shardKey(KEY_SPACES.tombstone, id));
    if (value === undefined) return null;
    const sequence = decodeTombstone(id, value);
    if (sequence !== null) return sequence;
    throw new StoreError('SHARD_CORRUPT', { ...id, problem: 'index entry' });
  }

  /**
   * The greatest known sequence of a shard, from its entry or its tombstone; -1 if there is
   * neither. A record with a greater sequence is missing from the index (X1).
   *
   * @throws StoreError SHARD_CORRUPT
   */
  newestSequence(id: ShardId): number {
    return Math.max(this.get(id)?.sequence ?? -1, this.getTombstone(id) ?? -1);
  }

  /** Yields the sequence of every tombstone, and `null` for a tombstone with a wrong checksum. */
  async *tombstones(): AsyncGenerator<number | null> {
    for await (const [key, value] of this.#range(spaceRange(KEY_SPACES.tombstone))) {
      yield decodeTombstone(shardIdOfKey(key), value);
    }
  }

  /** The id of the disk that this index belongs to. Null if the index is new. */
  readDiskId(): string | null {
    const value = this.#getSync(STATE_KEY);
    if (value === undefined || value.byteLength < 4) return null;
    const body = value.subarray(4);
    if (value.readUInt32BE(0) !== crc32c(body)) return null;
    return (JSON.parse(body.toString('utf8')) as { readonly diskId: string }).diskId;
  }

  async writeDiskId(diskId: string): Promise<void> {
    const body = Buffer.from(JSON.stringify({ diskId }));
    const value = Buffer.alloc(4 + body.byteLength);
    value.writeUInt32BE(crc32c(body), 0);
    body.copy(value, 4);
    await this.#database.put(STATE_KEY, value);
  }

  /** Resolves when all earlier changes survive a power cut. */
  async sync(): Promise<void> {
    await this.#backend.sync().catch(throwNamed);
  }

  async close(): Promise<void> {
    await this.#nextBatch?.catch(() => undefined);
    await this.#lastBatch;
    await this.#database.close();
  }

  /**
   * Reads the whole database to find damage.
   *
   * @throws StoreError STATE_CORRUPT
   */
  async verify(): Promise<void> {
    const pairs = this.#range({});
    while ((await pairs.next()).done !== true);
  }

  #getSync(key: Buffer): Buffer | undefined {
    try {
      return this.#database.getSync(key);
    } catch (error) {
      return throwNamed(error);
    }
  }

  async *#range(range: KeyRange): AsyncGenerator<[Buffer, Buffer]> {
    const iterator = this.#database.iterator(range);
    try {
      for (;;) {
        const batch = await iterator.nextv(ITERATION_BATCH).catch(throwNamed);
        if (batch.length === 0) return;
        yield* batch;
      }
    } finally {
      await iterator.close();
    }
  }
}

type KeyRange = Partial<Record<'gt' | 'gte' | 'lt' | 'lte', Buffer>>;

function spaceRange(space: number): Record<'gte' | 'lt', Buffer> {
  return { gte: Buffer.from([space]), lt: Buffer.from([space + 1]) };
}

function operationsOf(change: IndexChange): Operation[] {
  const { id } = 'location' in change ? change.location : change;
  const { shard, tombstone, finding } = KEY_SPACES;
  switch (change.kind) {
    case 'put':
      return [
        { type: 'put', key: shardKey(shard, id), value: encodeLocation(change.location) },
        { type: 'put', key: groupKey(change.location.attributes.pgId, id), value: NOTHING },
      ];
    case 'delete':
      return [
        { type: 'del', key: shardKey(shard, id) },
        { type: 'del', key: groupKey(change.location.attributes.pgId, id) },
      ];
    case 'deleteEntry':
      return [{ type: 'del', key: shardKey(shard, id) }];
    case 'putTombstone': {
      const value = encodeTombstone(id, change.sequence);
      return [{ type: 'put', key: shardKey(tombstone, id), value }];
    }
    case 'deleteTombstone':
      return [{ type: 'del', key: shardKey(tombstone, id) }];
    case 'putFinding':
      return [{ type: 'put', key: shardKey(finding, id), value: change.value }];
    case 'deleteFinding':
      return [{ type: 'del', key: shardKey(finding, id) }];
  }
}
