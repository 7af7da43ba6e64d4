/** `npm run bench size` compares a server with many objects to one with few. Linux only. */
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';

import { required, sumOf, systemFiles } from '@azimuth/common';
import { freePort, runProgram, ServerProcess } from '@azimuth/testkit';

import { readState } from '../../packages/server/src/server-state';
import { eventually, pause } from '../chaos/eventually';
import { wholeNumberOption } from '../options/number-option';
import { markdownTable } from './report';
import { seedObjects } from './seed-objects';
import { ask, BUCKET, bootstrap, Load, metricsOf, ROOT } from './seeded-server';
import type { Work } from './seeded-server';
import { readUsage } from './server-usage';

const HELP = `npm run bench size -- [options]

Seeds one server with 100,000 empty objects and one with many. In turns, it measures the CPU time of
requests for random keys, and a start after kill -9. Then the large one splits under load.

  --objects N    default 10000000
  --seconds N    of each of six turns; default 8. Those of PUT take four times as long, and go on
                 for one whole cycle of compactions
  --data DIR     keeps the servers there. The next run with it does not seed them again.
`;
const FEW = 100_000;
const TURNS = 6;
const SLICE_MS = 1_000;
/** Bytes in the write buffer when the server is killed: about 6,000 writes. */
const BUFFERED_BEFORE_KILL = 4 * 2 ** 20;
const NEARLY_FULL = 0.95;
const PUT_FACTOR = 4;
const IDLE_SHARE = 0.15;
const TIMEOUT_MS = 3_600_000;
const MOVES_MS = 20_000;

interface Sized {
  readonly server: ServerProcess;
  readonly objects: number;
  /** Peak memory during the measurements, without and with memory-mapped files. */
  peakMiB: [own: number, all: number];
}

interface Pair {
  readonly few: Sized;
  readonly many: Sized;
}

interface Sum {
  readonly total: number;
  readonly count: number;
}

