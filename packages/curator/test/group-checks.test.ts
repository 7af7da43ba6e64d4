import { seededRandom, StoreError } from '@azimuth/common';
import { DELETION_HOLD } from '@azimuth/records';
import type { BlobRef } from '@azimuth/records';

import { FakeCluster } from './fake-cluster';
import { RealRoot } from './real-root';

const WIDE = {
  profile: { k: 4, m: 2 },
  slots: ['n0d0', 'n2d0', 'n4d0', 'n1d0', 'n3d0', 'n5d0'],
  isReduced: false,
};
const COPIES = { ...WIDE, profile: { k: 1, m: 2 }, slots: ['n0d0', 'n2d0', 'n4d0'] };
const BYTES = seededRandom(3).bytes(500);
const ALL = [0, 1, 2, 3, 4, 5];
const MINUTE_MS = 60_000;
const HOUR_MS = 60 * MINUTE_MS;
const DAY_MS = 24 * HOUR_MS;

let cluster: FakeCluster;
let root: RealRoot;

beforeEach(async () => {
  cluster = new FakeCluster([]);
  root = await RealRoot.begin(cluster, [WIDE, COPIES]);
});

/** Runs the repair jobs once, and returns their report. */
async function runJobs() {
  await root.run('reconcile', 'repair', 'verify');
  cluster.nowMs += 6_000;
  return root.report();
}

/** Stores `count` blobs dated on earlier days, and returns them oldest first. */
function putOld(count: number): BlobRef[] {
  return Array.from({ length: count }, (_, n) =>
    cluster.putBlob(BYTES, 1, { ageMs: 2 * DAY_MS + count - n }),
  );
}

function countCalls(name: string): { count: number } {
  const calls = { count: 0 };
  cluster.gate = (call) => {
    if (call === name) calls.count += 1;
  };
  return calls;
}

it('a verification keeps no future date after the clock is corrected', async () => {
  await root.restart('n1');
  cluster.jumpMs = 2 * DAY_MS;
  await runJobs();
  await runJobs();
  cluster.jumpMs = 0;
  const finishedMs = cluster.nowMs;
  expect(await runJobs()).toMatchObject({ verification: { startedMs: 0, finishedMs } });
});

