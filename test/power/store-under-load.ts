import { join } from 'node:path';

import {
  hasCode,
  required,
  seededRandom,
  silentLogger,
  systemClock,
  systemFiles,
} from '@azimuth/common';
import type { Random } from '@azimuth/common';
import { systemHost } from '@azimuth/runtime';
import {
  Disk,
  indexBackendAt,
  openDiskIdentity,
  SegmentStore,
  silentObserver,
} from '@azimuth/storage-node';
import { makeShard, putShard, readShard } from '@azimuth/testkit';
import type { ShardFixture } from '@azimuth/testkit';

const OWNER = { clusterId: 'c'.repeat(32), zone: 'a', nodeId: 's1' };
const WORKERS = 12;
const SHARDS_MAX = 1_000;
const SMALL_BYTES_MAX = 12_000;
/** On average, one in this many shards is large enough for its own segment. */
const SHARDS_PER_LARGE = 20;
const LARGE_BYTES = 60_000;
/** Small limits, so that many segments are sealed and compacted between two power cuts. */
const LIMITS = { segmentBytesMax: 64 * 1024, ownSegmentAboveBytes: 32 * 1024 };
/** Settings that make startup trust its checkpoint and audit nothing, as on a large disk. */
const MAINTENANCE = { tailRecords: 50, tailSegments: 4, startAuditKeys: 0 };

/** A shard that a client knows. Its bytes depend only on the seed and the size. */
interface KnownShard {
  readonly seed: number;
  readonly sizeBytes: number;
  /** `unknown`: the power was cut before the reply to a PUT or a delete. */
  state: 'stored' | 'deleted' | 'unknown';
}

/** The store of one disk, and everything that its clients know about it. */
export class StoreUnderLoad {
  readonly #directory: string;
  readonly #random: Random;
  readonly #known = new Map<string, KnownShard>();
  #store: SegmentStore | null = null;
  #hasFailed = false;
  /**
   * Every second period between power cuts has only small PUTs. Removed segments and own segments
   * can show the next startup that the index has lost entries. Full sealed segments cannot, so this
   * is the harder case.
   */
  #hasSmallPutsAlone = false;
  /** Number of acknowledged PUTs and deletes. */
  acknowledged = 0;
  compactedBytes = 0;

  constructor(directory: string, seed: number) {
    this.#directory = directory;
    this.#random = seededRandom(seed);
  }

  async open(): Promise<void> {
    const disk = new Disk(systemFiles, this.#directory);
    this.#hasFailed = false;
    this.#hasSmallPutsAlone = !this.#hasSmallPutsAlone;
    this.#store = await SegmentStore.open({
      disk,
      identity: await openDiskIdentity(disk, OWNER, this.#random),
      indexBackend: indexBackendAt(systemHost, join(this.#directory, 'index')),
      clock: systemClock,
      random: this.#random,
      logger: silentLogger,
      observer: {
        ...silentObserver,
        compacted: (freedBytes) => {
          this.compactedBytes += freedBytes;
        },
      },
      space: { lowSpaceBytes: 0, capacityBytes: null },
      ...LIMITS,
      maintenance: MAINTENANCE,
    });
  }

  /** Runs PUTs, deletes and compactions until the disk fails. */
  async work(): Promise<void> {
    const workers = Array.from({ length: WORKERS }, () => this.#serve());
    await Promise.all([...workers, this.#hasSmallPutsAlone ? undefined : this.#maintain()]);
  }

  /**
   * Closes all files, as the kernel does for a dead process. The disk has failed, so nothing more
   * is written.
   */
  async close(): Promise<void> {
    await this.#store?.close().catch(() => undefined);
    this.#store = null;
  }

  /** Reads all shards and returns the violations. Unknown states become known. */
  async check(): Promise<{ readonly checked: number; readonly violations: readonly string[] }> {
    const store = this.#require();
    const violations: string[] = [];
    const checked = this.#known.size;
    for (const [name, known] of this.#known) {
      const shard = shardOf(known);
      const isThere = (await store.stat(shard.id)) !== null;
      if (known.state === 'unknown') known.state = isThere ? 'stored' : 'deleted';
      if (isThere !== (known.state === 'stored')) {
        violations.push(`${name} was ${known.state}, and is ${isThere ? 'there' : 'gone'}`);
      } else if (isThere && !(await this.#isIntact(shard))) {
        violations.push(`${name} does not have its bytes`);
      }
      if (known.state === 'deleted' && this.#random.below(4) === 0) this.#known.delete(name);
    }
    while (!store.isAudited) await store.maintain();
    violations.push(...store.findings(10).map((finding) => `finding: ${JSON.stringify(finding)}`));
    return { checked, violations };
  }

  async #isIntact(shard: ShardFixture): Promise<boolean> {
    try {
      return (await readShard(this.#require(), shard.id)).equals(shard.bytes);
    } catch (error) {
      if (hasCode(error, 'SHARD_CORRUPT', 'SHARD_NOT_FOUND')) return false;
      throw error;
    }
  }

  async #serve(): Promise<void> {
    while (!this.#hasFailed) {
      const stored = [...this.#known.values()].filter(({ state }) => state === 'stored');
      const isFull = stored.length >= SHARDS_MAX;
      const isDelete = !this.#hasSmallPutsAlone && (isFull || this.#random.below(5) < 3);
      if (isDelete && stored.length > 0) {
        const known = required(stored[this.#random.below(stored.length)], 'a stored shard');
        await this.#change(known, 'deleted', (shard) => this.#require().delete(shard.id));
      } else {
        const isLarge = !this.#hasSmallPutsAlone && this.#random.below(SHARDS_PER_LARGE) === 0;
        const sizeBytes = isLarge ? LARGE_BYTES : 1 + this.#random.below(SMALL_BYTES_MAX);
        const known: KnownShard = {
          seed: this.#random.below(2 ** 31),
          sizeBytes,
          state: 'unknown',
        };
        this.#known.set(shardOf(known).id.blobId, known);
        await this.#change(known, 'stored', (shard) => putShard(this.#require(), shard));
      }
    }
  }

  async #change(
    known: KnownShard,
    after: 'stored' | 'deleted',
    task: (shard: ShardFixture) => Promise<void>,
  ): Promise<void> {
    known.state = 'unknown';
    try {
      await task(shardOf(known));
      known.state = after;
      this.acknowledged += 1;
    } catch {
      this.#hasFailed = true;
    }
  }

  async #maintain(): Promise<void> {
    while (!this.#hasFailed) {
      await this.#store?.maintain().catch(() => undefined);
      await systemClock.sleep(5);
    }
  }

  #require(): SegmentStore {
    return required(this.#store, 'an open store');
  }
}

function shardOf({ seed, sizeBytes }: KnownShard): ShardFixture {
  return makeShard(seededRandom(seed), { sizeBytes });
}
