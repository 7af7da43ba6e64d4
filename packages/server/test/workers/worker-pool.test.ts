import { Socket } from 'node:net';

import { LocalNodes } from '@azimuth/cluster-client';
import { silentLogger, StoreError } from '@azimuth/common';
import { TERMS_PER_RECOVERY } from '@azimuth/records';
import { VirtualClock } from '@azimuth/testkit';
import { Counter, Registry } from 'prom-client';

import type { NodeRole } from '../../src/roles';
import { WAITING_MAX } from '../../src/workers/connection-queue';
import type { Handover, Health, MainCalls, WorkerSpec } from '../../src/workers/protocol';
import { HUNG_MS, START_HUNG_MS } from '../../src/workers/worker';
import { WorkerPool } from '../../src/workers/worker-pool';
import type { WorkerProcess } from '../../src/workers/worker-process';

const RECOVERED = {
  epochs: [{ term: TERMS_PER_RECOVERY, index: 1, id: '', startedMs: 0 }],
  index: 3,
};
const HEALTHY: Health = { isLive: true, whyNotReady: null, whyNotActive: null, disks: [] };

class FakeProcess {
  readonly name: string;
  readonly main: MainCalls;
  readonly pid = 1;
  readonly ended: Promise<string>;
  readonly sockets: Socket[] = [];
  readonly told: unknown[][] = [];
  readonly registry = new Registry();
  readonly requests = new Counter({ name: 'requests', help: 'x', registers: [this.registry] });
  spec: WorkerSpec | undefined;
  isFrozen = startsFrozen;
  isAlive = true;
  #end = (_cause: string): void => undefined;

