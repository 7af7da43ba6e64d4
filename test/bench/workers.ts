/**
 * `npm run bench:workers [-- --workers N --disks N --seconds N]` puts the same load on a server in
 * one process and on one with workers, in turns. It counts the CPU time of each thread, so it shows
 * on a small machine how the work would spread over a large one. Linux only.
 */
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';

import { sumOf } from '@azimuth/common';
import { freePort, ServerProcess } from '@azimuth/testkit';

import { wholeNumberOption } from '../../scripts/number-option';
import { markdownTable, renderFailures, median } from './report';
import { BenchClient } from './s3-client';
import { memoryBytesOf } from './server-usage';
import { nameOf, runCell } from './workload';
import type { BenchRun, Cell } from './workload';

const { values } = parseArgs({
  options: {
    workers: { type: 'string', default: '8' },
    disks: { type: 'string', default: '6' },
    seconds: { type: 'string', default: '5' },
    'warm-up': { type: 'string', default: '32' },
  },
});
const WORKERS = wholeNumberOption('workers', values.workers, 2);
const DISKS = wholeNumberOption('disks', values.disks, 1);
const SECONDS = wholeNumberOption('seconds', values.seconds, 1);
/** Each worker compiles its own code, so several need longer than one. */
const WARM_UP_SECONDS = wholeNumberOption('warm-up', values['warm-up'], 1);
const TURNS = 3;
const KEYS = {
  region: 'us-east-1',
  accessKey: 'benchmark',
  secretKey: 'a secret for this benchmark',
};
const CELLS: readonly Cell[] = [
  { operation: 'PUT', sizeBytes: 2 ** 20, concurrency: 32 },
  { operation: 'GET', sizeBytes: 2 ** 20, concurrency: 32 },
  { operation: 'PUT', sizeBytes: 4096, concurrency: 64 },
  { operation: 'GET', sizeBytes: 4096, concurrency: 64 },
];

interface Side {
  readonly server: ServerProcess;
  readonly run: BenchRun;
}

async function start(directory: string, workers: number): Promise<Side> {
  const server = new ServerProcess(join(directory, 'data'), await freePort(6));
  const disks = Array.from({ length: DISKS }, (_, n) => join(directory, `disk-${n}`));
  await server.start(['--workers', `${workers}`, '--disks', disks.join()], {
    AZIMUTH_ACCESS_KEY: KEYS.accessKey,
    AZIMUTH_SECRET_KEY: KEYS.secretKey,
  });
  const client = new BenchClient({ ...KEYS, endpoints: [`http://${server.address}`] }, 64);
  await client.call({ method: 'PUT', path: '/bench' });
  const processes = () =>
    [['main', server.pid!] as const, ...server.workers].map(([role, pid]) => ({ role, pid }));
  const timing = { secondsPerCell: SECONDS, warmUpSeconds: 0 };
  return { server, run: { client, bucket: 'bench', processes, written: new Map(), ...timing } };
}

/** CPU nanoseconds by `PROCESS/THREAD`. */
function readThreads({ run }: Side): Map<string, number> {
  const threads = run.processes().flatMap(({ role, pid }) =>
    readdirSync(`/proc/${pid}/task`).map((thread) => {
      const [nanoseconds] = readFileSync(`/proc/${pid}/task/${thread}/schedstat`, 'utf8').split(
        ' ',
      );
      return [`${role}/${thread}`, Number(nanoseconds)] as const;
    }),
  );
  return new Map(threads);
}

async function measure(side: Side, cell: Cell) {
  const before = readThreads(side);
  const result = await runCell(side.run, cell, () => undefined);
  process.stderr.write(renderFailures([result]));
  const used = Array.from(readThreads(side), ([name, ns]) => ({
    name,
    ns: ns - (before.get(name) ?? 0),
  }));
  const total = sumOf(used.map(({ ns }) => ns));
  const busiest = used.reduce((a, b) => (b.ns > a.ns ? b : a));
  return {
    cpuMs: total / 1e6 / result.operations,
    share: busiest.ns / total,
    role: busiest.name.split('/')[0]!,
  };
}

async function rowOf(one: Side, many: Side, cell: Cell): Promise<string[]> {
  await runCell({ ...one.run, secondsPerCell: WARM_UP_SECONDS / 4 }, cell, () => undefined);
  await runCell({ ...many.run, secondsPerCell: WARM_UP_SECONDS }, cell, () => undefined);
  const turns = [];
  while (turns.length < TURNS)
    turns.push([await measure(one, cell), await measure(many, cell)] as const);
  const percent = (shares: number[]): string => `${Math.round(100 * median(shares))} %`;
  return [
    nameOf(cell),
    percent(turns.map(([alone]) => alone.share)),
    `${percent(turns.map(([, spread]) => spread.share))} (${turns.at(-1)![1].role})`,
    median(turns.map(([alone]) => alone.cpuMs)).toFixed(2),
    median(turns.map(([alone, spread]) => spread.cpuMs / alone.cpuMs)).toFixed(2),
  ];
}

async function main(): Promise<void> {
  const directory = mkdtempSync(join(tmpdir(), 'azimuth-workers-'));
  const sides = [
    await start(join(directory, 'one'), 1),
    await start(join(directory, 'many'), WORKERS),
  ] as const;
  const rows = [];
  for (const cell of CELLS) rows.push(await rowOf(...sides, cell));
  const headings = [
    'work',
    'busiest thread, one process',
    `with ${WORKERS} workers`,
    'CPU ms, one process',
    'CPU with workers, ratio',
  ];
  console.log(markdownTable(headings, rows));
  const memories = sides.map(({ run }) => Math.round(memoryBytesOf(run.processes()) / 2 ** 20));
  console.log(`\nMemory after the run: ${memories.join(' and ')} MiB`);
  for (const { server } of sides) await server.stop('SIGKILL');
  rmSync(directory, { recursive: true });
  process.exit(0);
}

void main();
