/**
 * `npm run bench replication` compares a replication worker with a client that copies the same
 * objects itself. It also measures the lag under load, and how much of a slow link the worker uses.
 */
import { randomBytes } from 'node:crypto';

import { mapLimited } from '@azimuth/common';

import { pause } from '../chaos/eventually';
import { MIRRORED, startTwoRegions } from '../regions/two-regions';
import type { TestRegion, TwoRegions } from '../regions/two-regions';
import { BenchClient } from './s3-client';
import type { S3ClientResponse } from './s3-client';
import { readUsage } from './server-usage';
import type { MeasuredProcess } from './server-usage';
import { sizeName } from './workload';

interface Load {
  readonly sizeBytes: number;
  readonly count: number;
  readonly clients: number;
}

const MIB = 2 ** 20;
const SMALL: Load = { sizeBytes: 4_096, count: 12_000, clients: 128 };
const LARGE: Load = { sizeBytes: 16 * MIB, count: 64, clients: 8 };
const OVER_SLOW_LINK: Load = { sizeBytes: 4 * MIB, count: 50, clients: 8 };
const SLOW_LINK = { delayMs: 50, bytesPerSecond: 12_500_000 };
/** Number of rounds. The first only warms up the JIT compiler. */
const ROUNDS = 3;
const LAG_SECONDS = 30;
const TICK_MS = 50;
const POLL_MS = 100;
const SETTLE_MS = 5_000;
const PLAIN = 'plain';

class ReplicationBench {
  readonly #source: TestRegion;
  readonly #destination: TestRegion;
  readonly #from: BenchClient;
  readonly #to: BenchClient;
  #written = 0;

  constructor([source, destination]: TwoRegions['regions']) {
    this.#source = source;
    this.#destination = destination;
    this.#from = clientOf(source);
    this.#to = clientOf(destination);
  }

