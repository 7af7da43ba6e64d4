/** `npm run bench:size` compares a server with many objects to one with few. Linux only. */
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';

import { required, sumOf } from '@azimuth/common';
import { freePort, runProgram, ServerProcess } from '@azimuth/testkit';

import { readState } from '../../packages/server/src/server-state';
import { wholeNumberOption } from '../../scripts/number-option';
import { eventually, pause } from '../chaos/eventually';
import { markdownTable } from './report';
import { seedObjects } from './seed-objects';
import { BUCKET, found, Load, metricsOf, ROOT } from './seeded-server';
import type { Work } from './seeded-server';
import { memoryBytesOf, readUsage } from './server-usage';

const HELP = `npm run bench:size -- [options]

Seeds one server with 100,000 empty objects and one with many. In turns, it measures the CPU time of
requests for random keys, and a start after kill -9. Then the large one splits under load.

  --objects N    default 10000000
  --seconds N    of each of six turns, and four times as many for PUT; default 8
  --data DIR     keeps the servers there. The next run with it does not seed them again.
`;
const FEW = 100_000;
const TURNS = 6;
const WRITES_BEFORE_KILL = 6_000;
/** The turns of PUT are this much longer, so that they fill the write buffer several times. */
const PUT_FACTOR = 4;
const IDLE_SHARE = 0.15;
const TIMEOUT_MS = 3_600_000;
/**
 * The turns of PUT write more than an index group keeps, but only the large server has keys for so
 * many bodies. It alone would also pay for their move to the disks.
 */
const SETTINGS = { ...ROOT, AZIMUTH_INLINE_BYTES_KEPT: `${2 ** 40}` };

interface Sized {
  readonly server: ServerProcess;
  readonly objects: number;
}

async function prepare({ server, objects }: Sized): Promise<void> {
  if (!existsSync(server.data)) {
    await found(server);
    await server.stop('SIGTERM');
    await seedObjects(server.data, BUCKET, { from: 0, to: objects });
  }
  await server.start([], SETTINGS);
  // The seeded objects outlive a kill only in a snapshot.
  const load = new Load([server], objects);
  await eventually(
    'a snapshot',
    TIMEOUT_MS,
    async () => (await metricsOf(server))('snapshots') > 1,
  );
  await load.stop();
}

function processesOf(server: ServerProcess) {
  return [{ role: 'server', pid: required(server.pid, 'process') }];
}

async function cpuSecondsOf(server: ServerProcess): Promise<number> {
  return sumOf([...(await readUsage(processesOf(server))).cpuSecondsByRole.values()]);
}

/** Waits for compactions and scans to end. */
function rest(server: ServerProcess): Promise<void> {
  return eventually('an idle server', TIMEOUT_MS, async () => {
    const before = await cpuSecondsOf(server);
    await pause(2_000);
    return (await cpuSecondsOf(server)) - before < 2 * IDLE_SHARE;
  });
}

/**
 * Without the tables that LevelDB maps, because the kernel takes those pages back when it needs
 * them.
 */
function ownMiB({ server }: Sized): Promise<number> {
  const status = readFileSync(`/proc/${server.pid}/status`, 'utf8');
  return Promise.resolve(Number(/^RssAnon:\s+(\d+)/m.exec(status)?.[1]) / 1024);
}

/** With the compactions that follow. */
async function cpuMicroseconds({ server, objects }: Sized, work: Work, forMs: number) {
  const cpuSeconds = () => cpuSecondsOf(server);
  await rest(server);
  const before = await cpuSeconds();
  const load = new Load([server], objects, work);
  await pause(forMs);
  await load.stop();
  await rest(server);
  return (1e6 * ((await cpuSeconds()) - before)) / load.count;
}

/** Until the first answer from the index. */
async function restartMs({ server, objects }: Sized): Promise<number> {
  // Three kills in a row would count as a crash loop, after which all state is verified.
  await server.stop('SIGTERM');
  await server.start([], SETTINGS);
  const writes = new Load([server], objects);
  while (writes.count < WRITES_BEFORE_KILL) await pause(10);
  await writes.stop();
  await server.stop('SIGKILL');
  const startedMs = performance.now();
  await server.start([], SETTINGS);
  const load = new Load([server], objects, 'GET');
  while (load.count === 0) await pause(10);
  const tookMs = performance.now() - startedMs;
  await load.stop();
  return tookMs;
}

async function measureSplit({ server, objects }: Sized): Promise<string> {
  const groups = (await server.status()).raftGroups.length - 1;
  const load = new Load([server], objects);
  await pause(5_000);
  const usualMs = load.longestMs;
  const args = ['metadata', 'split', '--to', `${groups + 1}`, '--data', server.data];
  await runProgram(args, ROOT);
  await pause(5_000);
  const failures = await load.stop();
  const [longest, usual] = [load.longestMs, usualMs].map(Math.round);
  return `a split: the slowest PUT took ${longest} ms, and ${usual} ms before it; ${failures}`;
}

async function run(few: Sized, many: Sized, forMs: number): Promise<void> {
  for (const sized of [few, many]) await prepare(sized);
  const measures: [string, (sized: Sized) => Promise<number>][] = [
    ...(['GET', 'LIST', 'PUT', 'PUT 16 KiB'] as const).map((work): (typeof measures)[number] => [
      `${work}, µs of CPU`,
      (sized) => cpuMicroseconds(sized, work, work.startsWith('PUT') ? PUT_FACTOR * forMs : forMs),
    ]),
    ['memory, MiB', ownMiB],
    [
      'with mapped files, MiB',
      ({ server }) => Promise.resolve(memoryBytesOf(processesOf(server)) / 2 ** 20),
    ],
    ['start after kill -9, ms', restartMs],
  ];
  const rows: string[][] = [];
  for (const [name, measure] of measures) {
    const turns: (readonly [number, number])[] = [];
    while (turns.length < TURNS) turns.push([await measure(few), await measure(many)]);
    console.error(name, JSON.stringify(turns.map((turn) => turn.map(Math.round))));
    // A median would leave out the one turn that pays for a compaction.
    const mean = (side: 0 | 1): number => sumOf(turns.map((turn) => turn[side])) / TURNS;
    const [ofFew, ofMany] = [mean(0), mean(1)];
    rows.push([name, ofFew.toFixed(0), ofMany.toFixed(0), (ofMany / ofFew).toFixed(2)]);
  }
  console.log(markdownTable(['', `${few.objects} objects`, `${many.objects}`, 'ratio'], rows));
  console.log(await measureSplit(many));
}

async function main(): Promise<void> {
  const { values } = parseArgs({
    options: {
      help: { type: 'boolean', default: false },
      objects: { type: 'string', default: '10000000' },
      seconds: { type: 'string', default: '8' },
      data: { type: 'string' },
    },
  });
  if (values.help) {
    console.log(HELP);
    return;
  }
  const directory = values.data ?? mkdtempSync(join(tmpdir(), 'azimuth-size-'));
  const port = readState(join(directory, '0'))?.address?.port ?? (await freePort(12));
  const make = (n: number) => new ServerProcess(join(directory, `${n}`), port + 6 * n);
  const few = { server: make(0), objects: FEW };
  const many = { server: make(1), objects: wholeNumberOption('objects', values.objects, FEW) };
  try {
    await run(few, many, 1_000 * wholeNumberOption('seconds', values.seconds, 1));
  } finally {
    await Promise.all([few, many].map(({ server }) => server.stop('SIGKILL')));
    if (values.data === undefined) rmSync(directory, { recursive: true, force: true });
  }
}

void main();