describe('after an outage', () => {
  it('the groups are verified when the shards since then are read back, and only then', async () => {
    putOld(3);
    await root.stop('n2');
    const blob = cluster.putBlob(BYTES, 1);
    cluster.dropShard(blob, 1);
    cluster.addEntry('repair', blob, [1]);
    cluster.nowMs += HOUR_MS;
    expect(await runJobs()).toMatchObject({
      groupsUnverified: 2,
      shardsToDo: 1,
      blobsAtRisk: [0, 1],
    });
    await root.restart('n2');
    // This run rebuilds the shard, but its scan still counted the shard as pending.
    expect(await runJobs()).toMatchObject({ groupsUnverified: 1 });
    expect(await runJobs()).toMatchObject({
      groupsUnverified: 0,
      shardsToDo: 0,
      verification: { groupsTotal: 1, groupsDone: 1, blobs: 1, shards: 6, shardsMissing: 0 },
    });
    expect(cluster.intactSlots(blob, BYTES)).toEqual(ALL);
  });

  it('that no curator saw, a corrupt recent shard keeps its group unverified', async () => {
    const blob = cluster.putBlob(BYTES, 1);
    cluster.shard('n1d0', blob, 3)!.isCorrupt = true;
    await root.restart('n1');
    cluster.nowMs += DAY_MS;
    root.changeCurator();
    expect(await runJobs()).toMatchObject({
      groupsUnverified: 1,
      verification: { shardsMissing: 1 },
    });
    await runJobs();
    expect(await runJobs()).toMatchObject({
      groupsUnverified: 0,
      verification: { shardsMissing: 0 },
    });
    expect(cluster.intactSlots(blob, BYTES)).toEqual(ALL);
  });

  it('an old copy of a disk is found out, also with as many shards as the others', async () => {
    const lacking = putOld(600)[300]!;
    cluster.dropShard(lacking, 3);
    const deleted = cluster.putBlob(BYTES, 1, { isReferenced: false, ageMs: 3 * DAY_MS });
    for (const slot of [0, 1, 2, 4, 5]) cluster.dropShard(deleted, slot);
    await root.restart('n1');
    // Neither the comparison nor the repair has run: each of them keeps the group unverified.
    await root.run('repair', 'verify');
    expect(await root.report()).toMatchObject({ groupsUnverified: 1 });
    await root.run('reconcile', 'verify');
    expect(await root.report()).toMatchObject({ groupsUnverified: 1 });
    await runJobs();
    expect(await runJobs()).toMatchObject({ groupsUnverified: 0 });
    expect(cluster.intactSlots(lacking, BYTES)).toEqual(ALL);
  });

  it('the disks that are there are compared while another one is still out', async () => {
    cluster.dropShard(putOld(1)[0]!, 3);
    await root.stop('n5');
    await root.restart('n1');
    await root.run('reconcile');
    expect(cluster.outbox).toMatchObject([{ kind: 'repair', shardIndexes: [3] }]);
  });

  it('old corruption that the disk knows of keeps its group unverified', async () => {
    const { blobId } = putOld(1)[0]!;
    cluster.findings.push({ blobId, pgId: 1, diskId: 'n1d0', shardIndex: 3 });
    await root.restart('n1');
    expect(await runJobs()).toMatchObject({
      groupsUnverified: 1,
      verification: { shardsMissing: 1 },
    });
  });

  it('a blob from a clock that was ahead is verified too', async () => {
    cluster.shard('n1d0', cluster.putBlob(BYTES, 1, { ageMs: -DAY_MS }), 3)!.isCorrupt = true;
    await root.restart('n1');
    expect(await runJobs()).toMatchObject({ verification: { shardsMissing: 1 } });
  });

  it('what nothing references does not count', async () => {
    cluster.dropShard(cluster.putBlob(BYTES, 1, { isReferenced: false }), 3);
    await root.restart('n1');
    expect(await runJobs()).toMatchObject({ groupsUnverified: 0, verification: { blobs: 0 } });
  });

  it.each(['digestShards', 'listShards', 'verifyShards', 'listFindings'])(
    'R2: a failure of %s proves nothing',
    async (failing) => {
      cluster.putBlob(BYTES, 1);
      await root.restart('n1');
      cluster.gate = (call) => {
        if (call === failing) throw new StoreError('TIMEOUT');
      };
      await expect(runJobs()).rejects.toThrow('TIMEOUT');
      await root.run('repair', 'verify').catch(() => undefined);
      expect(await root.report()).toMatchObject({ groupsUnverified: 1 });
      cluster.gate = () => undefined;
      expect(await runJobs()).toMatchObject({ groupsUnverified: 0 });
    },
  );

  it('a pass does not cover a restart that happens while it runs', async () => {
    cluster.putBlob(BYTES, 1);
    await root.restart('n1');
    let restarted: Promise<void> | undefined;
    cluster.gate = (call) => {
      if (call === 'digestShards') restarted ??= root.restart('n1');
    };
    await root.run('reconcile');
    await restarted;
    const digests = countCalls('digestShards');
    await root.run('reconcile');
    expect(digests.count).toBe(6);
  });

  it('a curator whose map lacks the return leaves the check for later', async () => {
    cluster.dropShard(putOld(1)[0]!, 3);
    await root.stop('n1');
    const before = cluster.map;
    await root.restart('n1');
    const after = cluster.map;
    for (cluster.map of [before, after]) await root.run('reconcile');
    expect(cluster.outbox).toMatchObject([{ kind: 'repair', shardIndexes: [3] }]);
  });
});

describe('a verification that an operator requests', () => {
  it('reads old shards too, once, and never seems to have begun before its request', async () => {
    cluster.shard('n4d0', putOld(2)[0]!, 2)!.isCorrupt = true;
    const { requestedMs } = await root.command('RequestVerification', {});
    cluster.nowMs -= 1_000;
    const { verification } = await runJobs();
    expect(verification).toMatchObject({ startedMs: requestedMs, shards: 12, shardsMissing: 1 });
    await runJobs();
    const last = await runJobs();
    expect(last.groupsUnverified).toBe(0);
    expect((await runJobs()).verification).toEqual(last.verification);
  });

  it('continues under another curator where it has stopped', async () => {
    putOld(600);
    const { requestedMs } = await root.command('RequestVerification', {});
    let calls = 0;
    cluster.gate = (call) => {
      if (call !== 'verifyShards') return;
      [calls, cluster.nowMs] = [calls + 1, cluster.nowMs + 1_000];
      // The first page has three batches for each of six disks.
      if (calls > 18) throw new StoreError('UNAVAILABLE');
    };
    await expect(runJobs()).rejects.toThrow('UNAVAILABLE');
    await root.report();
    cluster.gate = () => undefined;
    root.changeCurator();
    expect(await runJobs()).toMatchObject({
      groupsUnverified: 0,
      verification: { startedMs: requestedMs, groupsTotal: 2, groupsDone: 2, blobs: 601 },
    });
  });
});

