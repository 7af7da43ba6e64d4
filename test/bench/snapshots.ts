/** `npm run bench:snapshots` shows whether snapshots, a transfer and a backup are felt at size. */
import { randomBytes, randomInt } from 'node:crypto';
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';

import { required, sendHttp, sumOf } from '@azimuth/common';
import { freePort, runProgram, ServerProcess } from '@azimuth/testkit';

import { openSnapshots } from '../../packages/metadata-raft/src/server/node-storage';
import { readState } from '../../packages/server/src/server-state';
import { wholeNumberOption } from '../../scripts/number-option';
import { eventually, pause } from '../chaos/eventually';
import { BenchClient } from './s3-client';
import { seededKey, seedObjects } from './seed-objects';

const HELP = `npm run bench:snapshots -- [options]

Overwrites random objects with 4 KiB, from 64 clients without retries, and measures:

  1. the snapshots of one server with a tenth of the objects, and with all;
  2. the PUTs of each 10 s on three servers, before and during a backup;
  3. how a wiped follower catches up, while it is killed twice in its transfer.

  --objects N    default 2000000
  --seconds N    of step 2; step 1 takes a third of it for each size. Default 120
  --data DIR     keeps the servers there. The next run with it begins at step 2.
`;
const BUCKET = 'bench';
const KEYS = {
  region: 'us-east-1',
  accessKey: 'benchmark',
  secretKey: 'the secret of a benchmark',
};
const ROOT = { AZIMUTH_ACCESS_KEY: KEYS.accessKey, AZIMUTH_SECRET_KEY: KEYS.secretKey };
const CLIENTS = 64;
const WINDOW_MS = 10_000;
const CATCH_UP_TIMEOUT_MS = 1_800_000;

type Servers = readonly [ServerProcess, ServerProcess, ServerProcess];

/** Overwrites objects until it is stopped. */
class Load {
  count = 0;
  readonly #client: BenchClient;
  readonly #failures = new Map<string, number>();
  readonly #workers: Promise<unknown>;
  #isStopped = false;

  constructor(servers: readonly ServerProcess[], objects: number) {
    this.#client = clientOf(servers);
    this.#workers = Promise.all(Array.from({ length: CLIENTS }, () => this.#work(objects)));
  }

  /** Returns the failures as text. */
  async stop(): Promise<string> {
    this.#isStopped = true;
    await this.#workers;
    await this.#client.close();
    if (this.#failures.size === 0) return 'no request failed';
    process.exitCode = 1;
    return `FAILED: ${JSON.stringify([...this.#failures])}`;
  }

  async #work(objects: number): Promise<void> {
    const body = randomBytes(4096);
    while (!this.#isStopped) {
      try {
        const path = `/${BUCKET}/${seededKey(randomInt(objects))}`;
        await this.#client.succeed({ method: 'PUT', path, body });
        this.count += 1;
      } catch (error) {
        this.#failures.set(String(error), (this.#failures.get(String(error)) ?? 0) + 1);
      }
    }
  }
}

function clientOf(servers: readonly ServerProcess[]): BenchClient {
  const endpoints = servers.map(({ address }) => `http://${address}`);
  return new BenchClient({ ...KEYS, endpoints }, CLIENTS);
}

async function ask({ port }: ServerProcess, path: string): Promise<string> {
  const answer = await sendHttp(`http://127.0.0.1:${port + 4}${path}`, { timeoutMs: 60_000 });
  return answer.body.toString();
}

/** Returns a reader of the metrics of `index-0`. */
async function metricsOf(server: ServerProcess): Promise<(name: string) => number> {
  const text = await ask(server, '/metrics');
  return (name) => {
    const line = new RegExp(`^azimuth_raft_${name}\\{.*group="index-0".*\\} (.*)$`, 'm');
    return Number(line.exec(text)?.[1] ?? 0);
  };
}

async function measureSnapshots(
  server: ServerProcess,
  objects: number,
  forMs: number,
): Promise<readonly number[]> {
  const load = new Load([server], objects);
  // The first snapshot reads all that was seeded.
  await eventually('a snapshot', 300_000, async () => (await metricsOf(server))('snapshots') > 1);
  const before = await metricsOf(server);
  let stallMs = 0;
  for (const endMs = performance.now() + forMs; performance.now() < endMs;) {
    await pause(10);
    const askedMs = performance.now();
    await ask(server, '/livez');
    stallMs = Math.max(stallMs, performance.now() - askedMs);
  }
  const after = await metricsOf(server);
  const count = after('snapshots') - before('snapshots');
  const meanMs = (name: string): number => (1_000 * (after(name) - before(name))) / count;
  const times = [meanMs('snapshot_seconds'), meanMs('snapshot_pause_seconds'), stallMs];
  const [duration, paused, stall] = times.map((ms) => ms.toFixed(0));
  console.log(
    `${objects} objects: ${count} snapshots of ${duration} ms, ${paused} ms of that without applying; ` +
      `the longest wait for the thread was ${stall} ms; ${await load.stop()}`,
  );
  return times;
}

