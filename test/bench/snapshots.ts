/** `npm run bench snapshots` measures how snapshots, their transfer and backups slow clients. */
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';

import { required, sumOf, systemFiles } from '@azimuth/common';
import { systemHost } from '@azimuth/runtime';
import { freePort, runProgram, ServerProcess } from '@azimuth/testkit';

import { openSnapshots } from '../../packages/metadata-raft/src/node-storage';
import { readState } from '../../packages/server/src/server-state';
import { eventually, pause } from '../chaos/eventually';
import { wholeNumberOption } from '../options/number-option';
import { median } from './report';
import { seedObjects } from './seed-objects';
import { ask, BUCKET, bootstrap, Load, metricsOf, ROOT } from './seeded-server';

const HELP = `npm run bench snapshots -- [options]

Overwrites random objects with 4 KiB, from 64 clients without retries, and measures:

  1. the snapshots of one server with a tenth of the objects, and with all;
  2. the PUTs of each 10 s on three servers, before and during a backup;
  3. how a wiped follower catches up, while it is killed twice in its transfer.

  --objects N    default 2000000
  --seconds N    of step 2; default 480
  --alone        runs step 2 on one server, which has the machine to itself, and ends there
  --data DIR     keeps the servers there. The next run with it begins at step 2.
`;
const WINDOW_MS = 10_000;
/** How long snapshots are measured at each store size. */
const SNAPSHOTS_MS = 60_000;
const CATCH_UP_TIMEOUT_MS = 1_800_000;

type Servers = readonly [ServerProcess, ServerProcess, ServerProcess];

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
  const snapshots = await openSnapshots(systemHost, join(other.data, 'metadata'), 'index-0');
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

async function measureSteadiness(
  servers: readonly [ServerProcess, ...ServerProcess[]],
  objects: number,
  forMs: number,
): Promise<void> {
  const load = new Load(servers, objects);
  await pause(2 * WINDOW_MS);
  const rates: number[] = [];
  // The client's work per PUT is constant, so its CPU time shows the machine's current speed.
  const costs: number[] = [];
  const backupStart = Math.floor(forMs / WINDOW_MS / 3);
  const backup = (...args: string[]): Promise<string> =>
    runProgram(['backup', ...args, '--data', servers[0].data], ROOT);
  let created: Promise<string> = Promise.resolve('');
  while (rates.length * WINDOW_MS < forMs) {
    if (rates.length === backupStart)
      created = backup('create')
        .catch((error: unknown) => {
          process.exitCode = 1;
          return `FAILED: ${String(error)}`;
        })
        .then((text) => `${text.trim()}\nthe backup ended after ${rates.length} windows`);
    const [before, cpuBefore] = [load.count, process.cpuUsage()];
    await pause(WINDOW_MS);
    const { user, system } = process.cpuUsage(cpuBefore);
    rates.push(Math.round((1_000 * (load.count - before)) / WINDOW_MS));
    costs.push(Math.round((user + system) / (load.count - before)));
  }
  const lowest = (values: number[]): string => (Math.min(...values) / median(values)).toFixed(2);
  const corrected = rates.map((rate, at) => rate * (costs[at] ?? 0));
  console.log(`PUTs a second in each 10 s: ${rates.join(' ')}`);
  console.log(`µs of the client's CPU for a PUT: ${costs.join(' ')}`);
  console.log(
    `the lowest is ${lowest(rates)} of the median, and ${lowest(corrected)} at an even speed of ` +
      `the machine; the backup began with window ${backupStart + 1}; ${await load.stop()}`,
  );
  console.log(await created);
}

function memberOf({ data }: ServerProcess): Record<string, string> {
  const secret = readFileSync(join(data, 'cluster-secret'), 'utf8').trim();
  return { ...ROOT, AZIMUTH_CLUSTER_SECRET: secret };
}

/** Grows the store to `objects`, and measures its snapshots under load. */
async function grow(first: ServerProcess, objects: number, forMs: number): Promise<void> {
  await bootstrap(first);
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
}

async function run(
  servers: Servers,
  objects: number,
  forMs: number,
  isAlone: boolean,
): Promise<void> {
  const [first, second, third] = servers;
  const kept = servers.filter(({ data }) => existsSync(data));
  if (kept.length === 0) await grow(first, objects, Math.min(forMs, SNAPSHOTS_MS));
  await Promise.all(kept.map((server) => server.start([], memberOf(first))));
  if (isAlone) return measureSteadiness([first], objects, forMs);
  if (kept.length < servers.length) {
    await second.start(['--zone', 'b', '--join', first.address], memberOf(first));
    await third.start(['--zone', 'c', '--join', first.address], memberOf(first));
  }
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
      seconds: { type: 'string', default: '480' },
      alone: { type: 'boolean', default: false },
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
  const port = readState(systemFiles, join(directory, '0'))?.address?.port ?? (await freePort(18));
  const make = (n: number) => new ServerProcess(join(directory, `${n}`), port + 6 * n);
  const servers = [make(0), make(1), make(2)] as const;
  try {
    await run(servers, objects, forMs, values.alone);
  } finally {
    await Promise.all(servers.map((server) => server.stop('SIGKILL')));
    if (values.data === undefined) rmSync(directory, { recursive: true, force: true });
  }
}

void main();
