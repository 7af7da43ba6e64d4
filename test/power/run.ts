/**
 * Cuts the power of a whole development cluster under load, many times. Each zone stores its data
 * on a separate file system (zone a: ext4 noauto_da_alloc, b: XFS, c: ext4). A power cut shuts down
 * all of them at once without flushing their journals.
 *
 * After each cut, the script kills every process, mounts the file systems again, starts the cluster
 * and reads every acknowledged object. The machine itself keeps running with the same boot id, as
 * after the loss of a disk enclosure or a volume.
 *
 * Usage: npm run suite power-loss -- [--cycles N] [--seed N] [--time-limit SECONDS] [--keep]
 *   [--stores]
 *
 * With `--stores` it does not start a cluster. It tests only the store of one disk on each file
 * system, in this process. A cycle then takes seconds, and the script reads all shards after each
 * cycle.
 *
 * Needs root (loop devices, mount, ioctl), perl, e2fsprogs, xfsprogs and a build. Prints one line
 * of JSON per cycle and a summary. Exits with 1 when a write was lost or a store did not open.
 */
import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';

import { CreateBucketCommand } from '@aws-sdk/client-s3';
import { seededRandom } from '@azimuth/common';
import { REGION_PORT_STEP } from '@azimuth/game-day';
import { freePort, startDevCluster } from '@azimuth/testkit';
import type { DevCluster } from '@azimuth/testkit';

import { pause } from '../chaos/eventually';
import { makeClient, Workload } from '../chaos/workload';
import { wholeNumberOption } from '../options/number-option';
import {
  checkFileSystem,
  cutPower,
  destroyDisks,
  makeImageDisk,
  mountDisk,
  placeOnDisk,
  unmountDisk,
} from './power-cut';
import type { FileSystem, ImageDisk } from './power-cut';
import { StoreUnderLoad } from './store-under-load';

const REGION = 'us-east-1';
const BUCKET = 'power-loss';
const CLIENTS = 6;
const LOAD_MS_MIN = 500;
const LOAD_MS_RANGE = 2_500;
/** Log bytes between snapshots. Small, so that power cuts also interrupt snapshots. */
const SNAPSHOT_LOG_BYTES = 64 * 1024;
/** Attempts to start the cluster. On a busy machine, startup may time out. */
const START_ATTEMPTS_MAX = 3;
/**
 * Number of cycles between full checks, which also read older objects and check the file systems.
 */
const CYCLES_PER_FULL_CHECK = 10;

const FILE_SYSTEMS: readonly (readonly [zone: string, FileSystem])[] = [
  ['a', 'ext4-noauto_da_alloc'],
  ['b', 'xfs'],
  ['c', 'ext4'],
];

interface Totals {
  cycles: number;
  checkedKeys: number;
  acknowledgedWrites: number;
  /** Number of cluster starts that failed before the cluster was ready, and were repeated. */
  slowStarts: number;
  readonly violations: string[];
  readonly unopenable: string[];
  readonly readyMs: number[];
}

/** A run with single stores or with a whole cluster. */
interface Run {
  readonly totals: Totals;
  prepare(): Promise<void>;
  runCycle(cycle: number): Promise<void>;
  finish(): Promise<void>;
  destroy(isKept: boolean): Promise<void>;
}

function newTotals(): Totals {
  return {
    cycles: 0,
    checkedKeys: 0,
    acknowledgedWrites: 0,
    slowStarts: 0,
    violations: [],
    unopenable: [],
    readyMs: [],
  };
}

/** Power cuts for the stores of three disks. */
class StorePowerLoss implements Run {
  readonly totals = newTotals();
  readonly #directory: string;
  readonly #seed: number;
  readonly #disks: ImageDisk[] = [];
  readonly #stores: StoreUnderLoad[] = [];

  constructor(directory: string, seed: number) {
    this.#directory = directory;
    this.#seed = seed;
  }

