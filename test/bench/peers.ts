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
  const all: Figures[] = [];
  for (const store of stores)
    all.push(await withStore(store, (running) => measure(store, running, timing)));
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

async function measure({ name }: Store, store: RunningStore, timing: Timing): Promise<Figures> {
  const processes = store.machines.flat().map((pid) => ({ role: 'server', pid }));
  const memory = (): string => (memoryBytesOf(processes) / MIB).toFixed(0);
  await pause(1000 * IDLE_SECONDS);
  const idle = (await measureIdle(processes, IDLE_SECONDS)).get('server')!;
  const costs = [(100 * idle).toFixed(1), memory()];
  const client = new BenchClient(
    store.target,
    Math.max(...CELLS.map(({ concurrency }) => concurrency)),
  );
  const run = {
    ...timing,
    client,
    bucket: BUCKET,
    processes: () => processes,
    written: new Map<number, number>(),
  };
  const rates: number[] = [];
  for (const cell of CELLS) {
    process.stderr.write(`${name}: ${nameOf(cell)}\n`);
    const result = await runCell(run, cell, () => undefined);
    process.stderr.write(renderFailures([result]));
    if (result.errors > 0) process.exitCode = 1;
    rates.push(result.operations / cpuSecondsOf(result));
  }
  await client.close();
  return { rates, costs: [...costs, memory()] };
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
