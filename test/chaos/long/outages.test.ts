/**
 * P1 and P3 under load: the leader's zone freezes and thaws, and all processes of a zone are
 * killed. No data is lost, no read returns stale data, and the cluster restores its
 * protection without an operator. `azimuth cluster gameday` measures how long clients must retry.
 */
import { CreateBucketCommand, GetObjectCommand, PutObjectCommand } from '@aws-sdk/client-s3';
import type { S3Client } from '@aws-sdk/client-s3';
import type { DevCluster } from '@azimuth/testkit';
import { startDevCluster } from '@azimuth/testkit';

import { pause, soon } from '../eventually';
import { makeClient, Workload } from '../workload';

const BUCKET = 'outages';
const CLIENTS = 5;
const PROTECTION_TIMEOUT_MS = 120_000;
const SEED = Number(process.env['AZIMUTH_SEED'] ?? 5_150);
const ZONES = ['a', 'b', 'c'];

describe(`outages under load (AZIMUTH_SEED=${SEED})`, () => {
  let cluster: DevCluster;

  beforeAll(async () => {
    cluster = await startDevCluster();
    const client = makeClient(cluster, 5);
    await client.send(new CreateBucketCommand({ Bucket: BUCKET }));
    client.destroy();
  }, 180_000);

  const workloads: Workload[] = [];

  afterEach(async () => {
    await cluster.zone('thaw', ...ZONES);
  }, 120_000);

  afterAll(async () => {
    await Promise.all(workloads.map((workload) => workload.stop()));
    await cluster.stop();
  }, 120_000);

  function startWorkload(seed: number): Workload {
    const workload = new Workload(cluster, BUCKET, seed);
    workloads.push(workload);
    workload.start(CLIENTS);
    return workload;
  }

  function clientOfZone(zone: string, maxAttempts: number): S3Client {
    const url = cluster.gateways.find((gateway) => gateway.zone === zone)?.url ?? '';
    return makeClient({ ...cluster, endpoint: url }, maxAttempts);
  }

  const put = (client: S3Client, Key: string, Body: string | Buffer) =>
    client.send(new PutObjectCommand({ Bucket: BUCKET, Key, Body }));

  async function get(client: S3Client, Key: string): Promise<string> {
    const response = await client.send(new GetObjectCommand({ Bucket: BUCKET, Key }));
    return (await response.Body?.transformToString()) ?? '';
  }

  const zoneOfLeader = (group: string): Promise<string> =>
    soon(20_000, async () => {
      const { raftGroups } = await cluster.status();
      const leader = raftGroups.find((each) => each.group === group)?.leader ?? null;
      if (leader === null) throw new Error(`${group} has no leader`);
      return leader.slice(0, 1);
    });

  it('goes on without a frozen zone, and its leader serves nothing stale when it thaws (pitfall 3)', async () => {
    const workload = startWorkload(SEED);
    await workload.advance(40);

    const frozen = await zoneOfLeader('index-0');
    const [other = ''] = ZONES.filter((zone) => zone !== frozen);
    const insider = clientOfZone(frozen, 1);
    const patientInsider = clientOfZone(frozen, 10);
    const outsider = clientOfZone(other, 10);
    const keys = Array.from({ length: 8 }, (_, index) => `fence/${index}`);
    for (const key of keys) await put(patientInsider, key, 'old');
    for (const key of keys) expect(await get(patientInsider, key)).toBe('old');

    await cluster.zone('freeze', frozen);
    const frozenAtMs = performance.now();
    for (const key of keys) await put(outsider, key, 'new');
    await workload.recover(frozenAtMs);

    // These requests wait in the sockets of the frozen gateway. It serves them immediately after it
    // resumes, when the old leader in its zone does not know yet that it was replaced.
    const early = keys.map((key) => get(insider, key).catch(() => 'refused'));
    await pause(500);
    await cluster.zone('thaw', frozen);
    expect(await Promise.all(early)).not.toContain('old');
    for (let turn = 0; turn < 20; turn += 1) {
      const late = keys.map((key) => get(insider, key).catch(() => 'refused'));
      expect(await Promise.all(late)).not.toContain('old');
    }
    for (const key of keys) expect(await get(patientInsider, key)).toBe('new');
    await workload.advance(10);
    await workload.stop();
    for (const client of [insider, patientInsider, outsider]) client.destroy();

    await cluster.waitUntilProtected(PROTECTION_TIMEOUT_MS);
    await workload.verify();
    expect(workload.violations).toEqual([]);
  }, 240_000);

  it('loses no byte with a killed zone, heals by itself, and can lose another one (P1, P3)', async () => {
    const workload = startWorkload(SEED + 2_000);
    await workload.advance(40);
    await cluster.zone('kill', 'a');
    const killedAtMs = performance.now();
    await workload.recover(killedAtMs);

    await cluster.zone('start', 'a');
    await workload.advance(20);
    await workload.stop();
    await cluster.waitUntilProtected(PROTECTION_TIMEOUT_MS);
    expect(await workload.verify()).toBeGreaterThan(20);

    // Verify the restored data: kill another zone, and all objects must still be readable.
    await cluster.zone('kill', 'b');
    await workload.verify();
    expect(workload.violations).toEqual([]);
  }, 300_000);
});
