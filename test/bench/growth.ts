/** `npm run bench growth` measures the costs that could grow with the store. Linux only. */
import { randomBytes } from 'node:crypto';
import { parseArgs } from 'node:util';

import { startDevCluster } from '@azimuth/testkit';
import type { DevCluster } from '@azimuth/testkit';

import { pause } from '../chaos/eventually';
import { wholeNumberOption } from '../options/number-option';
import { cpuSecondsOf, renderFailures } from './report';
import { BenchClient } from './s3-client';
import { programOf } from './stores';
import { fill, nameOf, runCell } from './workload';
import type { BenchRun, Cell } from './workload';

const HELP = `npm run bench growth -- [options]

Fills a development cluster with empty objects. Then it measures small PUTs minute by minute, and a
start after kill -9 of all processes.

  --objects N    default 2100000
  --minutes N    of small PUTs; default 5
  --before DIR   an earlier built checkout, which fills the cluster and is measured first
`;
const SMALL_PUT: Cell = { operation: 'PUT', sizeBytes: 4096, concurrency: 64 };
const LARGE = { sizeBytes: 16 * 2 ** 20, concurrency: 8 };
const BUCKET = 'bench';
const CONNECTIONS = 128;
const written = new Map<number, number>();

async function main(): Promise<void> {
  const { values } = parseArgs({
    options: {
      help: { type: 'boolean', default: false },
      objects: { type: 'string', default: '2100000' },
      minutes: { type: 'string', default: '5' },
      before: { type: 'string' },
    },
  });
  if (values.help) {
    console.log(HELP);
    return;
  }
  const keys = wholeNumberOption('objects', values.objects, 1);
  const minutes = wholeNumberOption('minutes', values.minutes, 1);
  const first = values.before === undefined ? {} : { program: programOf(values.before) };
  let cluster = await startDevCluster(first);
  const restart = async (name: string, build: typeof first): Promise<void> => {
    await cluster.killEverything();
    const startedMs = performance.now();
    cluster = await startDevCluster({ ...build, directory: cluster.directory });
    await withRun(cluster, ({ client }) =>
      client.succeed({ method: 'PUT', path: `/${BUCKET}/ready`, body: randomBytes(2 ** 20) }),
    );
    console.log(
      `start after kill -9, ${name}: ${((performance.now() - startedMs) / 1000).toFixed(1)} s`,
    );
  };
  try {
    await withRun(cluster, async (run) => {
      await run.client.succeed({ method: 'PUT', path: `/${BUCKET}` });
      await fill(run, { sizeBytes: 0, keys }, (text) => process.stderr.write(`${text}\r`));
    });
    if (values.before !== undefined) {
      await restart('before', first);
      await restart('upgrade', {});
    }
    await withRun(cluster, async (run) => {
      await measure(run, { operation: 'PUT', ...LARGE }, 3, 1);
      await measure(run, SMALL_PUT, 60, minutes);
      await measureRecovery(run);
    });
    await restart('this build', {});
    await withRun(cluster, measureRecovery);
  } finally {
    await cluster.stop();
  }
}

/** Shows whether background work or cold code still slows reads after ten seconds. */
async function measureRecovery(run: BenchRun): Promise<void> {
  await pause(10_000);
  await measure(run, { operation: 'GET', ...LARGE }, 10, 5);
}

async function measure(run: BenchRun, cell: Cell, seconds: number, rounds: number): Promise<void> {
  for (let round = 1; round <= rounds; round += 1) {
    const result = await runCell({ ...run, secondsPerCell: seconds }, cell, () => undefined);
    const per = (time: number): string => (result.operations / time).toFixed(1);
    console.log(
      `${nameOf(cell)}, up to ${round * seconds} s: ${per(result.seconds)} a second, ${per(cpuSecondsOf(result))} a CPU second`,
    );
    process.stderr.write(renderFailures([result]));
    if (result.errors > 0) process.exitCode = 1;
  }
}

async function withRun(
  cluster: DevCluster,
  use: (run: BenchRun) => Promise<unknown>,
): Promise<void> {
  const client = new BenchClient(
    { ...cluster, endpoints: cluster.gateways.map(({ url }) => url) },
    CONNECTIONS,
  );
  const processes = cluster.processes().map(({ role, pid }) => ({ role, pid }));
  await use({
    client,
    bucket: BUCKET,
    processes: () => processes,
    written,
    secondsPerCell: 0,
    warmUpSeconds: 0,
  }).finally(() => client.close());
}

void main();
