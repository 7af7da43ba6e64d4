/** `npm run bench peers` compares Azimuth with other stores at default settings. Linux only. */
import { parseArgs } from 'node:util';

import { sumOf } from '@azimuth/common';

import { pause } from '../chaos/eventually';
import { containsName, namedChoices } from '../options/named-choices';
import { wholeNumberOption } from '../options/number-option';
import { buildLoadClient, startLoadClient } from './load/load-client';
import { FAULTS, measureOutage } from './outage';
import { markdownTable } from './report';
import { memoryBytesOf, readUsage, withChildren } from './server-usage';
import type { MeasuredProcess } from './server-usage';
import { azimuthOf, STORES, withStore } from './stores';
import type { RunningStore, Store } from './stores';
import { measureIdle, nameOf } from './workload';
import type { Cell } from './workload';

const HELP = `npm run bench peers -- [options]
The servers run under the Node that runs this. It needs go, and micromamba to install MinIO.
  --servers LIST   default 1,3
  --rows LIST      parts of the names of rows, such as "GET 10 MiB,HEAD,idle"; default all
  --seconds N      for each row and store, after a quarter as much to warm up; default 8
  --stores LIST    default Azimuth,MinIO, and SeaweedFS with --outage; pip installs that.
                   "ceiling" is a Node server that only runs the cipher, and stores nothing
  --before DIR     also measure another built checkout of Azimuth
  --outage         kill or freeze one of three servers under load, for 30 s by default
`;
const [KIB, MIB] = [2 ** 10, 2 ** 20];
const IDLE_SECONDS = 10;
const TURNS = 4;
const CELLS: readonly Cell[] = [
  { operation: 'PUT', sizeBytes: 10 * MIB, concurrency: 8 },
  { operation: 'GET', sizeBytes: 10 * MIB, concurrency: 8 },
  { operation: 'PUT', sizeBytes: MIB, concurrency: 16 },
  { operation: 'GET', sizeBytes: MIB, concurrency: 16 },
  { operation: 'GET', sizeBytes: 100 * KIB, concurrency: 20 },
  { operation: 'GET', sizeBytes: 4 * KIB, concurrency: 20 },
  { operation: 'HEAD', sizeBytes: 4 * KIB, concurrency: 20 },
  { operation: 'PUT', sizeBytes: 4 * KIB, concurrency: 1 },
];

/** One figure for each store, and for a load also the operations for each CPU second. */
interface Figures {
  readonly values: readonly number[];
  readonly perCpuSecond?: readonly number[];
}

interface Row {
  readonly name: string;
  measure(stores: readonly RunningStore[], seconds: number): Promise<Figures>;
}

const ROWS: readonly Row[] = [
  { name: 'CPU when idle, % of a core', measure: measureIdleStores },
  ...CELLS.map((cell): Row => ({
    name: `${nameOf(cell)}, op/s`,
    measure: (stores, seconds) => measureAlternately(stores, cell, seconds),
  })),
];
const MEMORY: Row = {
  name: 'memory after the run, MiB',
  measure: (stores) =>
    Promise.resolve({ values: stores.map((store) => memoryBytesOf(processesOf(store)) / MIB) }),
};

async function main(): Promise<string> {
  const { values } = parseArgs({
    options: {
      help: { type: 'boolean', default: false },
      servers: { type: 'string', default: '1,3' },
      rows: { type: 'string', default: '' },
      seconds: { type: 'string' },
      stores: { type: 'string' },
      before: { type: 'string' },
      outage: { type: 'boolean', default: false },
    },
  });
  if (values.help) return HELP;
  const names = values.stores ?? `Azimuth,MinIO${values.outage ? ',SeaweedFS' : ''}`;
  const stores = names.split(',').flatMap((name) => namedChoices('stores', name, STORES));
  if (values.before !== undefined) stores.splice(1, 0, azimuthOf('before', values.before));
  const seconds = wholeNumberOption('seconds', values.seconds ?? (values.outage ? '30' : '8'), 1);
  if (values.outage) return compareOutages(stores, seconds);
  const rows = values.rows
    .split(',')
    .flatMap((row) => namedChoices('rows', row, ROWS, containsName));
  const counts = values.servers.split(',').map((text) => wholeNumberOption('servers', text, 1));
  buildLoadClient();
  const tables = [`Node ${process.versions.node}`];
  for (const count of counts) tables.push(await compareWork(stores, count, rows, seconds));
  return tables.join('\n\n');
}

