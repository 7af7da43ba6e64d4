/**
 * P4 and P1: bit rot on a disk, and a replaced disk. The cluster must serve the right bytes and
 *    rebuild corrupt shards without an operator. To prove the rebuilt shards, the test then stops
 *    other nodes.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { CreateBucketCommand } from '@aws-sdk/client-s3';
import type { DevCluster } from '@azimuth/testkit';
import { startDevCluster } from '@azimuth/testkit';

import type { RecordPart, ShardRecord } from '../shard-files';
import { findShardRecords, flipByte, readRecordBytes } from '../shard-files';
import { eventually, soon } from '../eventually';
import { StoredObjects } from '../stored-objects';
import { makeClient, sha256 } from '../workload';

const BUCKET = 'disk-damage';
const REPAIR_TIMEOUT_MS = 90_000;
const PROTECTION_TIMEOUT_MS = 120_000;
const EXPLAIN_TIMEOUT_MS = 30_000;
const KIB = 1024;
const MIB = 1024 * KIB;

/** One object for each way to store data on a disk. */
const SIZES = {
  'own-segments': 9 * MIB + 77,
  'own-segments-too': 6 * MIB,
  'shared-erasure': 900 * KIB,
  'shared-copies': 100 * KIB,
  'small-copies': 9 * KIB,
  inline: 100,
} as const;
type Key = keyof typeof SIZES;