  constructor(name: string, main: MainCalls) {
    [this.name, this.main] = [name, main];
    this.ended = new Promise((resolve) => (this.#end = resolve));
  }

  async call(name: string, spec?: WorkerSpec): Promise<unknown> {
    if (this.isFrozen) await this.ended;
    if (!this.isAlive || (name === 'start' && isBroken)) throw new StoreError('UNAVAILABLE');
    if (name === 'start') this.spec = spec;
    return name === 'metrics' ? this.registry.getMetricsAsJSON() : HEALTHY;
  }

  tell(...call: unknown[]): void {
    this.told.push(call);
  }

  handOver({ connectionId }: Handover, socket: Socket): void {
    if (this.isFrozen || !this.isAlive) return;
    this.sockets.push(socket);
    queueMicrotask(() => this.main.accept(connectionId));
  }

  release(): void {
    this.kill();
  }

  kill(): void {
    this.isAlive = false;
    this.#end('SIGKILL');
  }
}

let clock: VirtualClock;
let local: LocalNodes;
let launched: FakeProcess[];
let fatal: unknown[];
let isBroken: boolean;
let startsFrozen: boolean;

beforeEach(() => {
  startsFrozen = false;
  [clock, local, launched, fatal, isBroken] = [new VirtualClock(), new LocalNodes(), [], [], false];
});

async function startPool(role: NodeRole, count: number): Promise<WorkerPool> {
  const pool = new WorkerPool({
    role,
    count,
    specOf: () => ({}) as WorkerSpec,
    launch(name, calls) {
      launched.push(new FakeProcess(name, calls));
      return launched.at(-1) as WorkerProcess;
    },
    onFatal: (error) => fatal.push(error),
    local,
    clock,
    logger: silentLogger,
  });
  await pool.start();
  return pool;
}

const pass = (ms: number): Promise<void> => clock.runUntil(clock.monotonicMs() + ms);

function connect(pool: WorkerPool, address: string, count = 1): Socket[] {
  const sockets = Array.from({ length: count }, () => new Socket());
  for (const socket of sockets)
    pool.dispatch({ socket, nth: 0, address, firstBytes: Buffer.alloc(0) });
  return sockets;
}

it('spreads the connections of each address evenly, however the addresses interleave', async () => {
  const pool = await startPool('gateway', 2);
  const ofFirst = [0, 1, 2, 3].flatMap(() => (connect(pool, 'second'), connect(pool, 'first')));
  await pass(1);
  const shares = launched.map(({ sockets }) => sockets.filter((each) => ofFirst.includes(each)));
  expect(shares.map(({ length }) => length)).toEqual([2, 2]);
});

it('lets a flood of connections delay and displace only itself', async () => {
  const pool = await startPool('gateway', 1);
  connect(pool, 'flood', 2 * WAITING_MAX);
  const [victim] = connect(pool, 'victim');
  await pass(1);
  expect(launched[0]!.sockets.indexOf(victim!)).toBeLessThan(3);
  expect(launched[0]!.sockets).toContain(victim);
  expect(launched[0]!.sockets).toHaveLength(WAITING_MAX + 1);
});

it('replaces a replacement that hangs in its start', async () => {
  const pool = await startPool('storage', 1);
  startsFrozen = true;
  launched[0]!.kill();
  await pass(START_HUNG_MS - 1_000);
  expect(pool.whyNotReady()).toBe('the start of its worker storage-0');
  startsFrozen = false;
  await pass(5_000);
  expect([launched.length, pool.whyNotReady()]).toEqual([3, null]);
});

it('gives another gateway the connections that a dying one has not accepted', async () => {
  const pool = await startPool('gateway', 2);
  launched[0]!.kill();
  const sockets = connect(pool, 'client', 4);
  await pass(1);
  expect(new Set(launched[1]!.sockets)).toEqual(new Set(sockets));
  expect(pool.whyNotReady()).toBeNull();
});

it('keeps connections until the only gateway has been replaced', async () => {
  const pool = await startPool('gateway', 1);
  launched[0]!.kill();
  const sockets = connect(pool, 'client', 2);
  await pass(1);
  expect(pool.whyNotReady()).toBe('the start of its worker gateway-0');
  await pass(1_000);
  expect(new Set(launched[1]!.sockets)).toEqual(new Set(sockets));
});

it('goes on with a worker that had no descriptor for one connection', async () => {
  const pool = await startPool('gateway', 1);
  jest.spyOn(launched[0]!, 'handOver').mockReturnValueOnce();
  const sockets = connect(pool, 'client', 2);
  await pass(2 * HUNG_MS);
  expect(launched).toHaveLength(1);
  expect(launched[0]!.sockets).toEqual(sockets.slice(1));
});

it('passes over a gateway that hangs, and later replaces it', async () => {
  const pool = await startPool('gateway', 2);
  launched[0]!.isFrozen = true;
  connect(pool, 'client', 6);
  await pass(2_000);
  connect(pool, 'client', 6);
  await pass(1);
  expect(launched[1]!.sockets).toHaveLength(11);
  await pass(HUNG_MS);
  expect(launched.map(({ isAlive }) => isAlive)).toEqual([false, true, true]);
  expect(launched[1]!.sockets).toHaveLength(12);
});

it.each([
  ['gateway', 0],
  ['curator', 0],
  ['metadata', 1],
  ['storage', 1],
] as const)('a %s worker that cannot start again ends the server %i times', async (role, count) => {
  await startPool(role, 1);
  isBroken = true;
  launched[0]!.kill();
  await pass(60_000);
  expect(fatal).toHaveLength(count);
  // The restart backoff grows, which limits the number of launches.
  expect(launched.length).toBeLessThan(15);
});

it('leaves no process behind when a first startup fails, or after a stop', async () => {
  const pool = await startPool('gateway', 2);
  launched[0]!.kill();
  await pass(1);
  await pool.close();
  isBroken = true;
  await expect(startPool('gateway', 2)).rejects.toThrow('UNAVAILABLE');
  await pass(60_000);
  expect(launched.map(({ isAlive }) => isAlive)).toEqual([false, false, false, false]);
});

it('adds up the counters, which do not fall when a worker is replaced or unresponsive', async () => {
  const pool = await startPool('gateway', 2);
  const total = async () => {
    const scraped = pool.registry.getMetricsAsJSON();
    await pass(5_000);
    return (await scraped)[0]?.values[0]?.value;
  };
  for (const { requests } of launched) requests.inc(5);
  expect(await total()).toBe(10);
  launched[0]!.kill();
  await pass(1_000);
  launched[1]!.isFrozen = true;
  launched[2]!.requests.inc(1);
  expect(await total()).toBe(11);
});

it('tells the disks of a recovery at once, and of no other step of the history', async () => {
  await startPool('metadata', 1);
  await startPool('storage', 1);
  const [metadata, storage] = launched as [FakeProcess, FakeProcess];
  metadata.main.noteHistory({ epochs: [], index: 7 }, 5);
  await pass(1);
  expect([local.seen.current.index, local.seen.markIndex, storage.told]).toEqual([7, 5, []]);
  metadata.main.noteHistory(RECOVERED, 0);
  await pass(1);
  expect(storage.told).toEqual([['noteHistory', expect.objectContaining({ index: 3 })]]);
});

it('tells gateways of unresponsive peers, until the metadata node that has noticed them is gone', async () => {
  await startPool('metadata', 1);
  launched[0]!.main.noteSilence('b', true);
  await startPool('gateway', 1);
  launched[0]!.main.noteSilence('c', true);
  launched[0]!.kill();
  await pass(1);
  expect(launched[1]!.spec?.unresponsivePeers).toEqual(['b']);
  expect(launched[1]!.told.map((call) => call.slice(1).join())).toEqual([
    'c,true',
    'b,false',
    'c,false',
  ]);
});
