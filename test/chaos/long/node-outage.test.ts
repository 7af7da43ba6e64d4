/**
 * While a node is down under load, objects get less parity, and the cluster reports what it
 * survives. When the node returns, all objects regain full parity without an operator (P3).
 */
import { CreateBucketCommand, GetObjectCommand, PutObjectCommand } from '@aws-sdk/client-s3';
import type { DevCluster } from '@azimuth/testkit';
import { startDevCluster } from '@azimuth/testkit';

import { soon } from '../eventually';
import { makeClient, Workload } from '../workload';

const BUCKET = 'node-outage';
const CLIENTS = 5;
const PROTECTION_TIMEOUT_MS = 120_000;
const SEED = Number(process.env['AZIMUTH_SEED'] ?? 6_150);

describe(`a node is lost under load (AZIMUTH_SEED=${SEED})`, () => {
  let cluster: DevCluster;
  let workload: Workload;

  beforeAll(async () => {
    cluster = await startDevCluster({ args: ['--separate-roles'] });
    const client = makeClient(cluster, 5);
    await client.send(new CreateBucketCommand({ Bucket: BUCKET }));
    client.destroy();
    workload = new Workload(cluster, BUCKET, SEED);
    workload.start(CLIENTS);
  }, 180_000);

  afterAll(async () => {
    await workload.stop();
    await cluster.stop();
  }, 120_000);

  it('writes 3+2 while one node is out, and 4+2 again once it is back (P3)', async () => {
    await workload.advance(20);
    await cluster.node('kill', 'c-storage-1');
    const killedAtMs = performance.now();
    await workload.recover(killedAtMs);

    const client = makeClient(cluster, 5);
    const at = { Bucket: BUCKET, Key: 'during-outage' };
    const body = Buffer.alloc(3 * 1024 * 1024, 'reduced');
    await soon(30_000, async () => {
      await client.send(new PutObjectCommand({ ...at, Body: body }));
      const [during] = (await cluster.explain(BUCKET, 'during-outage')).blobs;
      expect(during).toMatchObject({ profile: '3+2', isReduced: true });
      expect(during?.shards.map(({ presence }) => presence)).toEqual(new Array(5).fill('intact'));
      expect(during?.survives).toBe('any one zone, or any two nodes');
    });
    // Objects from before the outage lack a shard, and the cluster must report that.
    await soon(30_000, async () => {
      const { durability } = await cluster.status();
      expect(durability?.survives).toBe('any one node');
      const reasons = durability?.groupsAtRisk[0]?.reasons;
      expect(reasons).toEqual(['node c-storage-1 is down with 1 shard']);
    });
    await workload.stop();

    await cluster.node('start', 'c-storage-1');
    await cluster.waitUntilProtected(PROTECTION_TIMEOUT_MS);
    await soon(30_000, async () => {
      const [after] = (await cluster.explain(BUCKET, 'during-outage')).blobs;
      expect(after).toMatchObject({ profile: '4+2', isReduced: false });
      expect(after?.shards.map(({ presence }) => presence)).toEqual(new Array(6).fill('intact'));
      expect((await cluster.status()).durability).toMatchObject({
        survives: 'any one zone',
        groupsAtRiskTotal: 0,
        blobsAtRiskTotal: 0,
      });
    });
    const response = await client.send(new GetObjectCommand(at));
    expect(await response.Body?.transformToString()).toBe(body.toString());
    await workload.verify();
    expect(workload.violations).toEqual([]);
    client.destroy();
  }, 240_000);
});
