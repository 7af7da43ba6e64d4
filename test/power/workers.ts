/**
 * Faults under load, on three servers with workers and real file systems. Needs root, and what
 * `npm run suite power-loss` needs. See docs/operations/game-day.md.
 *
 * Usage: npm run suite worker-crashes [-- --seed N] [--rounds N] [--workers N] [--scenario NAME …]
 */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdtempSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';

import { required, seededRandom, systemRandom } from '@azimuth/common';

import { pause, soon } from '../chaos/eventually';
import { findShardRecords, flipByte } from '../chaos/shard-files';
import { Workload } from '../chaos/workload';
import { credentials, Site, ZONES } from '../operator-errors/site';
import {
  cutPower,
  destroyDisks,
  makeImageDisk,
  mountDisk,
  placeOnDisk,
  unmountDisk,
} from './power-cut';
import type { ImageDisk } from './power-cut';

const BUCKET = 'load';
const CLIENTS = 4;
const TIMEOUT_MS = 180_000;
/** How long a disk hangs: enough to occupy all I/O threads, and to outlast the startup timers. */
const FROZEN_MS = 35_000;

interface Stage {
  readonly site: Site;
  /** The running workload, which uses the server of zone a. */
  readonly load: Workload;
  /** One disk for each zone, followed by the second disk of zone a. */
  readonly disks: readonly ImageDisk[];
}

const SCENARIOS = new Map<string, (stage: Stage) => Promise<void>>([
  ['kill-workers', killWorkers],
  [
    'kill-zone',
    ({ site, load }) =>
      during(
        load,
        () => site.server('b').stop('SIGKILL'),
        () => site.start('b'),
      ),
  ],
  [
    'freeze-zone',
    ({ site, load }) =>
      during(
        load,
        () => site.server('c').signal('SIGSTOP'),
        () => site.server('c').signal('SIGCONT'),
      ),
  ],
  ['freeze-disk', freezeDisk],
  ['rot', rot],
  ['power-loss', losePower],
]);

const { values } = parseArgs({
  options: {
    seed: { type: 'string', default: `${systemRandom.below(2 ** 31)}` },
    rounds: { type: 'string', default: '1' },
    workers: { type: 'string', default: '4' },
    scenario: { type: 'string', multiple: true, default: [...SCENARIOS.keys()] },
  },
});

async function during(load: Workload, begin: () => unknown, end: () => unknown): Promise<void> {
  await begin();
  await load.advance(50, TIMEOUT_MS);
  await end();
}

async function killWorkers({ site, load }: Stage): Promise<void> {
  assert.ok(site.server('a').workers.size > 0, 'the servers have no workers');
  for (const name of [...site.server('a').workers.keys()]) {
    const zone = site.pick(ZONES);
    site.server(zone).output = '';
    process.kill(site.server(zone).workers.get(name)!, 'SIGKILL');
    await site.waitForLog(zone, 'a worker has been replaced');
    await load.advance(10, TIMEOUT_MS);
  }
}

/**
 * Freezes one disk of zone a while zone b is down. A write then needs zone a's Raft log and its
 * other disk, and older objects lack three of their six shards.
 */
async function freezeDisk({ site, load, disks }: Stage): Promise<void> {
  const { mountPoint } = disks.at(-1)!;
  const read = (Key: string): Promise<Uint8Array> =>
    soon(TIMEOUT_MS, async () => {
      const { Body } = await site.client('a').getObject({ Bucket: BUCKET, Key });
      return Body!.transformToByteArray();
    });
  execFileSync('fsfreeze', ['--freeze', mountPoint]);
  try {
    await pause(FROZEN_MS);
    await load.advance(30, TIMEOUT_MS);
    await read('large');
    await site.server('b').stop('SIGKILL');
    const [Key, Body] = ['beside', site.random.bytes(300_000)];
    await soon(TIMEOUT_MS, () => site.client('a').putObject({ Bucket: BUCKET, Key, Body }));
    assert.ok(Body.equals(await read(Key)));
  } finally {
    execFileSync('fsfreeze', ['--unfreeze', mountPoint]);
  }
  await site.start('b');
}