async function compareWork(
  stores: readonly Store[],
  serverCount: number,
  rows: readonly Row[],
  seconds: number,
): Promise<string> {
  const names = stores.map(({ name }) => name);
  const others = names.slice(1);
  const ratios = ([first, ...rest]: readonly number[]): string[] =>
    rest.map((other) => (other > 0 ? (first! / other).toFixed(2) : ''));
  const lines: string[][] = [];
  await withStores(stores, serverCount, async (running) => {
    for (const row of [...rows, MEMORY]) {
      const { values, perCpuSecond } = await row.measure(running, seconds);
      const figures = values.map((value) => value.toFixed(value < 100 ? 1 : 0));
      lines.push([
        row.name,
        ...figures,
        ...ratios(values),
        ...ratios(perCpuSecond ?? values.map(() => 0)),
      ]);
      process.stderr.write(`${lines.at(-1)!.join('  ')}\n`);
    }
  });
  const headings = [
    serverCount === 1 ? 'one server' : `${serverCount} servers`,
    ...names,
    ...others.map((name) => `to ${name}`),
    ...others.map((name) => `op/CPU-s to ${name}`),
  ];
  return markdownTable(headings, lines);
}

function withStores<T>(
  [first, ...others]: readonly Store[],
  serverCount: number,
  use: (running: readonly RunningStore[]) => Promise<T>,
): Promise<T> {
  if (first === undefined) return use([]);
  const withOthers = (running: RunningStore): Promise<T> =>
    withStores(others, serverCount, (rest) => use([running, ...rest]));
  return withStore(first, withOthers, serverCount);
}

function processesOf({ machines }: RunningStore): MeasuredProcess[] {
  return machines
    .flat()
    .flatMap(withChildren)
    .map((pid) => ({ role: 'server', pid }));
}

async function cpuSecondsOf(store: RunningStore): Promise<number> {
  return sumOf([...(await readUsage(processesOf(store))).cpuSecondsByRole.values()]);
}

async function measureIdleStores(stores: readonly RunningStore[]): Promise<Figures> {
  await pause(1000 * IDLE_SECONDS);
  const idle = await Promise.all(
    stores.map((each) => measureIdle(processesOf(each), IDLE_SECONDS)),
  );
  return { values: idle.map((each) => 100 * each.get('server')!) };
}

/** Measures the stores in short alternating runs (A B B A), as a shared machine's speed drifts. */
async function measureAlternately(
  stores: readonly RunningStore[],
  cell: Cell,
  seconds: number,
): Promise<Figures> {
  const runs = await Promise.all(
    stores.map(async (store) => {
      const client = await startLoadClient(store.target, cell);
      return { store, client, done: 0, seconds: 0, cpuSeconds: 0 };
    }),
  );
  for (let turn = 0; turn <= TURNS; turn += 1) {
    for (const run of turn % 2 === 0 ? runs.toReversed() : runs) {
      const cpuSeconds = await cpuSecondsOf(run.store);
      const result = await run.client.turn(seconds / TURNS);
      if (result.failed > 0) {
        process.stderr.write(`store ${runs.indexOf(run) + 1}: ${result.failed} requests failed\n`);
        process.exitCode = 1;
      }
      const isWarmUp = turn === 0;
      if (isWarmUp) continue;
      run.done += result.done;
      run.seconds += result.seconds;
      run.cpuSeconds += (await cpuSecondsOf(run.store)) - cpuSeconds;
    }
  }
  for (const { client } of runs) client.close();
  return {
    values: runs.map((run) => run.done / run.seconds),
    perCpuSecond: runs.map((run) => run.done / run.cpuSeconds),
  };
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
