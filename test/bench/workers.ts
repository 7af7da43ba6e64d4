/**
 * `npm run bench workers [-- --workers N --disks N --seconds N]` puts the same load on a server in
 * one process and on one with workers, in alternating runs. It counts the CPU time of each thread,
 * so it shows on a small machine how the work would spread over a large one. Linux only.
 *
 * As a control, as many separate servers as workers share the load. They exchange no message, so
 * they show what it costs that many processes share few cores.
 */
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';

import { sumOf } from '@azimuth/common';
import { freePort, ServerProcess } from '@azimuth/testkit';

import { wholeNumberOption } from '../options/number-option';
import { markdownTable, median, renderFailures } from './report';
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
/** Warm-up time. Each worker JIT-compiles its own code, so several need longer than one. */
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

/** The servers that share one load. */
type Side = readonly Loaded[];

interface Loaded {
  readonly server: ServerProcess;
  readonly run: BenchRun;
}

async function start(directory: string, workers: number): Promise<Loaded> {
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
function readThreads(side: Side): Map<string, number> {
  const threads = processesOf(side).flatMap(({ role, pid }) =>
    readdirSync(`/proc/${pid}/task`).map((thread) => {
      const nanoseconds = parseInt(readFileSync(`/proc/${pid}/task/${thread}/schedstat`, 'utf8'));
      return [`${role}/${thread}`, nanoseconds] as const;
    }),
  );
  return new Map(threads);
}

function processesOf(side: Side) {
  return side.flatMap(({ run }) => run.processes());
}

async function measure(side: Side, cell: Cell) {
  const before = readThreads(side);
  const part = { ...cell, concurrency: Math.ceil(cell.concurrency / side.length) };
  const results = await Promise.all(side.map(({ run }) => runCell(run, part, () => undefined)));
  process.stderr.write(renderFailures(results));
  const used = Array.from(readThreads(side), ([name, ns]) => ({
    name,
    ns: ns - (before.get(name) ?? 0),
  }));
  const total = sumOf(used.map(({ ns }) => ns));
  const busiest = used.reduce((a, b) => (b.ns > a.ns ? b : a));
  return {
    cpuMs: total / 1e6 / sumOf(results.map(({ operations }) => operations)),
    share: busiest.ns / total,
    role: busiest.name.split('/')[0]!,
  };
}

async function rowOf(sides: Record<'one' | 'many' | 'apart', Side>, cell: Cell): Promise<string[]> {
  const all = [];
  // The warm-up alternates too: V8 drops the compiled code of a process that idles for long.
  while (all.length < Math.ceil(WARM_UP_SECONDS / SECONDS) + TURNS) {
    all.push({
      one: await measure(sides.one, cell),
      many: await measure(sides.many, cell),
      apart: await measure(sides.apart, cell),
    });
  }
  const turns = all.slice(-TURNS);
  const percent = (shares: number[]): string => `${Math.round(100 * median(shares))} %`;
  return [
    nameOf(cell),
    percent(turns.map(({ one }) => one.share)),
    `${percent(turns.map(({ many }) => many.share))} (${turns.at(-1)!.many.role})`,
    median(turns.map(({ one }) => one.cpuMs)).toFixed(2),
    median(turns.map(({ one, many }) => many.cpuMs / one.cpuMs)).toFixed(2),
    median(turns.map(({ one, apart }) => apart.cpuMs / one.cpuMs)).toFixed(2),
  ];
}

async function main(): Promise<void> {
  const directory = mkdtempSync(join(tmpdir(), 'azimuth-workers-'));
  const one = [await start(join(directory, 'one'), 1)];
  const many = [await start(join(directory, 'many'), WORKERS)];
  const apart: Loaded[] = [];
  while (apart.length < WORKERS) apart.push(await start(join(directory, `${apart.length}`), 1));
  const rows = [];
  for (const cell of CELLS) rows.push(await rowOf({ one, many, apart }, cell));
  const headings = [
    'work',
    'busiest thread, one process',
    `with ${WORKERS} workers`,
    'CPU ms, one process',
    'CPU with workers, ratio',
    `of ${WORKERS} separate servers`,
  ];
  console.log(markdownTable(headings, rows));
  const memories = [one, many].map((side) =>
    Math.round(memoryBytesOf(processesOf(side)) / 2 ** 20),
  );
  console.log(`\nMemory after the run: ${memories.join(' and ')} MiB`);
  for (const { server } of [...one, ...many, ...apart]) await server.stop('SIGKILL');
  rmSync(directory, { recursive: true });
  process.exit(0);
}

void main();
