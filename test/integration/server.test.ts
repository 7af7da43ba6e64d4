/** `azimuth server` as real processes: one machine grows into three zones, and loses one. */
import { randomBytes } from 'node:crypto';
import { cpSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { readdir } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import {
  CreateBucketCommand,
  GetObjectCommand,
  PutObjectCommand,
  S3Client,
} from '@aws-sdk/client-s3';
import { freePort, ServerProcess } from '@azimuth/testkit';

import { soon } from '../chaos/eventually';

const SIZES = [100, 20_000, 300_000, 5_000_000];
const ROOT = { AZIMUTH_ACCESS_KEY: 'servertest', AZIMUTH_SECRET_KEY: 'a secret for these tests' };
const Bucket = 'photos';

let directory: string;
let servers: readonly [ServerProcess, ServerProcess, ServerProcess];
let written: Map<string, Buffer>;

beforeEach(async () => {
  directory = mkdtempSync(join(tmpdir(), 'azimuth-servers-'));
  const port = await freePort(18);
  const make = (n: number) => new ServerProcess(join(directory, `${n}`), port + 6 * n);
  servers = [make(0), make(1), make(2)];
  written = new Map();
});

afterEach(async () => {
  await Promise.all(servers.map((server) => server.stop('SIGKILL')));
  rmSync(directory, { recursive: true, force: true });
});

function clientOf({ address }: ServerProcess): S3Client {
  return new S3Client({
    endpoint: `http://${address}`,
    region: 'us-east-1',
    credentials: { accessKeyId: ROOT.AZIMUTH_ACCESS_KEY, secretAccessKey: ROOT.AZIMUTH_SECRET_KEY },
    maxAttempts: 10,
  });
}

async function write(server: ServerProcess, prefix: string): Promise<void> {
  const client = clientOf(server);
  if (written.size === 0) await client.send(new CreateBucketCommand({ Bucket }));
  for (const size of SIZES) {
    const [Key, Body] = [`${prefix}/${size}`, randomBytes(size)];
    await client.send(new PutObjectCommand({ Bucket, Key, Body }));
    written.set(Key, Body);
  }
}

async function expectAllObjects(server: ServerProcess): Promise<void> {
  const client = clientOf(server);
  for (const [Key, bytes] of written) {
    const { Body } = await client.send(new GetObjectCommand({ Bucket, Key }));
    expect([Key, bytes.equals(await Body!.transformToByteArray())]).toEqual([Key, true]);
  }
}

function waitUntilZoneSafe(server: ServerProcess): Promise<void> {
  return soon(90_000, async () => {
    expect(await server.status()).toMatchObject({
      durability: { survives: 'any one zone' },
      metadata: [{ state: 'voter' }, { state: 'voter' }, { state: 'voter' }],
      placementGroups: { degraded: 0 },
      shardsMissing: 0,
    });
  });
}

it('moves the objects of a single server to all zones that join, survives its loss, and readmits it after a rollback', async () => {
  const [first, second, third] = servers;
  await first.start(['--zone', 'a'], ROOT);
  await write(first, 'alone');
  expect((await first.status()).durability?.survives).toBe('nothing more');

  const rollback = join(directory, 'old-copy');
  process.kill(first.pid!, 'SIGSTOP');
  cpSync(first.data, rollback, { recursive: true });
  process.kill(first.pid!, 'SIGCONT');

  const twin = new ServerProcess(first.data, second.port);
  await expect(twin.start([], ROOT)).rejects.toThrow(`is running at ${first.address}`);

  const joining = (zone: string) => ['--zone', zone, '--join', first.address];
  await expect(second.start(joining('b'), ROOT)).rejects.toThrow('the cluster secret is missing');
  const stranger = { ...ROOT, AZIMUTH_CLUSTER_SECRET: randomBytes(32).toString('hex') };
  await expect(second.start(joining('b'), stranger)).rejects.toThrow('has another cluster secret');

  const secret = readFileSync(join(first.data, 'cluster-secret'), 'utf8').trim();
  const member = { ...ROOT, AZIMUTH_CLUSTER_SECRET: secret };
  await Promise.all([second.start(joining('b'), member), third.start(joining('c'), member)]);
  await write(second, 'growing');
  await waitUntilZoneSafe(third);

  await first.stop('SIGKILL');
  await write(second, 'outage');
  // The third server must find the cluster without the server through which it joined.
  await third.stop('SIGTERM');
  await third.start([], member);
  await expectAllObjects(third);

  // The rolled-back replica believes that it is the only voter, and elects itself.
  rmSync(first.data, { recursive: true });
  cpSync(rollback, first.data, { recursive: true });
  await first.start([], ROOT);
  await soon(60_000, async () =>
    expect(await readdir(join(first.data, 'metadata'))).toContain('set-aside'),
  );
  await expectAllObjects(second);
}, 240_000);

it('bootstraps one cluster from one list, and takes back a server that has lost its disk', async () => {
  const env = {
    ...ROOT,
    AZIMUTH_CLUSTER_SECRET: randomBytes(32).toString('hex'),
    AZIMUTH_JOIN: servers.map(({ address }) => address).join(),
  };
  const [first, second] = servers;
  await Promise.all(servers.map((server, n) => server.start(['--zone', `z${n}`], env)));
  await write(first, 'founded');
  await waitUntilZoneSafe(second);

  await first.stop('SIGKILL');
  rmSync(first.data, { recursive: true });
  await first.start(['--zone', 'z0'], env);
  await waitUntilZoneSafe(second);
  await second.stop('SIGKILL');
  await expectAllObjects(first);
}, 240_000);
