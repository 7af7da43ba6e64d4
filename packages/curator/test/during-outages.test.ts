import { seededRandom, StoreError } from '@azimuth/common';

import type { CuratorContext } from '../src/curator-context';
import { collectGarbage } from '../src/garbage/collect-garbage';
import { PartialDeletions } from '../src/garbage/partial-deletions';
import { backfillGroup } from '../src/moves/backfill';
import { settleDeferredFences } from '../src/moves/deferred-fences';
import { FakeCluster } from './fake-cluster';

const BYTES = seededRandom(5).bytes(3_000);
const GRACE_MS = 600_000;
const slots = ['n0d0', 'n1d0', 'n2d0', 'n3d0', 'n4d0', 'n5d0'];

let cluster: FakeCluster;
beforeEach(() => {
  cluster = new FakeCluster([{ pgId: 1, profile: { k: 4, m: 2 }, slots, isReduced: false }]);
});

describe('garbage collection while a zone is down', () => {
  let partial: PartialDeletions;
  const collect = () => collectGarbage(cluster.context(), partial);

  function addGarbage(): string {
    const blob = cluster.putBlob(BYTES, 1, { isReferenced: false, slot: 0 });
    cluster.addEntry('garbage', blob);
    cluster.nowMs += GRACE_MS;
    return blob.blobId;
  }

  beforeEach(() => {
    partial = new PartialDeletions();
    for (const nodeId of ['n0', 'n1']) cluster.setNode(nodeId, 'down');
  });

  it('frees the reachable disks at once, and each other disk when it returns', async () => {
    const blobId = addGarbage();
    await collect();
    expect([cluster.shardsOf(blobId).length, cluster.outbox.length]).toEqual([2, 1]);
    cluster.setNode('n0', 'up');
    await collect();
    expect([cluster.shardsOf(blobId).length, cluster.outbox.length]).toEqual([1, 1]);
    cluster.setNode('n1', 'up');
    await collect();
    expect([cluster.shardsOf(blobId).length, cluster.outbox.length]).toEqual([0, 0]);
  });

  it('repeats a deletion that failed, and none that succeeded', async () => {
    let deletions = 0;
    cluster.gate = (call) => {
      if (call === 'deleteShard' && (deletions += 1) === 1) throw new StoreError('TIMEOUT');
    };
    for (let blobs = 0; blobs < 3; blobs += 1) {
      addGarbage();
      await collect();
    }
    expect([deletions, cluster.shards.size]).toEqual([4 * (3 + 1), 2 * 3]);
  });

  it('stops waiting for disks that are lost', async () => {
    addGarbage();
    await collect();
    for (const diskId of ['n0d0', 'n1d0']) cluster.setDisk(diskId, 'lost');
    await collect();
    expect(cluster.outbox).toEqual([]);
  });
});

describe('a move while index-0 has no leader', () => {
  function leaderless(): CuratorContext {
    const context = cluster.context();
    const { metadata } = context;
    const refuse = () => Promise.reject(new StoreError('UNAVAILABLE'));
    const index: typeof metadata.index = (group, name, args) =>
      group === 'index-0' ? refuse() : metadata.index(group, name, args);
    const queryIndex: typeof metadata.queryIndex = (group, name, args) =>
      group === 'index-0' ? refuse() : metadata.queryIndex(group, name, args);
    return { ...context, metadata: { ...metadata, index, queryIndex } };
  }

  function move(): Promise<number> {
    cluster.setGroup(1, { backfill: { slot: 0, targetDiskId: 'n0d1' } });
    return backfillGroup(leaderless(), cluster.map.groups.get(1)!);
  }

  it('rebuilds a lost disk for all index groups, past the remains of an aborted write', async () => {
    const blobs = [0, 1, 2].map((slot) => cluster.putBlob(BYTES, 1, { slot }));
    const aborted = cluster.putBlob(BYTES, 1, { slot: 0, isReferenced: false });
    for (const index of [1, 2]) cluster.dropShard(aborted, index);
    cluster.setDisk('n0d0', 'lost');
    await move();
    expect(cluster.map.groups.get(1)!.slots[0]).toBe('n0d1');
    for (const blob of blobs) expect(cluster.intactSlots(blob, BYTES)).toHaveLength(6);
  });

  it('waits for a blob that an unreachable disk would make decodable', async () => {
    cluster.dropShard(cluster.putBlob(BYTES, 1, { slot: 0 }), 1);
    cluster.setDisk('n0d0', 'lost');
    cluster.setNode('n5', 'down');
    expect(await move()).toBe(1);
  });

  it('finds the blob of a late writer once the fence can be set', async () => {
    cluster.setDisk('n0d0', 'lost');
    await move();
    await expect(settleDeferredFences(leaderless())).rejects.toThrow('UNAVAILABLE');
    const blob = cluster.putBlob(BYTES, 1, { slot: 0 });
    cluster.dropShard(blob, 0);
    await settleDeferredFences(cluster.context());
    expect(cluster.outbox).toMatchObject([{ kind: 'repair', blob, shardIndexes: [0] }]);
    expect(cluster.documents.size).toBe(0);
  });

  it('waits for the fence when no disk of the group has failed', async () => {
    await expect(move()).rejects.toThrow('UNAVAILABLE');
  });
});
