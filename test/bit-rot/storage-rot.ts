import { rmSync } from 'node:fs';
import { join } from 'node:path';

import { hasCode, silentLogger, systemClock, systemFiles } from '@azimuth/common';
import type { Random } from '@azimuth/common';
import { systemHost } from '@azimuth/runtime';
import { makeShard, putShard, readShard } from '@azimuth/testkit';
import type { ShardFixture } from '@azimuth/testkit';

import { Disk } from '../../packages/storage-node/src/disk/disk';
import { openDiskIdentity } from '../../packages/storage-node/src/disk/disk-identity';
import { indexBackendAt } from '../../packages/storage-node/src/index/index-backend';
import { SegmentStore } from '../../packages/storage-node/src/store/segment-store';
import { silentObserver } from '../../packages/storage-node/src/store/store-observer';
import { filesBelow, flipByteOf, isStillFlipped } from './flipped-byte';
import type { FlipOutcome } from './flipped-byte';

const KIB = 1024;
const SHARDS = 24;
const OWN_SEGMENT_ABOVE_BYTES = 96 * KIB;
const OWNER = { clusterId: 'c'.repeat(32), zone: 'a', nodeId: 'storage-a-1' };
const noPace = (): Promise<void> => Promise.resolve();

export const STORAGE_FILE_KINDS = ['segment', 'shard index'] as const;
export type StorageFileKind = (typeof STORAGE_FILE_KINDS)[number];

/**
 * A disk of a storage node with shards of all kinds. After each flip, the disk is scrubbed and
 * corrupt shards are written again, as the curator does with rebuilt shards.
 */
export class StorageRot {
  readonly #directory: string;
  readonly #random: Random;
  readonly #shards: ShardFixture[] = [];
  #store: SegmentStore | null = null;

  constructor(directory: string, random: Random) {
    this.#directory = directory;
    this.#random = random;
    for (let count = 0; count < SHARDS; count += 1) {
      const sizeBytes = 100 + this.#random.below(count % 6 === 0 ? 300 * KIB : 70 * KIB);
      this.#shards.push(makeShard(this.#random, { sizeBytes }));
    }
  }

  async prepare(): Promise<void> {
    const store = await this.#open();
    for (const shard of this.#shards) await putShard(store, shard);
  }

  /** Stops the node, flips one bit in a random file of `kind`, and starts the node again. */
  async flip(kind: StorageFileKind): Promise<FlipOutcome> {
    await this.close();
    const files = filesBelow(this.#directory).filter((path) => kindOf(path) === kind);
    const path = join(this.#directory, files[this.#random.below(files.length)] ?? '');
    const flipped = flipByteOf(path, this.#random);

    const store = await this.#open();
    await scrub(store);
    const damaged: ShardFixture[] = [];
    for (const shard of this.#shards) {
      const response = await readOrFailure(store, shard);
      if (response === 'wrong') return 'WRONG';
      if (response === 'failed') damaged.push(shard);
    }
    const reported = store.findings(1_000).map(({ id }) => id.blobId);
    const known = new Set([...reported, ...damaged.map(({ id }) => id.blobId)]);
    for (const shard of this.#shards) if (known.has(shard.id.blobId)) await putShard(store, shard);
    await scrub(store);
    for (const shard of this.#shards) {
      if ((await readOrFailure(store, shard)) !== 'right') return 'WRONG';
    }
    if (store.statistics().corruptShards > 0) return 'WRONG';
    // Compact dead records, because otherwise most bytes would soon be irrelevant.
    for (let round = 0; round < 4; round += 1) await store.maintain();
    if (known.size > 0 || !isStillFlipped(flipped)) return 'repaired';
    // A rebuild shows whether the flipped byte matters to any reader of segments.
    return kind !== 'segment' || (await this.rebuildIndex()) ? 'harmless' : 'unnoticed';
  }

  async close(): Promise<void> {
    await this.#store?.close();
    this.#store = null;
  }

  /** Rebuilds the index from the segments. Returns true when all shards are intact. */
  async rebuildIndex(): Promise<boolean> {
    await this.close();
    rmSync(join(this.#directory, 'index'), { recursive: true });
    const store = await this.#open();
    for (const shard of this.#shards) {
      if ((await readOrFailure(store, shard)) !== 'right') return false;
    }
    return true;
  }

  /** Opens the store like a large disk: the index audit follows, and may request a rebuild. */
  async #open(isIndexCorrupt = false): Promise<SegmentStore> {
    const disk = new Disk(systemFiles, this.#directory);
    this.#store = await SegmentStore.open({
      disk,
      identity: await openDiskIdentity(disk, OWNER, this.#random),
      indexBackend: indexBackendAt(systemHost, join(this.#directory, 'index')),
      clock: systemClock,
      random: this.#random,
      logger: silentLogger,
      observer: silentObserver,
      space: { lowSpaceBytes: 0, capacityBytes: null },
      segmentBytesMax: 512 * KIB,
      ownSegmentAboveBytes: OWN_SEGMENT_ABOVE_BYTES,
      maintenance: { tailRecords: 10, tailSegments: 2, startAuditKeys: 0 },
      isIndexCorrupt,
    });
    try {
      while (!this.#store.isAudited) await this.#store.maintain();
      return this.#store;
    } catch (error) {
      if (isIndexCorrupt || !hasCode(error, 'UNAVAILABLE')) throw error;
      await this.close();
      return this.#open(true);
    }
  }
}

async function scrub(store: SegmentStore): Promise<void> {
  for (const { number } of store.scrubSegments()) await store.scrubSegment(number, noPace);
}

async function readOrFailure(
  store: SegmentStore,
  shard: ShardFixture,
): Promise<'right' | 'wrong' | 'failed'> {
  try {
    const bytes = await readShard(store, shard.id);
    return bytes.equals(shard.bytes) ? 'right' : 'wrong';
  } catch {
    return 'failed';
  }
}

/**
 * Returns null for other files. The disk's identity file is excluded, because it is not repaired: a
 * disk without an identity is refused.
 */
function kindOf(path: string): StorageFileKind | null {
  if (path.startsWith('segments/')) return 'segment';
  const isDatabase = path.startsWith('index/') && !/\/(LOCK|LOG|LOG\.old)$/.test(path);
  return isDatabase ? 'shard index' : null;
}
