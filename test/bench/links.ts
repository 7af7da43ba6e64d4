import { randomBytes } from 'node:crypto';
import { parseArgs } from 'node:util';

import { NO_FAULTS } from '@azimuth/common';
import type { Faults } from '@azimuth/common';
import { HEALTHY_LINK, liveNodes, readClusterDocument, sendControl } from '@azimuth/game-day';

import { BenchClient } from './s3-client';

/**
 * Measures the cost of slow nodes and slow links, compared with the healthy cluster. Measurements
 * alternate in the order A B B A. The cases are: GET while the disk of a storage node is 200 ms
 * slower, GET while a storage node is frozen, and PUT with 1 ms delay between zones.
 *
 * Needs a cluster that `azimuth dev --links --faults --separate-roles` runs in `--data`.
 */
const { values: flags } = parseArgs({
  options: {
    data: { type: 'string', default: '.azimuth' },
    seconds: { type: 'string', default: '8' },
    clients: { type: 'string', default: '8' },
    size: { type: 'string', default: '1048576' },
    only: { type: 'string', default: 'slow,stalled,link' },
  },
});

const OBJECTS = 32;
const LARGE_BYTES = 64 * 1024 * 1024;
const SETTLE_MS = 1_500;
const BUCKET = 'bench-links';

const region = readClusterDocument(flags.data).regions[0];
if (region === undefined) throw new Error('no cluster');
const seconds = Number(flags.seconds);
const clients = Number(flags.clients);
const client = new BenchClient(
  {
    region: region.name,
    accessKey: region.accessKey,
    secretKey: region.secretKey,
    endpoints: region.gateways.map(({ url }) => url),
  },
  clients,
);
const storageNodes = liveNodes(region).filter(({ role }) => role === 'storage');
const victim = storageNodes[0]?.node ?? '';

const sleep = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));

async function require200(call: Parameters<BenchClient['call']>[0]): Promise<number> {
  const response = await client.call(call);
  if (response.status !== 200) throw new Error(`${call.path}: ${response.status} ${response.text}`);
  return response.bytes;
}

interface Cell {
  readonly p50Ms: number;
  readonly p99Ms: number;
  readonly perSecond: number;
  readonly extraReads: number;
  /** Reads that replaced failed ones, per primary read. They are always necessary. */
  readonly replacements: number;
}

interface ReadCounts {
  readonly primary: number;
  /** Hedged reads and probes. */
  readonly extra: number;
  readonly replacement: number;
}

async function readCounts(): Promise<ReadCounts> {
  const counts = { primary: 0, extra: 0, replacement: 0 };
  for (const { role, admin } of liveNodes({ processes: region?.processes ?? [] })) {
    if (role !== 'gateway') continue;
    const text = await (await fetch(`${admin}/metrics`)).text();
    for (const [, kind, count] of text.matchAll(/shard_reads_total\{kind="(\w+)"\} (\d+)/g)) {
      const isNeeded = kind === 'primary' || kind === 'replacement';
      counts[isNeeded ? kind : 'extra'] += Number(count);
    }
  }
  return counts;
}

/** Runs `parallel` clients without a pause for `seconds`. */
async function measure(action: () => Promise<unknown>, parallel = clients): Promise<Cell> {
  const before = await readCounts();
  const elapsed: number[] = [];
  const startedMs = performance.now();
  const endMs = startedMs + seconds * 1000;
  await Promise.all(
    Array.from({ length: parallel }, async () => {
      while (performance.now() < endMs) {
        const callMs = performance.now();
        await action();
        elapsed.push(performance.now() - callMs);
      }
    }),
  );
  const tookSeconds = (performance.now() - startedMs) / 1000;
  const after = await readCounts();
  elapsed.sort((a, b) => a - b);
  const at = (quantile: number): number => elapsed[Math.floor(elapsed.length * quantile)] ?? 0;
  const primary = Math.max(1, after.primary - before.primary);
  return {
    p50Ms: at(0.5),
    p99Ms: at(0.99),
    perSecond: elapsed.length / tookSeconds,
    extraReads: (after.extra - before.extra) / primary,
    replacements: (after.replacement - before.replacement) / primary,
  };
}