async function measureCatchUp([other, second, follower]: Servers, objects: number): Promise<void> {
  await follower.stop('SIGTERM');
  const metadata = join(follower.data, 'metadata');
  await runProgram(['server', 'declare-lost', metadata, '--data', follower.data], ROOT);
  const start = (): Promise<void> => follower.start([], memberOf(other));
  const snapshots = await openSnapshots(join(other.data, 'metadata'), 'index-0');
  const stateBytes = sumOf(
    required(snapshots.newest, 'snapshot').files.map((file) => file.sizeBytes),
  );
  const load = new Load([other, second], objects);
  const startedMs = performance.now();
  const received = async (): Promise<number> =>
    (await metricsOf(follower).catch(() => () => 0))('snapshot_received_bytes');
  const parts: number[] = [];
  for (let cut = 0; cut < 2; cut += 1) {
    void start().catch(() => undefined);
    await eventually(
      'a transfer',
      CATCH_UP_TIMEOUT_MS,
      async () => (await received()) > stateBytes / 5,
    );
    parts.push(await received());
    await follower.stop('SIGKILL');
    await pause(1_000);
  }
  await start();
  await eventually('the follower', CATCH_UP_TIMEOUT_MS, async () => {
    const wanted = (await metricsOf(other))('applied_index');
    return (await metricsOf(follower))('applied_index') >= wanted;
  });
  parts.push(await received());
  const mib = (bytes: number): string => (bytes / 2 ** 20).toFixed(0);
  const seconds = ((performance.now() - startedMs) / 1_000).toFixed(0);
  console.log(
    `a follower caught up in ${seconds} s; it received ${parts.map(mib).join(' + ')} MiB ` +
      `of a state of ${mib(stateBytes)} MiB; ${await load.stop()}`,
  );
}

async function measureSteadiness(servers: Servers, objects: number, forMs: number): Promise<void> {
  const load = new Load(servers, objects);
  await pause(2 * WINDOW_MS);
  const rates: number[] = [];
  const backupStart = Math.floor(forMs / WINDOW_MS / 3);
  const backup = (...args: string[]): Promise<string> =>
    runProgram(['backup', ...args, '--data', servers[0].data], ROOT);
  let created: Promise<string> = Promise.resolve('');
  while (rates.length * WINDOW_MS < forMs) {
    if (rates.length === backupStart) created = backup('create').catch(String);
    const before = load.count;
    await pause(WINDOW_MS);
    rates.push(Math.round((1_000 * (load.count - before)) / WINDOW_MS));
  }
  const median = rates.toSorted((a, b) => a - b)[rates.length >> 1] ?? 0;
  console.log(`PUTs a second in each 10 s: ${rates.join(' ')}`);
  console.log(
    `the lowest is ${(Math.min(...rates) / median).toFixed(2)} of the median; ` +
      `the backup began with window ${backupStart + 1}; ${await load.stop()}`,
  );
  console.log(await created);
}

function memberOf({ data }: ServerProcess): Record<string, string> {
  const secret = readFileSync(join(data, 'cluster-secret'), 'utf8').trim();
  return { ...ROOT, AZIMUTH_CLUSTER_SECRET: secret };
}

/** Step 1, after which the other two servers join. */
async function grow(
  [first, second, third]: Servers,
  objects: number,
  forMs: number,
): Promise<void> {
  await first.start(['--zone', 'a'], ROOT);
  await runProgram(['backup', 'configure', '--every', '0', '--data', first.data], ROOT);
  const client = clientOf([first]);
  await client.succeed({ method: 'PUT', path: `/${BUCKET}` });
  await client.succeed({ method: 'PUT', path: `/${BUCKET}/first`, body: randomBytes(1) });
  await client.close();
  const times: (readonly number[])[] = [];
  let from = 0;
  for (const to of [Math.ceil(objects / 10), objects]) {
    await first.stop('SIGTERM');
    await seedObjects(first.data, BUCKET, { from, to });
    await first.start([], ROOT);
    times.push(await measureSnapshots(first, to, forMs));
    from = to;
  }
  const [small = [], large = []] = times;
  console.log(`ratios: ${large.map((ms, at) => (ms / (small[at] ?? 0)).toFixed(2)).join(', ')}`);
  await second.start(['--zone', 'b', '--join', first.address], memberOf(first));
  await third.start(['--zone', 'c', '--join', first.address], memberOf(first));
}

async function run(servers: Servers, objects: number, forMs: number): Promise<void> {
  const [first] = servers;
  if (!existsSync(first.data)) await grow(servers, objects, forMs / 3);
  else await Promise.all(servers.map((server) => server.start([], memberOf(first))));
  await eventually('three voters', CATCH_UP_TIMEOUT_MS, async () => {
    const { metadata } = await first.status();
    return metadata.filter(({ state }) => state === 'voter').length === 3;
  });
  await measureSteadiness(servers, objects, forMs);
  await measureCatchUp(servers, objects);
}

async function main(): Promise<void> {
  const { values } = parseArgs({
    options: {
      help: { type: 'boolean', default: false },
      objects: { type: 'string', default: '2000000' },
      seconds: { type: 'string', default: '120' },
      data: { type: 'string' },
    },
  });
  if (values.help) {
    console.log(HELP);
    return;
  }
  const objects = wholeNumberOption('objects', values.objects, 10);
  const forMs = 1_000 * wholeNumberOption('seconds', values.seconds, 30);
  const directory = values.data ?? mkdtempSync(join(tmpdir(), 'azimuth-snapshots-'));
  const port = readState(join(directory, '0'))?.address?.port ?? (await freePort(18));
  const make = (n: number) => new ServerProcess(join(directory, `${n}`), port + 6 * n);
  const servers = [make(0), make(1), make(2)] as const;
  try {
    await run(servers, objects, forMs);
  } finally {
    await Promise.all(servers.map((server) => server.stop('SIGKILL')));
    if (values.data === undefined) rmSync(directory, { recursive: true, force: true });
  }
}

void main();
