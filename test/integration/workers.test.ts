/** One server whose roles run in processes of their own. */
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { existsSync, readdirSync, renameSync } from 'node:fs';
import { Agent, get } from 'node:http';
import type { IncomingMessage } from 'node:http';
import { join } from 'node:path';
import { PassThrough } from 'node:stream';

import { sumOf } from '@azimuth/common';

import { soon } from '../chaos/eventually';
import { SingleServer } from './single-server';

const Bucket = 'photos';
const TIMEOUT_MS = 60_000;
/** Object bodies that are stored inline, replicated and erasure-coded. */
const BODIES = [100, 20_000, 3_000_000].map((size) => randomBytes(size));
let server: SingleServer;

function admin(path: string): Promise<string> {
  return fetch(`http://127.0.0.1:${server.process.port + 4}${path}`).then((response) =>
    response.text(),
  );
}

async function requireAllObjects(): Promise<void> {
  for (const body of BODIES)
    expect((await server.read(Bucket, `${body.length}`)).equals(body)).toBe(true);
}

async function replace(name: string): Promise<void> {
  const pid = server.process.workers.get(name)!;
  server.process.output = '';
  process.kill(pid, 'SIGKILL');
  await soon(TIMEOUT_MS, async () => {
    expect(server.process.output).toContain('a worker has been replaced');
    expect(await admin('/readyz')).toBe('ok\n');
  });
}

/** Sends an anonymous request on the one connection of `agent`. */
async function knock(agent: Agent): Promise<void> {
  const request = get(`http://${server.process.address}/${Bucket}/none`, { agent });
  const [response] = (await once(request, 'response')) as [IncomingMessage];
  await once(response.resume(), 'end');
  expect(response.statusCode).toBe(403);
}

async function refusedRequests(): Promise<number> {
  const lines = (await admin('/metrics')).matchAll(/^azimuth_s3_requests_total.*403.* (\d+)$/gm);
  return sumOf(Array.from(lines, ([, count]) => Number(count)));
}

beforeAll(async () => {
  server = await SingleServer.start((directory) => ({
    AZIMUTH_WORKERS: '4',
    AZIMUTH_ROLES: 'metadata,storage,gateway',
    AZIMUTH_DISKS: ['1', '2', '3'].map((name) => join(directory, name)).join(),
    AZIMUTH_PROFILE: '2+1',
    AZIMUTH_DRAIN_MS: '50000',
  }));
  await server.s3.createBucket({ Bucket });
  for (const Body of BODIES)
    await soon(TIMEOUT_MS, () => server.s3.putObject({ Bucket, Key: `${Body.length}`, Body }));
}, 180_000);

afterAll(() => server.remove());

it('is one node with all its disks, however many workers hold them', async () => {
  const names = ['metadata-0', 'storage-0', 'storage-1', 'gateway-0', 'gateway-1'];
  expect([...server.process.workers.keys()]).toEqual(names);
  const { storage } = await server.process.status();
  expect(storage.map(({ disks }) => disks.length)).toEqual([3]);
  await requireAllObjects();
}, 120_000);

// libuv silently ignores UV_THREADPOOL_SIZE once anything has used the pool.
(existsSync('/proc/self/task') ? it : it.skip)('has enough I/O threads in every process', () => {
  for (const pid of [server.process.pid, ...server.process.workers.values()])
    expect(readdirSync(`/proc/${pid}/task`).length).toBeGreaterThan(64);
});

it('loses no count with a gateway that dies', async () => {
  const agents = Array.from({ length: 16 }, () => new Agent({ keepAlive: true }));
  const requireCount = (count: number) =>
    soon(TIMEOUT_MS, async () => expect(await refusedRequests()).toBe(count));
  await Promise.all(agents.map(knock));
  await requireCount(16);
  await replace('gateway-0');
  await Promise.all(agents.map(knock));
  await requireCount(32);
  for (const agent of agents) agent.destroy();
}, 180_000);

it.each(['storage-0', 'metadata-0'])(
  'has every object after %s has been replaced',
  async (name) => {
    await replace(name);
    await soon(TIMEOUT_MS, requireAllObjects);
    await soon(TIMEOUT_MS, () => server.s3.putObject({ Bucket, Key: name, Body: BODIES[2]! }));
  },
  180_000,
);

it('finishes an upload that is under way at SIGTERM, although all processes get the signal', async () => {
  const [Body, bytes] = [new PassThrough(), BODIES[2]!];
  const upload = server.s3.putObject({ Bucket, Key: 'last', Body, ContentLength: bytes.length });
  Body.write(bytes.subarray(0, 100_000));
  await soon(TIMEOUT_MS, async () =>
    expect(await admin('/metrics')).toMatch(/^azimuth_s3_requests_in_flight 1$/m),
  );
  for (const pid of server.process.workers.values()) process.kill(pid, 'SIGTERM');
  const stopped = server.process.stop('SIGTERM');
  await soon(TIMEOUT_MS, async () => expect(await admin('/readyz')).toContain('its end'));
  Body.end(bytes.subarray(100_000));
  await Promise.all([upload, stopped]);
}, 120_000);

it('goes on without a disk that is gone at the replacement of its worker, and does not format its directory', async () => {
  await server.restart();
  const disk = join(server.directory, '2');
  renameSync(disk, `${disk}.away`);
  await replace('storage-1');
  await soon(TIMEOUT_MS, async () => {
    const { storage } = await server.process.status();
    const states = storage.flatMap(({ disks }) => disks.map(({ state }) => state));
    expect(states.sort()).toEqual(['down', 'online', 'online']);
  });
  await soon(TIMEOUT_MS, requireAllObjects);
  expect(existsSync(disk)).toBe(false);
}, 180_000);