function print(name: string, { p50Ms, p99Ms, perSecond, extraReads, replacements }: Cell): void {
  process.stdout.write(
    `${name.padEnd(20)} p50 ${p50Ms.toFixed(1).padStart(7)} ms  p99 ${p99Ms.toFixed(1).padStart(7)} ms  ` +
      `${perSecond.toFixed(2).padStart(8)} /s  extra reads ${(extraReads * 100).toFixed(2)} %, ` +
      `replacements ${(replacements * 100).toFixed(2)} %\n`,
  );
}

/** Measures in the order A B B A, and prints the ratio of B to A. */
async function compare(
  name: string,
  action: () => Promise<unknown>,
  toggle: (isOn: boolean) => Promise<void>,
  parallel?: number,
): Promise<void> {
  const cells: { readonly isOn: boolean; readonly cell: Cell }[] = [];
  for (const isOn of [false, true, true, false]) {
    await toggle(isOn);
    await sleep(SETTLE_MS);
    const cell = await measure(action, parallel);
    print(isOn ? name : 'healthy', cell);
    cells.push({ isOn, cell });
  }
  await toggle(false);
  const mean = (isOn: boolean, of: (cell: Cell) => number): number =>
    cells.filter((each) => each.isOn === isOn).reduce((sum, { cell }) => sum + of(cell), 0) / 2;
  const ratio = (of: (cell: Cell) => number): string =>
    (mean(true, of) / mean(false, of)).toFixed(2);
  process.stdout.write(
    `${name}: p99 ${ratio((cell) => cell.p99Ms)}x, rate ${ratio((cell) => cell.perSecond)}x\n`,
  );
}

const control = { region: null } as const;

async function setDelay(isOn: boolean): Promise<void> {
  const zones = [...new Set(storageNodes.map(({ zone }) => zone))];
  // The delay applies in each direction, because timers cannot wait for half a millisecond.
  const rule = { ...HEALTHY_LINK, delayMs: isOn ? 1 : 0 };
  const rules = zones.flatMap((from) =>
    zones.filter((to) => to !== from).map((to) => ({ from, to, rule })),
  );
  await sendControl(flags.data, { ...control, action: 'set-links', rules });
}

async function setSlow(isOn: boolean): Promise<void> {
  const faults: Faults = { ...NO_FAULTS, diskDelayMs: isOn ? 200 : 0 };
  await sendControl(flags.data, { ...control, action: 'set-faults', names: [victim], faults });
}

async function setStalled(isOn: boolean): Promise<void> {
  const action = isOn ? 'freeze' : 'thaw';
  await sendControl(flags.data, { ...control, action, scope: 'node', names: [victim] });
}

async function run(): Promise<void> {
  await client.call({ method: 'PUT', path: `/${BUCKET}` });
  const body = randomBytes(Number(flags.size));
  const path = (index: number): string => `/${BUCKET}/object-${index}`;
  for (let index = 0; index < OBJECTS; index += 1) {
    await require200({ method: 'PUT', path: path(index), body });
  }
  let next = 0;
  const get = (): Promise<number> => {
    next = (next + 1) % OBJECTS;
    return require200({ method: 'GET', path: path(next) });
  };
  await measure(get);
  const wanted = flags.only.split(',');
  if (wanted.includes('slow')) await compare('disk +200 ms', get, setSlow);
  if (wanted.includes('stalled')) await compare('stopped node', get, setStalled);
  if (wanted.includes('link')) {
    const large = randomBytes(LARGE_BYTES);
    const put = (): Promise<number> =>
      require200({ method: 'PUT', path: `/${BUCKET}/large-${(next += 1) % 8}`, body: large });
    await measure(put, 2);
    await compare('1 ms between zones', put, setDelay, 2);
  }
  process.exit(0);
}

void run();
