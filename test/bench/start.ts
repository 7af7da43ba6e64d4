/**
 * Measures the start of one disk, and a write with its checkpoints, against the number of its
 * shards. The disk grows step by step. At each size, a new process opens it after a stop on
 * request, writes more shards and kills itself. Then another process opens it. The files are in the
 * page cache.
 *
 * Usage: npm run bench start -- [--shards 20000,100000,400000] [--bytes 4096] [--own]
 */
import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';

import { mapLimited, silentLogger, systemClock, systemFiles, systemRandom } from '@azimuth/common';
import { newBlobId } from '@azimuth/records';
import { systemHost } from '@azimuth/runtime';
import {
  Disk,
  indexBackendAt,
  openDiskIdentity,
  SegmentStore,
  silentObserver,
} from '@azimuth/storage-node';
import { makeShard, putShard } from '@azimuth/testkit';

const OWNER = { clusterId: 'c'.repeat(32), zone: 'a', nodeId: 's1' };
const WRITERS = 200;
/** Number of shard writes between two maintenance runs. */
const ROUND_SHARDS = 2_000;
/** Shards written before each kill: half of the most that may follow a checkpoint. */
const TAIL_SHARDS = { shared: 10_000, own: 256 };

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    shards: { type: 'string', default: '20000,100000,400000' },
    bytes: { type: 'string', default: '4096' },
    // Gives each shard a file, as if it were above 1 MiB.
    own: { type: 'boolean', default: false },
  },
});
const sizeBytes = Number(values.bytes);
const tailShards = TAIL_SHARDS[values.own ? 'own' : 'shared'];

async function open(directory: string): Promise<SegmentStore> {
  const disk = new Disk(systemFiles, directory);
  return SegmentStore.open({
    disk,
    identity: await openDiskIdentity(disk, OWNER, systemRandom),
    indexBackend: indexBackendAt(systemHost, join(directory, 'index')),
    clock: systemClock,
    random: systemRandom,
    logger: silentLogger,
    observer: silentObserver,
    space: { lowSpaceBytes: 0, capacityBytes: null },
    segmentBytesMax: 128 * 1024 * 1024,
    ownSegmentAboveBytes: values.own ? sizeBytes - 1 : sizeBytes,
  });
}

async function write(store: SegmentStore, count: number): Promise<void> {
  const shard = makeShard(systemRandom, { sizeBytes });
  for (let left = count; left > 0; left -= ROUND_SHARDS) {
    if (left < count) await store.maintain();
    await mapLimited(Array.from({ length: Math.min(left, ROUND_SHARDS) }), WRITERS, () => {
      const blobId = newBlobId(systemRandom.below(256), Date.now(), systemRandom);
      return putShard(store, { ...shard, id: { ...shard.id, blobId } });
    });
  }
}

/** Returns the milliseconds of CPU time, of all threads. */
async function cpuMsOf(work: () => Promise<unknown>): Promise<number> {
  const before = process.cpuUsage();
  await work();
  const { user, system } = process.cpuUsage(before);
  return Math.round((user + system) / 1000);
}

/** The child process: opens the disk, writes shards, and prints its measurements. */
async function live(directory: string, count: number, ending: string): Promise<void> {
  const opening: Promise<SegmentStore>[] = [];
  const startMs = await cpuMsOf(() => (opening[0] = open(directory)));
  const store = await (opening[0] as Promise<SegmentStore>);
  const auditMs = await cpuMsOf(async () => {
    while (!store.isAudited) await store.maintain();
  });
  const writeMs = await cpuMsOf(() => write(store, count));
  writeSync(1, JSON.stringify({ startMs, auditMs, writeMs }));
  if (ending === 'kill') process.kill(process.pid, 'SIGKILL');
  await store.close();
}

function run(directory: string, count: number, ending: 'stop' | 'kill') {
  const args = [...process.execArgv, ...process.argv.slice(1), directory, String(count), ending];
  const { stdout } = spawnSync(process.execPath, args, { stdio: ['ignore', 'pipe', 'inherit'] });
  return JSON.parse(stdout.toString()) as Record<'startMs' | 'auditMs' | 'writeMs', number>;
}

function measure(): void {
  const directory = mkdtempSync(join(tmpdir(), 'azimuth-start-'));
  try {
    let stored = 0;
    for (const shards of values.shards.split(',').map(Number)) {
      const { writeMs } = run(directory, shards - stored, 'stop');
      const afterStop = run(directory, tailShards, 'kill');
      const afterKill = run(directory, 0, 'stop');
      const writeUs = Math.round((1000 * writeMs) / (shards - stored));
      console.log(
        `${shards} shards, CPU: start after a stop ${afterStop.startMs} ms, after a kill ` +
          `${afterKill.startMs} ms; audit ${afterKill.auditMs} ms; one write ${writeUs} us`,
      );
      stored = shards + tailShards;
    }
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}

const [directory, count, ending] = positionals;
if (directory === undefined) measure();
else void live(directory, Number(count), ending ?? 'stop');