describe('without any event', () => {
  async function pass(days: number, ...jobs: string[]): Promise<void> {
    for (let hour = 0; hour < 24 * days; hour += 1) {
      cluster.nowMs += HOUR_MS;
      await root.run(...jobs);
    }
  }

  it('a missing shard is found within 14 days, however often the curator changes', async () => {
    cluster.dropShard(putOld(1)[0]!, 3);
    for (let day = 0; day < 14; day += 1) {
      root.changeCurator();
      await pass(1, 'reconcile');
    }
    expect(cluster.outbox).toMatchObject([{ kind: 'repair', shardIndexes: [3] }]);
  });

  it('a new orphan goes after two days, and one that comes back within 28', async () => {
    const used = cluster.putBlob(BYTES, 1);
    const orphan = cluster.putBlob(BYTES, 1, { isReferenced: false });
    await pass(1, 'orphans');
    expect(cluster.shardsOf(orphan.blobId)).toHaveLength(6);
    await pass(1.1, 'orphans');
    expect(cluster.shardsOf(orphan.blobId)).toEqual([]);
    const late = cluster.putBlob(BYTES, 1, { isReferenced: false, ageMs: 100 * DAY_MS });
    await pass(28.1, 'orphans');
    expect(cluster.shardsOf(late.blobId)).toEqual([]);
    expect(cluster.shardsOf(used.blobId)).toHaveLength(6);
  });

  it('a stray goes within an hour', async () => {
    const blob = cluster.putBlob(BYTES, 1);
    await root.run('strays');
    cluster.shards.set(`n0d1/${blob.blobId}/0`, cluster.shard('n0d0', blob, 0)!);
    await pass(1 / 24, 'strays');
    expect(cluster.shardsOf(blob.blobId)).toHaveLength(6);
  });

  it('strays that must be kept are not read, and are listed once', async () => {
    const blob = cluster.putBlob(BYTES, 1);
    cluster.shards.set(`n0d1/${blob.blobId}/0`, cluster.shard('n0d0', blob, 0)!);
    cluster.documents.set(DELETION_HOLD, 'true');
    const reads = countCalls('verifyShards');
    await root.run('strays');
    const lists = countCalls('listShards');
    await pass(2, 'strays');
    expect([reads.count, lists.count, cluster.shards.size]).toEqual([0, 0, 7]);
    cluster.documents.clear();
    await pass(1 / 24, 'strays');
    expect(cluster.shards.size).toBe(6);
  });
});

describe('while index-0 has no leader', () => {
  let hasLeader: boolean;

  beforeEach(async () => {
    hasLeader = false;
    cluster = new FakeCluster([]);
    const context = cluster.context();
    const queryIndex: typeof context.metadata.queryIndex = (group, name, args) =>
      group === 'index-0' && !hasLeader
        ? Promise.reject(new StoreError('UNAVAILABLE'))
        : context.metadata.queryIndex(group, name, args);
    const metadata = { ...context.metadata, queryIndex };
    root = await RealRoot.begin(cluster, [WIDE], { ...context, metadata });
  });

  const corrupt = (blob: BlobRef) => void (cluster.shard('n1d0', blob, 3)!.isCorrupt = true);
  const scrub = (blob: BlobRef) => {
    corrupt(blob);
    cluster.findings.push({ blobId: blob.blobId, pgId: 1, diskId: 'n1d0', shardIndex: 3 });
  };

  it.each([
    ['reconcile', DAY_MS, (blob: BlobRef) => cluster.dropShard(blob, 3)],
    ['verify', 0, corrupt],
    ['findings', DAY_MS, scrub],
  ])('%s serves the other index groups now, and index-0 later', async (job, ageMs, corrupt) => {
    const blobs = [0, 1].map((slot) => cluster.putBlob(BYTES, 1, { slot, ageMs }));
    const intact = () => blobs.map((blob) => cluster.intactSlots(blob, BYTES).length);
    blobs.forEach(corrupt);
    await root.restart('n1');
    await root.run('repair', job, 'repair');
    expect(intact()).toEqual([5, 6]);
    hasLeader = true;
    await root.run('repair', job, 'repair');
    expect(intact()).toEqual([6, 6]);
  });

  it('a verification neither ends nor reads the same shards again', async () => {
    for (const slot of [0, 1]) cluster.putBlob(BYTES, 1, { slot });
    hasLeader = true;
    await runJobs();
    hasLeader = false;
    await root.restart('n1');
    const reads = countCalls('verifyShards');
    await runJobs();
    expect(await runJobs()).toMatchObject({
      groupsUnverified: 1,
      verification: { finishedMs: null },
    });
    expect(reads.count).toBe(6);
    hasLeader = true;
    expect(await runJobs()).toMatchObject({
      groupsUnverified: 0,
      verification: { groupsDone: 1, groupsTotal: 1, blobs: 2 },
    });
  });
});