/** Corrupts a shard in zone a. Its rebuild reads that server's other disk, in another worker. */
async function rot({ site }: Stage): Promise<void> {
  const [Key, Body] = ['large', site.random.bytes(1_500_000)];
  await soon(TIMEOUT_MS, () => site.client('a').putObject({ Bucket: BUCKET, Key, Body }));
  const [, blobId = ''] =
    /"blobId":"(\w+)"/.exec(await site.run('a', 'explain', '--json', `s3://${BUCKET}/${Key}`)) ??
    [];
  const records = [0, 1, 2, 3, 4, 5].flatMap((index) =>
    findShardRecords(site.path('a', 'disk'), blobId, index),
  );
  assert.equal(records.length, 1);
  flipByte(records[0]!, 'bytes');
  const response = await site.client('a').getObject({ Bucket: BUCKET, Key });
  assert.ok(Body.equals(await response.Body!.transformToByteArray()));
  await site.run('a', 'repair', 'verify', '--wait').catch(() => undefined);
  await soon(TIMEOUT_MS, async () => {
    const metrics = await (
      await fetch(`http://127.0.0.1:${site.server('a').port + 4}/metrics`)
    ).text();
    assert.match(metrics, /^azimuth_repair_zone_bytes_total/m);
    assert.doesNotMatch(metrics, /^azimuth_storage_findings.* [1-9]/m);
  });
  await site.run('a', 'repair', 'verify', '--wait');
}

async function losePower({ site, disks }: Stage): Promise<void> {
  await pause(site.random.below(3_000));
  cutPower(disks);
  await Promise.all(ZONES.map((zone) => site.server(zone).stop('SIGKILL')));
  for (const disk of disks) {
    unmountDisk(disk);
    mountDisk(disk);
  }
  await site.startAll(ZONES);
}

async function play(site: Site, disks: readonly ImageDisk[]): Promise<void> {
  await site.bootstrap();
  await site.client('a').createBucket({ Bucket: BUCKET });
  await site
    .client('a')
    .putObject({ Bucket: BUCKET, Key: 'large', Body: site.random.bytes(1_500_000) });
  const { accessKeyId: accessKey, secretAccessKey: secretKey } = credentials;
  const gateway = { endpoint: `http://${site.server('a').address}`, accessKey, secretKey };
  const loads: Workload[] = [];
  for (const name of Array.from({ length: Number(values.rounds) }, () => values.scenario).flat()) {
    const load = new Workload(gateway, BUCKET, site.random.below(2 ** 30));
    loads.push(load);
    process.stdout.write(name);
    load.start(CLIENTS);
    await load.advance(10, TIMEOUT_MS);
    await required(SCENARIOS.get(name), `a scenario ${name}`)({ site, load, disks });
    await load.stop();
    await site.waitUntilProtected();
    let keys = 0;
    for (const each of loads) keys += await each.verify();
    assert.deepEqual(
      loads.flatMap(({ violations }) => violations),
      [],
    );
    const requests = load.counts.read + load.counts.write;
    console.log(
      `: PASS, ${requests} requests served, ${load.failures.length} failed, ${keys} keys checked`,
    );
  }
}

async function main(): Promise<void> {
  console.log(`seed ${values.seed}`);
  const directory = mkdtempSync(join(tmpdir(), 'azimuth-workers-'));
  const site = new Site(directory, seededRandom(Number(values.seed)), 2);
  Object.assign(site.env, { AZIMUTH_WORKERS: values.workers });
  const disks = [...ZONES, 'frozen'].map((name) =>
    makeImageDisk(directory, name, name === 'b' ? 'xfs' : 'ext4'),
  );
  placeOnDisk(disks.at(-1)!, `${site.path('a', 'disk')}1`, 'disk');
  try {
    await play(site, disks);
  } catch (error) {
    for (const zone of ZONES) writeFileSync(`${directory}-${zone}.log`, site.server(zone).output);
    console.log(`: FAIL; the logs are in ${directory}-*.log\n`, error);
    process.exitCode = 1;
  }
  await Promise.all(ZONES.map((zone) => site.server(zone).stop('SIGKILL')));
  destroyDisks(disks, directory);
  process.exit();
}

void main();
