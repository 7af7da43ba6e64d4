import { seededRandom } from '@azimuth/common';
import type { OutboxKind } from '@azimuth/records';

import type { CuratorContext } from '../src/curator-context';
import { collectGarbage } from '../src/garbage/collect-garbage';
import { restripeOutbox } from '../src/moves/restripe-outbox';
import { Backfills } from '../src/moves/run-backfills';
import { repairOutbox } from '../src/repair/repair-outbox';
import { RetrySchedule } from '../src/schedules/retry-schedule';
import { FakeCluster } from './fake-cluster';

const COPIES = {
  pgId: 1,
  profile: { k: 1, m: 2 },
  slots: ['n0d0', 'n2d0', 'n4d0'],
  isReduced: false,
};
const BYTES = seededRandom(3).bytes(200);
const MEMBERS = 4;

let cluster: FakeCluster;
let pagesRead: number;

beforeEach(() => {
  cluster = new FakeCluster([COPIES]);
  pagesRead = 0;
  cluster.gate = (call) => {
    if (call === 'ListOutbox') pagesRead += 1;
  };
});

/** Entries whose work is quickly done, because nothing references their blob. */
function addEntries(kind: OutboxKind, count: number, shardIndexes = [0]): void {
  const blob = cluster.putBlob(BYTES, 1, { isReferenced: false, slot: 0 });
  for (let n = 0; n < count; n += 1) cluster.addEntry(kind, blob, shardIndexes);
}

function worker(number: number): CuratorContext {
  const owns = (id: string) => Number(id.split('/').at(-1)) % MEMBERS === number;
  return {
    ...cluster.context(),
    share: { isLeader: number === 0, memberCount: () => MEMBERS, owns },
  };
}

const retries = (context: CuratorContext) => new RetrySchedule(context.clock, 0);

describe.each<[OutboxKind, (context: CuratorContext) => Promise<void>]>([
  ['repair', (context) => repairOutbox(context, retries(context))],
  ['restripe', (context) => restripeOutbox(context, retries(context))],
  ['garbage', collectGarbage],
])('four curators that share the %s outbox', (kind, run) => {
  it('each do a quarter of it, and a helper skips most of the rest', async () => {
    addEntries(kind, 2_048);
    cluster.nowMs += 600_000;
    const left: number[] = [];
    for (const number of [2, 0, 1, 3]) {
      await run(worker(number));
      left.push(cluster.outbox.length);
      // Two of the pages are those of the empty index groups. The whole outbox has 11.
      if (number === 2) expect(pagesRead).toBeLessThanOrEqual(2 + 6);
    }
    expect(left).toEqual([1_536, 1_024, 512, 0]);
  });
});

describe('a repair backlog that is larger than the queue', () => {
  it('is read twice, and not once for each queue', async () => {
    addEntries('repair', 2_000);
    const context = cluster.context();
    await repairOutbox(context, retries(context), 100);
    expect(cluster.outbox).toEqual([]);
    expect(pagesRead).toBeLessThanOrEqual(2 * (10 + 2));
  });

  it('still has its most endangered blobs done first', async () => {
    addEntries('repair', 300);
    addEntries('repair', 300, [0, 1]);
    const context = cluster.context();
    await repairOutbox(context, retries(context), 100);
    expect(cluster.outbox.map(({ shardIndexes }) => shardIndexes.length)).toEqual(
      new Array(300).fill(1),
    );
  });
});

it('the leader counts the repairs of all curators', async () => {
  addEntries('repair', 1_000);
  const context = worker(0);
  await repairOutbox(context, retries(context));
  expect(cluster.progress.backlog?.shards).toBe(1_000);
});

it('a move is made by the owner of its group, and the leader learns when it is stuck', async () => {
  const blob = cluster.putBlob(BYTES, 1);
  const shards = COPIES.slots.map((diskId, slot) => cluster.shard(diskId, blob, slot)!);
  for (const shard of shards) shard.isCorrupt = true;
  cluster.setGroup(1, { state: 'sealed', backfill: { slot: 0, targetDiskId: 'n0d1' } });
  const [leader, helper] = [worker(0), worker(1)];
  const [ofLeader, ofHelper] = [new Backfills(), new Backfills()];
  expect(ofLeader.due(leader)).toEqual([]);
  for (let attempt = 0; attempt < 3; attempt += 1)
    await ofHelper.due(helper)[0]!.run(helper.signal);
  for (const shard of shards) shard.isCorrupt = false;
  await ofLeader.retryStuck(leader);
  expect(ofLeader.stuck(leader)).toEqual([{ pgId: 1, blobs: 1 }]);
  await ofHelper.retryStuck(helper);
  await ofLeader.retryStuck(leader);
  expect([cluster.map.groups.get(1)!.backfill, cluster.documents.size]).toEqual([null, 0]);
});