  async prepare(): Promise<void> {
    for (const [zone, fileSystem] of FILE_SYSTEMS) {
      const disk = makeImageDisk(join(this.#directory, 'disks'), zone, fileSystem);
      this.#disks.push(disk);
      this.#stores.push(new StoreUnderLoad(disk.mountPoint, this.#seed + this.#stores.length));
    }
    for (const store of this.#stores) await store.open();
  }

  async runCycle(cycle: number): Promise<void> {
    const random = seededRandom(this.#seed + cycle);
    const before = this.#stores.reduce((sum, { acknowledged }) => sum + acknowledged, 0);
    const work = this.#stores.map((store) => store.work());
    await pause(LOAD_MS_MIN + random.next() * LOAD_MS_RANGE);
    cutPower(this.#disks);
    await Promise.all(work);
    for (const store of this.#stores) await store.close();
    for (const disk of this.#disks) remount(disk, cycle % CYCLES_PER_FULL_CHECK === 0);
    const startedMs = performance.now();
    for (const store of this.#stores) await store.open();
    const readyMs = Math.round(performance.now() - startedMs);
    const reports = [];
    for (const store of this.#stores) reports.push(await store.check());
    const violations = reports.flatMap((report) => report.violations);
    const checked = reports.reduce((sum, report) => sum + report.checked, 0);
    const compactedBytes = this.#stores.reduce((sum, store) => sum + store.compactedBytes, 0);
    const all = this.#stores.reduce((sum, { acknowledged }) => sum + acknowledged, 0);
    this.totals.cycles += 1;
    this.totals.checkedKeys += checked;
    this.totals.acknowledgedWrites = all;
    this.totals.violations.push(...violations);
    this.totals.readyMs.push(readyMs);
    print({ cycle, acknowledged: all - before, checked, compactedBytes, readyMs, violations });
  }

  finish(): Promise<void> {
    return Promise.resolve();
  }

  async destroy(isKept: boolean): Promise<void> {
    for (const store of this.#stores) await store.close();
    if (isKept) return;
    destroyDisks(this.#disks, join(this.#directory, 'disks'));
    rmSync(this.#directory, { recursive: true, force: true });
  }
}

/** Power cuts for a whole cluster. */
class PowerLoss implements Run {
  readonly totals = newTotals();
  readonly #directory: string;
  readonly #disks: ImageDisk[] = [];
  readonly #workloads: Workload[] = [];
  readonly #seed: number;
  /** The cluster's base port. Reserved once, because a reservation lasts until exit. */
  readonly #port = freePort(REGION_PORT_STEP);
  #cluster: DevCluster | null = null;

  constructor(directory: string, seed: number) {
    this.#directory = directory;
    this.#seed = seed;
  }

  async prepare(): Promise<void> {
    for (const [zone, fileSystem] of FILE_SYSTEMS) {
      const disk = makeImageDisk(join(this.#directory, 'disks'), zone, fileSystem);
      this.#disks.push(disk);
      for (const name of [`${zone}-server`, `${zone}-storage-1`, `${zone}-storage-2`])
        placeOnDisk(disk, join(this.#clusterDirectory, REGION, name), name);
    }
    this.#cluster = await this.#start(0);
    const client = makeClient(this.#cluster, 8);
    await client.send(new CreateBucketCommand({ Bucket: BUCKET }));
    client.destroy();
  }

  async runCycle(cycle: number): Promise<void> {
    const cluster = this.#requireCluster();
    const random = seededRandom(this.#seed + cycle);
    const workload = new Workload(cluster, BUCKET, this.#seed + cycle * 1_000);
    this.#workloads.push(workload);
    workload.start(CLIENTS);
    await pause(LOAD_MS_MIN + random.next() * LOAD_MS_RANGE);
    cutPower(this.#disks);
    const acknowledged = workload.counts.write;
    await Promise.all([cluster.killEverything(), workload.stop()]);
    this.#cluster = null;
    const isFullCheck = cycle % CYCLES_PER_FULL_CHECK === 0;
    for (const disk of this.#disks) remount(disk, isFullCheck);

    const startedMs = performance.now();
    const started = await this.#start(cycle);
    const readyMs = Math.round(performance.now() - startedMs);
    this.#cluster = started;
    let checked = 0;
    for (const each of isFullCheck ? this.#workloads : [workload]) {
      checked += await each.verify(started);
    }
    const violations = this.#workloads.flatMap((each) => each.violations.splice(0));
    this.totals.cycles += 1;
    this.totals.checkedKeys += checked;
    this.totals.acknowledgedWrites += acknowledged;
    this.totals.violations.push(...violations);
    this.totals.readyMs.push(readyMs);
    print({ cycle, acknowledged, checked, readyMs, violations });
  }

  async finish(): Promise<void> {
    const cluster = this.#requireCluster();
    for (const workload of this.#workloads) {
      this.totals.checkedKeys += await workload.verify(cluster);
      this.totals.violations.push(...workload.violations.splice(0));
    }
    await cluster.waitUntilProtected(120_000);
  }

  async destroy(isKept: boolean): Promise<void> {
    await this.#cluster?.stop().catch(() => undefined);
    if (isKept) return;
    destroyDisks(this.#disks, join(this.#directory, 'disks'));
    rmSync(this.#directory, { recursive: true, force: true });
  }

  get #clusterDirectory(): string {
    return join(this.#directory, 'cluster');
  }

  async #start(cycle: number): Promise<DevCluster> {
    const override = `metadata.snapshotLogBytes=${SNAPSHOT_LOG_BYTES}`;
    for (let attempt = 1; ; attempt += 1) {
      try {
        return await startDevCluster({
          directory: this.#clusterDirectory,
          port: await this.#port,
          args: ['--config-override', override],
        });
      } catch (error) {
        if (attempt < START_ATTEMPTS_MAX) {
          this.totals.slowStarts += 1;
          continue;
        }
        this.totals.unopenable.push(`cycle ${cycle}: ${String(error)}`);
        throw error;
      }
    }
  }

  #requireCluster(): DevCluster {
    if (this.#cluster === null) throw new Error('the cluster does not run');
    return this.#cluster;
  }
}

function remount(disk: ImageDisk, isChecked: boolean): void {
  unmountDisk(disk);
  mountDisk(disk);
  if (!isChecked) return;
  unmountDisk(disk);
  checkFileSystem(disk);
  mountDisk(disk);
}

async function main(): Promise<void> {
  const { values } = parseArgs({
    options: {
      cycles: { type: 'string', default: '100' },
      seed: { type: 'string', default: '1' },
      'time-limit': { type: 'string', default: '3600' },
      keep: { type: 'boolean', default: false },
      stores: { type: 'boolean', default: false },
    },
  });
  if (process.getuid?.() !== 0) throw new Error('power-loss needs root: it mounts file systems');
  const cycles = wholeNumberOption('cycles', values.cycles, 1);
  const seed = wholeNumberOption('seed', values.seed, 0);
  const limitS = wholeNumberOption('time-limit', values['time-limit'], 1);
  const directory = mkdtempSync(join(tmpdir(), 'azimuth-power-'));
  const run: Run = new (values.stores ? StorePowerLoss : PowerLoss)(directory, seed);
  const endMs = performance.now() + limitS * 1_000;
  try {
    await run.prepare();
    for (let cycle = 1; cycle <= cycles && performance.now() < endMs; cycle += 1) {
      await run.runCycle(cycle);
    }
    await run.finish();
  } catch (error) {
    run.totals.violations.push(String(error));
  }
  const { readyMs, ...totals } = run.totals;
  const sorted = readyMs.toSorted((a, b) => a - b);
  const commit = execFileSync('git', ['rev-parse', '--short', 'HEAD']).toString().trim();
  print({ commit, ...totals, readyMs: { median: sorted[sorted.length >> 1], max: sorted.at(-1) } });
  await run.destroy(values.keep && totals.violations.length > 0);
  process.exitCode = totals.violations.length + totals.unopenable.length > 0 ? 1 : 0;
}

function print(line: Readonly<Record<string, unknown>>): void {
  process.stdout.write(`${JSON.stringify(line)}\n`);
}

main().catch((error: unknown) => {
  process.stderr.write(`${String(error)}\n`);
  process.exitCode = 1;
});