describe('damage on disks', () => {
  const directory = mkdtempSync(join(tmpdir(), 'azimuth-damage-'));
  const objects = new StoredObjects(BUCKET);
  let cluster: DevCluster;

  beforeAll(async () => {
    cluster = await startDevCluster({ directory, args: ['--separate-roles'] });
    const client = makeClient(cluster, 5);
    await client.send(new CreateBucketCommand({ Bucket: BUCKET }));
    for (const [key, sizeBytes] of Object.entries(SIZES)) await objects.put(client, key, sizeBytes);
    for (let index = 0; index < 20; index += 1) {
      await objects.put(client, `more/${index}`, 9 * KIB + index * 40 * KIB);
    }
    client.destroy();
  }, 180_000);

  afterAll(async () => {
    await cluster.stop();
    rmSync(directory, { recursive: true, force: true });
  }, 120_000);

  interface Corruption {
    readonly key: Key;
    readonly zone: string;
    readonly part: RecordPart;
    /** True corrupts a parity shard. Reads use data shards, so only the scrubber finds that. */
    readonly isParity?: boolean;
  }

  interface Damage {
    readonly diskDirectory: string;
    readonly blobId: string;
    readonly shardIndex: number;
    readonly damaged: ShardRecord;
    readonly digest: string;
  }

  /** Corrupts the shards. It locates all first, because `explain` would detect the corruption. */
  async function damageAll(corruptions: readonly Corruption[]): Promise<Damage[]> {
    const found = await Promise.all(corruptions.map(findShard));
    for (const { damaged, part } of found) flipByte(damaged, part);
    return found;
  }

  async function findShard({
    key,
    zone,
    part,
    isParity = false,
  }: Corruption): Promise<Damage & Pick<Corruption, 'part'>> {
    const { blobs } = await soon(EXPLAIN_TIMEOUT_MS, () => cluster.explain(BUCKET, key));
    const blob = blobs[0];
    const k = Number(blob?.profile.split('+')[0]);
    const shard = blob?.shards.find(
      (each) => each.zone === zone && (k === 1 || each.shardIndex >= k === isParity),
    );
    // Shards are placed at random. If the zone has no shard of that kind, use another one.
    const chosen = shard ?? blob?.shards.find((each) => each.zone === zone);
    if (blob === undefined || chosen === undefined)
      throw new Error(`no shard of ${key} in ${zone}`);
    const diskDirectory = join(cluster.nodeDirectory(chosen.nodeId), 'disk-1');
    const [record] = findShardRecords(diskDirectory, blob.blobId, chosen.shardIndex);
    if (record === undefined) throw new Error(`no record of ${key} in ${diskDirectory}`);
    const digest = sha256(readRecordBytes(record));
    const { blobId } = blob;
    return { diskDirectory, blobId, shardIndex: chosen.shardIndex, damaged: record, digest, part };
  }

  /** True when the disk has the shard again at another place, with the original bytes. */
  function isRepaired({ diskDirectory, blobId, shardIndex, damaged, digest }: Damage): boolean {
    return findShardRecords(diskDirectory, blobId, shardIndex).some(
      (record) =>
        (record.path !== damaged.path || record.offset !== damaged.offset) &&
        sha256(readRecordBytes(record)) === digest,
    );
  }

  async function expectAllIntact(): Promise<void> {
    const expectIntact = async (key: string): Promise<void> => {
      const { blobs } = await cluster.explain(BUCKET, key);
      for (const blob of blobs) {
        expect({ key, presence: blob.shards.map(({ presence }) => presence) }).toEqual({
          key,
          presence: blob.shards.map(() => 'intact'),
        });
      }
    };
    await Promise.all(
      Object.keys(SIZES).map((key) => soon(EXPLAIN_TIMEOUT_MS, () => expectIntact(key))),
    );
  }

  it('serves the right bytes over a flipped one, and repairs the shard that a read found (P4)', async () => {
    // An encrypted read needs no page checksums, so only the scrub finds corruption in those.
    const corruptions: Corruption[] = [
      { key: 'own-segments', zone: 'a', part: 'bytes' },
      { key: 'own-segments-too', zone: 'a', part: 'bytes' },
      { key: 'shared-erasure', zone: 'a', part: 'bytes' },
      { key: 'shared-copies', zone: 'a', part: 'bytes' },
      { key: 'small-copies', zone: 'a', part: 'bytes' },
    ];
    // Wait first. If a node started late, the uploads went into reduced groups. They will be moved
    // to new blobs, and then nobody would read the corrupt shards of the old blobs.
    await cluster.waitUntilProtected(PROTECTION_TIMEOUT_MS);
    await expectAllIntact();
    const damages = await damageAll(corruptions);
    expect(damages.slice(0, 2).every(({ damaged }) => damaged.isOwnSegment)).toBe(true);
    expect(damages.slice(2).some(({ damaged }) => damaged.isOwnSegment)).toBe(false);

    // A gateway first reads the copy in its own zone.
    const url = cluster.gateways.find(({ zone }) => zone === 'a')?.url ?? '';
    const gateway = { ...cluster, endpoint: url };
    await eventually('the shards that reads found are repaired', REPAIR_TIMEOUT_MS, async () => {
      expect(await objects.mismatches(gateway, Object.keys(SIZES))).toEqual([]);
      return damages.every(isRepaired);
    });
    await cluster.waitUntilProtected(PROTECTION_TIMEOUT_MS);
    await expectAllIntact();

    // Without zone b, all shards in zone a are needed. Without zones b and c, only the copies in
    // zone a are left.
    await cluster.node('kill', 'b-storage-1', 'b-storage-2');
    expect(await objects.mismatches(cluster)).toEqual([]);
    await cluster.node('kill', 'c-storage-1', 'c-storage-2');
    const copies = ['shared-copies', 'small-copies', 'inline'];
    expect(await objects.mismatches(cluster, copies)).toEqual([]);
    await cluster.node('start', 'b-storage-1', 'b-storage-2', 'c-storage-1', 'c-storage-2');
    await cluster.waitUntilProtected(PROTECTION_TIMEOUT_MS);
  }, 240_000);

  it('fills a replaced disk by itself, and the new disk serves (P1)', async () => {
    const node = 'a-storage-1';
    await cluster.node('kill', node);
    rmSync(join(cluster.nodeDirectory(node), 'disk-1'), { recursive: true });
    await cluster.node('start', node);
    await cluster.waitUntilProtected(PROTECTION_TIMEOUT_MS);
    await expectAllIntact();

    await cluster.zone('kill', 'b');
    expect(await objects.mismatches(cluster)).toEqual([]);
    await cluster.zone('start', 'b');
    await cluster.waitUntilProtected(PROTECTION_TIMEOUT_MS);
  }, 240_000);

  it('stops on SIGTERM, opens again, and its scrub finds and repairs what nobody reads (P4)', async () => {
    const pids = cluster.nodes().map(({ pid }) => pid);
    await cluster.stop();
    expect(pids.filter(isAlive)).toEqual([]);
    const args = ['storage.scrubPeriodMs=3000', 'storage.scrubFloorBytesPerSecond=67108864'];
    cluster = await startDevCluster({
      directory,
      args: args.flatMap((override) => ['--config-override', override]),
    });
    expect(await objects.mismatches(cluster)).toEqual([]);

    const damages = await damageAll([
      { key: 'own-segments', zone: 'b', part: 'bytes', isParity: true },
      { key: 'own-segments', zone: 'c', part: 'checksums', isParity: true },
      { key: 'shared-erasure', zone: 'b', part: 'checksums', isParity: true },
      { key: 'shared-copies', zone: 'b', part: 'bytes' },
      { key: 'small-copies', zone: 'c', part: 'bytes' },
    ]);
    await eventually('the scrub repairs the shards', REPAIR_TIMEOUT_MS, () =>
      damages.every(isRepaired),
    );
    await cluster.waitUntilProtected(PROTECTION_TIMEOUT_MS);
    await expectAllIntact();
    expect(await objects.mismatches(cluster)).toEqual([]);
  }, 240_000);
});

function isAlive(pid: number): boolean {
  try {
    process.kill(pid, 0);
    return true;
  } catch {
    return false;
  }
}
