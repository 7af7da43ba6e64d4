/** `npm run bench:peers` puts the same load on Azimuth, MinIO and SeaweedFS. Linux only. */
import { parseArgs } from 'node:util';

import { namedChoices } from '../../scripts/named-choices';
import { wholeNumberOption } from '../../scripts/number-option';
import { pause } from '../chaos/eventually';
import { FAULTS, measureOutage } from './outage';
import { cpuSecondsOf, markdownTable, renderFailures } from './report';
import { BenchClient } from './s3-client';
import { memoryBytesOf } from './server-usage';
import { BUCKET, checkoutStore, STORES, withStore } from './stores';
import type { RunningStore, Store } from './stores';
import { measureIdle, nameOf, runCell } from './workload';
import type { BenchRun, Cell, Operation } from './workload';

const HELP = `npm run bench:peers -- [options]
  --stores LIST    default Azimuth,MinIO,SeaweedFS; the first use installs them with go and pip
  --before DIR     also measure another built checkout of Azimuth
  --outage         kill or freeze one of the three machines under load
  --seconds N      for each row; default 10, or 30 with --outage
  --warm-up N      seconds of the same load before each row, not counted; default 6
`;
const [KIB, MIB] = [2 ** 10, 2 ** 20];
const IDLE_SECONDS = 15;
const TURNS = 3;
const cellsOf = (sizeBytes: number, concurrency: number, ...operations: Operation[]): Cell[] =>
  operations.map((operation) => ({ operation, sizeBytes, concurrency }));
const CELLS = [
  ...cellsOf(4 * KIB, 64, 'PUT', 'GET', 'HEAD', 'LIST'),
  ...cellsOf(MIB, 16, 'PUT', 'GET'),
  ...cellsOf(16 * MIB, 8, 'PUT', 'GET'),
];
const COSTS = ['CPU when idle, % of a core', 'memory when idle, MiB', 'memory after the run, MiB'];

type Timing = Pick<BenchRun, 'secondsPerCell' | 'warmUpSeconds'>;

interface Figures {
  /** Operations for each CPU second, in the order of `CELLS`. */
  readonly rates: readonly number[];
  readonly costs: readonly string[];
}

async function main(): Promise<string> {
  const { values } = parseArgs({
    options: {
      help: { type: 'boolean', default: false },
      stores: { type: 'string', default: STORES.map(({ name }) => name).join() },
      before: { type: 'string' },
      outage: { type: 'boolean', default: false },
      seconds: { type: 'string' },
      'warm-up': { type: 'string', default: '6' },
    },
  });
  if (values.help) return HELP;
  const stores = values.stores.split(',').flatMap((name) => namedChoices('stores', name, STORES));
  if (values.before !== undefined) stores.splice(1, 0, checkoutStore(values.before));
  const secondsPerCell = wholeNumberOption(
    'seconds',
    values.seconds ?? (values.outage ? '30' : '10'),
    1,
  );
  const warmUpSeconds = wholeNumberOption('warm-up', values['warm-up'], 0);
  return values.outage
    ? compareOutages(stores, secondsPerCell)
    : compareWork(stores, { secondsPerCell, warmUpSeconds });
}

async function compareWork(stores: readonly Store[], timing: Timing): Promise<string> {
  const all = await withStores(stores, (running) => measureInTurns(running, timing));
  const [first, ...others] = all;
  const names = stores.map(({ name }) => name);
  return markdownTable(
    ['operations a CPU second', ...names, ...names.slice(1).map((name) => `to ${name}`)],
    [
      ...CELLS.map((cell, row) => [
        nameOf(cell),
        ...all.map(({ rates }) => rates[row]!.toFixed(rates[row]! < 100 ? 1 : 0)),
        ...others.map(({ rates }) => (first!.rates[row]! / rates[row]!).toFixed(2)),
      ]),
      ...COSTS.map((name, row) => [
        name,
        ...all.map(({ costs }) => costs[row]!),
        ...others.map(() => ''),
      ]),
    ],
  );
}

function withStores<T>(
  [first, ...others]: readonly Store[],
  use: (running: readonly RunningStore[]) => Promise<T>,
): Promise<T> {
  if (first === undefined) return use([]);
  return withStore(first, (running) => withStores(others, (rest) => use([running, ...rest])));
}

/** A shared machine changes its speed within minutes, so the stores take short turns in each row. */
async function measureInTurns(stores: readonly RunningStore[], timing: Timing): Promise<Figures[]> {
  const runs = stores.map(({ target, machines }) => ({
    client: new BenchClient(target, Math.max(...CELLS.map(({ concurrency }) => concurrency))),
    bucket: BUCKET,
    processes: () => machines.flat().map((pid) => ({ role: 'server', pid })),
    written: new Map<number, number>(),
    secondsPerCell: timing.secondsPerCell / TURNS,
    totals: CELLS.map(() => ({ operations: 0, cpuSeconds: 0 })),
  }));
  const memories = (): string[] =>
    runs.map((run) => (memoryBytesOf(run.processes()) / MIB).toFixed(0));
  await pause(1000 * IDLE_SECONDS);
  const idle = await Promise.all(runs.map((run) => measureIdle(run.processes(), IDLE_SECONDS)));
  const costs = [idle.map((each) => (100 * each.get('server')!).toFixed(1)), memories()];
  for (const [row, cell] of CELLS.entries()) {
    process.stderr.write(`${nameOf(cell)}\n`);
    for (let turn = 0; turn < TURNS; turn += 1) {
      const warmUpSeconds = turn === 0 ? timing.warmUpSeconds : 0;
      for (const [column, run] of runs.entries()) {
        const result = await runCell({ ...run, warmUpSeconds }, cell, () => undefined);
        run.totals[row]!.operations += result.operations;
        run.totals[row]!.cpuSeconds += cpuSecondsOf(result);
        if (result.errors === 0) continue;
        process.stderr.write(`store ${column + 1}: ${renderFailures([result])}`);
        process.exitCode = 1;
      }
    }
  }
  costs.push(memories());
  await Promise.all(runs.map(({ client }) => client.close()));
  return runs.map(({ totals }, column) => ({
    rates: totals.map(({ operations, cpuSeconds }) => operations / cpuSeconds),
    costs: costs.map((row) => row[column]!),
  }));
}

async function compareOutages(stores: readonly Store[], seconds: number): Promise<string> {
  const rows: string[][] = [];
  for (const fault of FAULTS) {
    for (const store of stores) {
      const name = `${store.name}, ${fault.name}`;
      process.stderr.write(`${name}\n`);
      const { read, write } = await withStore(store, (running) =>
        measureOutage(running, fault.signal, seconds),
      );
      rows.push([
        name,
        read.seconds.toFixed(2),
        write.seconds.toFixed(2),
        Math.max(read.slowestSeconds, write.slowestSeconds).toFixed(2),
        `${read.failed + write.failed}`,
      ]);
    }
  }
  return markdownTable(
    [
      `one machine out for ${seconds} s`,
      's without a read',
      's without a write',
      'slowest request, s',
      'failed requests',
    ],
    rows,
  );
}

// Only an exit runs the handlers that remove the stores.
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => process.exit(1));
void main().then((text) => process.stdout.write(`${text}\n`));
