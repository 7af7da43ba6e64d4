/**
 * Full metadata volumes. Writes that need space are refused with 503. Reads and deletes still work,
 * also after a restart. When space is free again, through deletes or because another program frees
 * it, writes resume automatically. No acknowledged data is lost.
 */
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { CreateBucketCommand, DeleteObjectCommand, ListObjectsV2Command } from '@aws-sdk/client-s3';
import type { S3Client } from '@aws-sdk/client-s3';
import { mapLimited } from '@azimuth/common';
import type { DevCluster, SmallVolume } from '@azimuth/testkit';
import { canMountVolumes, mountSmallVolume, startDevCluster } from '@azimuth/testkit';

import { eventually } from '../eventually';
import { StoredObjects } from '../stored-objects';
import { makeClient } from '../workload';

const BUCKET = 'full-metadata';
const KIB = 1024;
const MIB = 1024 * KIB;
const VOLUME_BYTES = 48 * MIB;
/** Free space that is just above the low-space threshold of the test's volumes. */
const ALMOST_SHORT_BYTES = 20 * MIB;
const NODES = ['a-server', 'b-server', 'c-server'];
/** Bodies of this size are stored in the metadata. */
const INLINE_BYTES = 8 * KIB;
const PARALLEL = 16;

// Only root may mount file systems, and some containers do not allow it at all.
(canMountVolumes() ? describe : describe.skip)('full metadata volumes', () => {
  const objects = new StoredObjects(BUCKET);
  const directory = mkdtempSync(join(tmpdir(), 'azimuth-full-metadata-'));
  let volumes: readonly SmallVolume[] = [];
  let cluster: DevCluster;
  let client: S3Client;

  beforeAll(async () => {
    volumes = NODES.map((nodeId) => {
      const path = join(directory, 'us-east-1', nodeId);
      mkdirSync(path, { recursive: true });
      return mountSmallVolume(path, VOLUME_BYTES);
    });
    cluster = await startDevCluster({ directory, args: ['--storage-per-zone', '1'] });
    client = makeClient(cluster, 4);
    await client.send(new CreateBucketCommand({ Bucket: BUCKET }));
  }, 180_000);

  afterAll(async () => {
    client.destroy();
    await cluster.stop();
    for (const volume of volumes) volume.unmount();
    rmSync(directory, { recursive: true, force: true });
  }, 60_000);

  const remove = async (Key: string): Promise<void> => {
    await client.send(new DeleteObjectCommand({ Bucket: BUCKET, Key }));
    objects.forget(Key);
  };

  const list = async (): Promise<readonly (string | undefined)[]> => {
    const { Contents = [] } = await client.send(new ListObjectsV2Command({ Bucket: BUCKET }));
    return Contents.map(({ Key }) => Key);
  };

  const isPutTaken = (key: string): Promise<boolean> =>
    objects.put(client, key, INLINE_BYTES).then(
      () => true,
      (error: unknown) => {
        expect(error).toMatchObject({
          name: 'ServiceUnavailable',
          message: expect.stringContaining('Delete objects') as string,
          $metadata: { httpStatusCode: 503 },
        });
        return false;
      },
    );

  it('filled to the last byte by something else: reads, deletes and restarts work', async () => {
    for (let index = 0; index < 10; index += 1) {
      await objects.put(client, `before/${index}`, index % 2 === 0 ? INLINE_BYTES : 200 * KIB);
    }
    for (const volume of volumes) volume.fill();
    await eventually('writes are refused', 20_000, async () => !(await isPutTaken('refused')));
    expect(await objects.mismatches(cluster)).toEqual([]);
    await remove('before/0');

    await cluster.node('kill', ...NODES);
    await cluster.node('start', ...NODES);
    expect(await objects.mismatches(cluster)).toEqual([]);
    await remove('before/1');
    expect(await list()).toEqual([...objects.keys].sort());
    expect(await cluster.azimuth('status', '--verbose')).toContain(
      'metadata volumes with too little free space',
    );

    for (const volume of volumes) volume.clear();
    await eventually('writes go on', 30_000, () => isPutTaken('after'));
    expect(await objects.mismatches(cluster)).toEqual([]);
  }, 120_000);

  it('filled by objects: deletes free space, and writes resume', async () => {
    for (const volume of volumes) volume.fill(ALMOST_SHORT_BYTES);
    let count = 0;
    let isFull = false;
    const fillOn = async (): Promise<void> => {
      while (!isFull) {
        count += 1;
        if (!(await isPutTaken(`fill/${count}`))) isFull = true;
      }
    };
    await Promise.all(Array.from({ length: PARALLEL }, fillOn));
    expect(await objects.mismatches(cluster)).toEqual([]);

    const fillers = objects.keys.filter((key) => key.startsWith('fill/'));
    expect(fillers.length).toBeGreaterThan(100);
    await mapLimited(fillers, PARALLEL, remove);
    await eventually('writes go on', 60_000, () => isPutTaken('room'));
    expect(await objects.mismatches(cluster)).toEqual([]);
    expect(cluster.processes().map(({ node }) => node)).toEqual(expect.arrayContaining(NODES));
  }, 180_000);
});