async function prepare({ server, objects }: Sized): Promise<void> {
  if (!existsSync(server.data)) {
    await bootstrap(server);
    await server.stop('SIGTERM');
    await seedObjects(server.data, BUCKET, { from: 0, to: objects });
  }
  await server.start([], ROOT);
  // The seeded objects survive a kill only once a snapshot contains them.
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

/** Records peak memory. LevelDB's mapped tables count separately: the kernel can reclaim them. */
function noteMemory(sized: Sized): void {
  const status = readFileSync(`/proc/${sized.server.pid}/status`, 'utf8');
  const mib = (name: string) =>
    Number(new RegExp(`^${name}:\\s+(\\d+)`, 'm').exec(status)?.[1]) / 1024;
  const [own, all] = sized.peakMiB;
  sized.peakMiB = [Math.max(own, mib('RssAnon')), Math.max(all, mib('VmRSS'))];
}

/** The files of LevelDB with this ending. Each flush begins a new log. */
function levelFiles({ server }: Sized, ending: '.log' | '.ldb'): string[] {
  const store = join(server.data, 'metadata', 'state', 'index-0', 'store');
  return readdirSync(store).flatMap((name) => (name.endsWith(ending) ? join(store, name) : []));
}

function bufferedBytes(sized: Sized): number {
  const sizeOf = (path: string): number => statSync(path, { throwIfNoEntry: false })?.size ?? 0;
  return sumOf(levelFiles(sized, '.log').map(sizeOf));
}

function nextFlush(sized: Sized): () => boolean {
  const logs = levelFiles(sized, '.log');
  return () => levelFiles(sized, '.log').some((name) => !logs.includes(name));
}

async function setMoves({ data }: ServerProcess, state: 'pause' | 'resume'): Promise<void> {
  await runProgram(['jobs', state, 'bodies', '--data', data], ROOT);
}

/**
 * Runs one measurement, and returns its CPU µs, with later compactions, and its request count.
 * Inline bodies may migrate only meanwhile, or the idle server would spend its wait on them.
 */
async function turn(sized: Sized, work: Work, forMs: number, isOver = () => false) {
  const { server, objects } = sized;
  await rest(server);
  const before = await cpuSecondsOf(server);
  const load = new Load([server], objects, work);
  const startedMs = performance.now();
  await setMoves(server, 'resume');
  while (performance.now() - startedMs < forMs && !isOver()) {
    await pause(100);
    noteMemory(sized);
  }
  const tookMs = performance.now() - startedMs;
  await setMoves(server, 'pause');
  await load.stop();
  await rest(server);
  return { total: 1e6 * ((await cpuSecondsOf(server)) - before), count: load.count, tookMs };
}

/** Reads until the compactions that earlier writes made due have run. PUT is charged for them. */
async function settle(sized: Sized): Promise<void> {
  for (let tables = ''; tables !== String(levelFiles(sized, '.ldb'));) {
    tables = String(levelFiles(sized, '.ldb'));
    await turn(sized, 'GET', 5_000);
  }
}

/** Writes until the next flush, and returns how much the write buffer had then. */
async function fillBuffer(sized: Sized): Promise<number> {
  const hasFlushed = nextFlush(sized);
  let fullBytes = 0;
  await turn(sized, 'PUT', TIMEOUT_MS, () => {
    fullBytes = Math.max(fullBytes, bufferedBytes(sized));
    return hasFlushed();
  });
  return fullBytes;
}

/** Kills the server at `bytes` of write buffer, and times the restart to its first response. */
async function restartMs(sized: Sized, bytes: number): Promise<number> {
  const { server, objects } = sized;
  // Many kills in a row would count as a crash loop, after which all state is verified.
  await server.stop('SIGTERM');
  await server.start([], ROOT);
  const writes = new Load([server], objects);
  const hasFlushed = nextFlush(sized);
  while (bufferedBytes(sized) < bytes && !hasFlushed()) await pause(100);
  await writes.stop();
  await server.stop('SIGKILL');
  const startedMs = performance.now();
  await server.start([], ROOT);
  const load = new Load([server], objects, 'GET');
  while (load.count === 0) await pause(10);
  const tookMs = performance.now() - startedMs;
  await load.stop();
  return tookMs;
}

/** Measures the migration of inline bodies. Only the large server has enough of them. */
async function measureMoves({ server }: Sized): Promise<string> {
  const moved = async (): Promise<number> =>
    Number(
      /^azimuth_curator_bodies_moved_total\S* (.*)$/m.exec(await ask(server, '/metrics'))?.[1],
    );
  const underLoad = await moved();
  await setMoves(server, 'resume');
  // The job that migrates inline bodies looks for work every 30 s.
  await pause(30_000);
  const [before, cpuSeconds] = [await moved(), await cpuSecondsOf(server)];
  await pause(MOVES_MS);
  const count = (await moved()) - before;
  const each = (1e6 * ((await cpuSecondsOf(server)) - cpuSeconds)) / count;
  await setMoves(server, 'pause');
  const idle =
    count > 0 ? `${(1_000 * count) / MOVES_MS} a second, ${each.toFixed(0)} µs each` : 'none';
  return `old bodies: ${underLoad} moved under load; without load ${idle}`;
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

/** A table row of means. A median would hide the measurements that include a compaction. */
function rowOf(name: string, turns: readonly (readonly [few: Sum, many: Sum])[]): string[] {
  const mean = (sums: readonly Sum[]): number =>
    sumOf(sums.map(({ total }) => total)) / sumOf(sums.map(({ count }) => count));
  const each = turns.map((pair) => pair.map((sum) => Math.round(mean([sum]))));
  console.error(name, JSON.stringify(each));
  const [few, many] = [mean(turns.map(([sum]) => sum)), mean(turns.map(([, sum]) => sum))];
  return [name, few.toFixed(0), many.toFixed(0), (many / few).toFixed(2)];
}

async function compare(name: string, { few, many }: Pair, measure: (sized: Sized) => Promise<Sum>) {
  const turns: [Sum, Sum][] = [];
  while (turns.length < TURNS) turns.push([await measure(few), await measure(many)]);
  return rowOf(name, turns);
}

/**
 * Compares the read cost of both servers, including their background work. They alternate within
 * each measurement, because a shared machine's speed changes within seconds.
 */
async function compareReads({ few, many }: Pair, work: Work, forMs: number): Promise<string[]> {
  const restedSeconds = ({ server }: Sized) => rest(server).then(() => cpuSecondsOf(server));
  const turns: [Sum, Sum][] = [];
  let before = await Promise.all([restedSeconds(few), restedSeconds(many)]);
  while (turns.length < TURNS) {
    let [ofFew, ofMany] = [0, 0];
    for (let ms = 0; ms < forMs; ms += SLICE_MS) {
      ofFew += await slice(few, work);
      ofMany += await slice(many, work);
    }
    const after = await Promise.all([restedSeconds(few), restedSeconds(many)]);
    const sum = (at: 0 | 1, count: number) => ({ total: 1e6 * (after[at] - before[at]), count });
    turns.push([sum(0, ofFew), sum(1, ofMany)]);
    before = after;
  }
  return rowOf(`${work}, µs of CPU`, turns);
}

/** Runs `work` for one time slice, and returns the number of requests. */
async function slice(sized: Sized, work: Work): Promise<number> {
  const load = new Load([sized.server], sized.objects, work);
  await pause(SLICE_MS);
  noteMemory(sized);
  await load.stop();
  return load.count;
}

/** Compares PUT costs between two flushes of the large server, which covers one table rewrite. */
async function compareWrites({ few, many }: Pair, forMs: number): Promise<string[]> {
  const hasFlushed = nextFlush(many);
  const turns: [Sum, Sum][] = [];
  while (!hasFlushed()) {
    const ofMany = await turn(many, 'PUT', forMs, hasFlushed);
    turns.push([await turn(few, 'PUT', ofMany.tookMs), ofMany]);
  }
  return rowOf('PUT, µs of CPU', turns);
}

async function run(pair: Pair, forMs: number): Promise<void> {
  const { few, many } = pair;
  const once = (total: number): Sum => ({ total, count: 1 });
  const memory = (name: string, at: 0 | 1) =>
    rowOf(name, [[once(few.peakMiB[at]), once(many.peakMiB[at])]]);
  for (const sized of [few, many]) await prepare(sized);
  for (const sized of [few, many]) await settle(sized);
  const rows = [await compareReads(pair, 'GET', forMs), await compareReads(pair, 'LIST', forMs)];
  // Filling the write buffers also warms up both servers.
  const full = { few: await fillBuffer(few), many: await fillBuffer(many) };
  rows.push(
    await compareWrites(pair, PUT_FACTOR * forMs),
    memory('peak memory, MiB', 0),
    memory('with mapped files, MiB', 1),
  );
  const moves = await measureMoves(many);
  const start = (sized: Sized, bytes: number) => restartMs(sized, bytes).then(once);
  rows.push(
    await compare('start after kill -9, ms', pair, (sized) => start(sized, BUFFERED_BEFORE_KILL)),
    rowOf('with full write buffers, ms', [
      [await start(few, NEARLY_FULL * full.few), await start(many, NEARLY_FULL * full.many)],
    ]),
  );
  console.log(markdownTable(['', `${few.objects} objects`, `${many.objects}`, 'ratio'], rows));
  console.log(moves);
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
  const port = readState(systemFiles, join(directory, '0'))?.address?.port ?? (await freePort(12));
  const make = (n: number) => new ServerProcess(join(directory, `${n}`), port + 6 * n);
  const few: Sized = { server: make(0), objects: FEW, peakMiB: [0, 0] };
  const objects = wholeNumberOption('objects', values.objects, FEW);
  const many: Sized = { server: make(1), objects, peakMiB: [0, 0] };
  try {
    await run({ few, many }, 1_000 * wholeNumberOption('seconds', values.seconds, 1));
  } finally {
    await Promise.all([few, many].map(({ server }) => server.stop('SIGKILL')));
    if (values.data === undefined) rmSync(directory, { recursive: true, force: true });
  }
}

void main();