  async run(): Promise<void> {
    // Leave a single replication worker, so that the bucket's owner does not change.
    const [, ...others] = this.#source.processes('replication');
    await this.#source.node('kill', ...others.map(({ node }) => node));
    // Replicate in one direction only.
    await this.#to.call({ method: 'DELETE', path: `/${MIRRORED}`, query: 'replication=' });
    for (const client of [this.#from, this.#to]) {
      await done(client.call({ method: 'PUT', path: `/${PLAIN}` }));
    }
    await this.#compare(SMALL);
    await this.#measureLag();
    await this.#compare(LARGE);
    await this.#fillSlowLink();
    await Promise.all([this.#from.close(), this.#to.close()]);
  }

  async #compare(load: Load): Promise<void> {
    const body = randomBytes(load.sizeBytes);
    for (let round = 0; round < ROUNDS; round += 1) {
      const { keys, seconds, cpuShare } = await this.#replicate(load);
      const direct = await secondsOf(() =>
        mapLimited(keys, load.clients, async (key) => {
          await done(this.#from.call({ method: 'GET', path: `/${MIRRORED}/${key}` }));
          await done(this.#to.call({ method: 'PUT', path: `/${PLAIN}/${key}`, body }));
        }),
      );
      if (round === 0) continue;
      console.log(
        `${sizeName(load.sizeBytes)}: ${(load.count / seconds).toFixed(1)} copies/s, ` +
          `${(direct / seconds).toFixed(2)}× a direct copy, ` +
          `for ${cpuShare.toFixed(2)}× the CPU of the destination`,
      );
    }
  }

  /** Writes objects while the worker is frozen, then measures how it copies them. */
  async #replicate(load: Load) {
    const workers = this.#source.processes('replication');
    const metric = (name: string) =>
      this.#source.metric('replication', `azimuth_replication_${name}`);
    const cpuOfBoth = () =>
      Promise.all([cpuOf(workers), cpuOf(this.#destination.document.processes)]);
    const before = await metric('copies_total');
    await this.#source.node('freeze', workers[0]!.node);
    const keys = await this.#write(MIRRORED, load);
    await this.#source.node('thaw', workers[0]!.node);
    while ((await metric('copies_in_flight')) === 0) await pause(TICK_MS);
    const [start, seconds] = await Promise.all([
      cpuOfBoth(),
      secondsOf(async () => {
        while ((await metric('copies_total')) < before + load.count) await pause(POLL_MS);
      }),
    ]);
    const end = await cpuOfBoth();
    return { keys, seconds, cpuShare: (end[0] - start[0]) / (end[1] - start[1]) };
  }

  /** Writes at a fixed rate. The event logs of both regions tell the lag of every write. */
  async #measureLag(): Promise<void> {
    const topRate = SMALL.count / (await secondsOf(() => this.#write(PLAIN, SMALL)));
    const count = Math.ceil(((topRate / 3) * TICK_MS) / 1_000);
    const tickMs = (1_000 * count) / (topRate / 3);
    const readLogs = () => Promise.all([newEventsOf(this.#source), newEventsOf(this.#destination)]);
    await readLogs();
    const ticks: Promise<unknown>[] = [];
    const startMs = performance.now();
    while (ticks.length * tickMs < LAG_SECONDS * 1_000) {
      ticks.push(this.#write(MIRRORED, { ...SMALL, count }));
      await pause(startMs + ticks.length * tickMs - performance.now());
    }
    await Promise.all(ticks);
    await pause(SETTLE_MS);
    const [written, arrived] = await readLogs();
    const lags = [...written]
      .map(([key, timeMs]) => ((arrived.get(key) ?? Infinity) - timeMs) / 1_000)
      .sort((a, b) => a - b);
    const [p50, p99] = [0.5, 0.99].map((share) =>
      lags[Math.floor(share * lags.length)]!.toFixed(2),
    );
    const rate = `${(topRate / 3).toFixed(0)} of at most ${topRate.toFixed(0)} writes/s`;
    console.log(`lag with ${rate}: p50 ${p50} s, p99 ${p99} s`);
  }

  async #fillSlowLink(): Promise<void> {
    const link = Object.assign(await this.#source.linkTo(this.#destination), SLOW_LINK);
    const { seconds } = await this.#replicate(OVER_SLOW_LINK);
    link.close();
    const share = (OVER_SLOW_LINK.count * OVER_SLOW_LINK.sizeBytes) / seconds / link.bytesPerSecond;
    console.log(`link of 100 Mbit/s with 50 ms each way: ${(100 * share).toFixed(0)} % used`);
  }

  #write(bucket: string, { sizeBytes, count, clients }: Load): Promise<readonly string[]> {
    const body = randomBytes(sizeBytes);
    return mapLimited(Array.from({ length: count }), clients, async () => {
      this.#written += 1;
      const key = `object-${this.#written}`;
      await done(this.#from.call({ method: 'PUT', path: `/${bucket}/${key}`, body }));
      return key;
    });
  }
}

/** A client for the region's load balancer, which the replication worker uses too. */
function clientOf({ document }: TestRegion): BenchClient {
  const { name, endpoint, accessKey, secretKey } = document;
  return new BenchClient(
    { endpoints: [endpoint], region: name, accessKey, secretKey },
    SMALL.clients,
  );
}

/** The time of each key's event since the last call. */
async function newEventsOf(region: TestRegion): Promise<ReadonlyMap<string, number>> {
  const lines = (await region.azimuth('bucket', 'follow', MIRRORED, 'bench', '--once'))
    .split('\n')
    .slice(0, -1);
  const events = lines.map((line) => JSON.parse(line) as { key: string; time: string });
  return new Map(events.map(({ key, time }) => [key, Date.parse(time)]));
}

async function done(request: Promise<S3ClientResponse>): Promise<void> {
  const { status, text } = await request;
  if (status !== 200) throw new Error(`${status} ${text}`);
}

async function cpuOf(processes: readonly MeasuredProcess[]): Promise<number> {
  const { cpuSecondsByRole } = await readUsage(processes);
  return [...cpuSecondsByRole.values()].reduce((sum, seconds) => sum + seconds, 0);
}

async function secondsOf(work: () => Promise<unknown>): Promise<number> {
  const startMs = performance.now();
  await work();
  return (performance.now() - startMs) / 1_000;
}

void startTwoRegions(['--log-level', 'warn', '--separate-roles']).then(({ regions, stop }) =>
  new ReplicationBench(regions).run().finally(stop),
);
