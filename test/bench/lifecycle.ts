/**
 * `npm run bench lifecycle [-- --keys N]` compares a lifecycle pass with a client that lists the
 * same bucket, and measures how the pass changes the latency of small requests.
 */
import { parseArgs } from 'node:util';

import { mapLimited } from '@azimuth/common';
import { startDevCluster } from '@azimuth/testkit';
import type { DevCluster } from '@azimuth/testkit';

import { pause } from '../chaos/eventually';
import { wholeNumberOption } from '../options/number-option';
import { TestRegion } from '../regions/two-regions';
import { BenchClient } from './s3-client';
import { fill, listRate, runCell } from './workload';
import type { BenchRun } from './workload';

const BUCKET = 'lifecycle';
const CELL = { operation: 'GET', sizeBytes: 0 } as const;
/** Client concurrency levels. The higher one saturates a small machine. */
const CLIENTS = [1, 16];
const CELL_SECONDS = 6;
/** Time for the snapshots and the scan of the replicas that follow a load of writes. */
const SETTLE_MS = 60_000;
/** Number of rounds. The first only warms up the JIT compiler. */
const ROUNDS = 4;

const { values } = parseArgs({ options: { keys: { type: 'string', default: '1000000' } } });
const keys = wholeNumberOption('keys', values.keys, 1);
const ignore = (): void => undefined;

async function measure(cluster: DevCluster): Promise<void> {
  const client = new BenchClient(
    { ...cluster, endpoints: cluster.gateways.map(({ url }) => url) },
    128,
  );
  const run: BenchRun = {
    client,
    bucket: BUCKET,
    processes: () => [],
    written: new Map(),
    secondsPerCell: CELL_SECONDS,
    warmUpSeconds: 2,
  };
  await client.call({ method: 'PUT', path: `/${BUCKET}` });
  await fill(run, { sizeBytes: CELL.sizeBytes, keys }, ignore);
  await pause(SETTLE_MS);
  const p99Ms = (): Promise<readonly number[]> =>
    mapLimited(CLIENTS, 1, async (concurrency) => {
      const { latency } = await runCell(run, { ...CELL, concurrency }, ignore);
      return latency.getValueAtPercentile(99) / 1_000;
    });
  for (let round = 0; round < ROUNDS; round += 1) {
    const listed = await listRate(run, keys);
    const calmMs = await p99Ms();
    const before = await evaluatedCount(cluster);
    await putNewRule(client);
    // The preview of a new rule reads and evaluates exactly as the pass after it does.
    const busyMs = await p99Ms();
    const evaluated = await passRate(cluster, before);
    if (round === 0) continue;
    console.log(
      `pass ${evaluated.toFixed(0)} versions/s, ${(evaluated / listed).toFixed(2)}× LIST`,
    );
    for (const [at, ms] of calmMs.entries()) {
      const ratio = (busyMs[at]! / ms).toFixed(2);
      console.log(`  ${CLIENTS[at]} GET at a time: p99 ${ms.toFixed(1)} ms, ${ratio}× in a scan`);
    }
  }
  await client.close();
}

/** Puts a lifecycle rule with a new id. It matches every object, but none is due. */
async function putNewRule(client: BenchClient): Promise<void> {
  const rule = '<Filter/><Status>Enabled</Status><Expiration><Days>30</Days></Expiration>';
  const body = Buffer.from(`<LifecycleConfiguration><Rule>${rule}</Rule></LifecycleConfiguration>`);
  await client.call({ method: 'PUT', path: `/${BUCKET}`, query: 'lifecycle=', body });
}

function evaluatedCount(cluster: DevCluster): Promise<number> {
  return new TestRegion(cluster, 0).metric('curator', 'azimuth_lifecycle_versions_total');
}

/** Versions per second of the pass that begins when the curators have counted `before`. */
async function passRate(cluster: DevCluster, before: number): Promise<number> {
  const reach = async (target: number): Promise<readonly [count: number, atMs: number]> => {
    for (;;) {
      const count = await evaluatedCount(cluster);
      if (count >= target) return [count, performance.now()];
      await pause(250);
    }
  };
  const [first, startMs] = await reach(before + 1);
  const [last, endMs] = await reach(before + keys);
  return (1_000 * (last - first)) / (endMs - startMs);
}

void startDevCluster({ args: ['--log-level', 'warn'] }).then((cluster) =>
  measure(cluster).finally(() => cluster.stop()),
);
