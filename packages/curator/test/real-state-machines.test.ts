import { seededRandom } from '@azimuth/common';
import {
  conversionObstacle,
  indexGroupOfSlot,
  planGroups,
  unconvertedGroups,
} from '@azimuth/placement';
import type { ClusterMap } from '@azimuth/placement';
import { indexSlotOfKey } from '@azimuth/records';
import type { BlobRef, MissingShards } from '@azimuth/records';
import { MemoryMetadataClient } from '@azimuth/testkit';

import type { CuratorContext } from '../src/curator-context';
import { collectGarbage } from '../src/garbage/collect-garbage';
import { backfillGroup, groupsToBackfill } from '../src/moves/backfill';
import { Conversion } from '../src/moves/convert-groups';
import { confirmDrainedDisks } from '../src/moves/leaving-disks';
import { reportUsage } from '../src/moves/report-usage';
import { restripeOutbox } from '../src/moves/restripe-outbox';
import { retireGroups, SealedGroups } from '../src/moves/retire-groups';
import { findMissingShards } from '../src/repair/find-missing-shards';
import { repairOutbox } from '../src/repair/repair-outbox';
import { RetrySchedule } from '../src/schedules/retry-schedule';
import { FakeCluster } from './fake-cluster';

const BUCKET_ID = '00112233445566778899aabbccddeeff';
const KEY = 'holiday/beach.jpg';
const BYTES = seededRandom(5).bytes(300_000);

/** The tasks against the real metadata state machines, with shards in memory. */
class Story {
  readonly cluster: FakeCluster;
  /** The nodes and disks as first built. The cluster map has their current state. */
  readonly #hardware: ClusterMap;
  readonly metadata: MemoryMetadataClient;
  readonly index: string;

  private constructor(metadata: MemoryMetadataClient, cluster: FakeCluster) {
    this.metadata = metadata;
    this.cluster = cluster;
    this.#hardware = cluster.map;
    const slot = indexSlotOfKey(BUCKET_ID, KEY);
    this.index = indexGroupOfSlot(slot, cluster.map.settings.indexGroups);
  }

  static async begin(): Promise<Story> {
    const cluster = new FakeCluster([]);
    const { clock } = cluster.context();
    const { settings } = cluster.map;
    const random = seededRandom(2);
    const story = new Story(
      await MemoryMetadataClient.create({ clock, random, settings }),
      cluster,
    );
    for (const { nodeId } of cluster.map.nodes.values()) await story.register(nodeId, 'i1');
    await story.plan();
    return story;
  }

  async register(nodeId: string, incarnation: string, lostDiskId?: string): Promise<void> {
    const { zone, host, bulkPort, rpcPort, adminPort } = this.#hardware.nodes.get(nodeId)!;
    const node = { nodeId, zone, host, bulkPort, rpcPort, adminPort, incarnation };
    const disks = [...this.#hardware.disks.values()]
      .filter((disk) => disk.nodeId === nodeId && disk.diskId !== lostDiskId)
      .map(({ diskId, capacityBytes }) => ({ diskId, capacityBytes, state: 'online' as const }));
    await this.metadata.root('RegisterNode', { node, disks });
    this.sync();
  }

  async setNode(nodeId: string, state: 'up' | 'down'): Promise<void> {
    await this.metadata.root('SetNodeState', { nodeId, incarnation: 'i1', state });
    this.sync();
  }

  /** Plans and applies placement group changes, as the root leader does. */
  async plan(): Promise<void> {
    const plan = planGroups(this.metadata.view.map(), {
      groupsPerKind: 6,
      groupsPerOutage: 2,
      oneZoneGroupsPerKind: 0,
      backfillsMax: 4,
      isSettled: true,
      nowMs: 0,
      nodeGraceMs: 900_000,
      drainedGroups: new Set(),
    });
    const groups = plan.open.map(({ group }) => group);
    if (groups.length > 0) await this.metadata.root('OpenGroups', { groups });
    for (const { pgId, isSealed } of plan.seal) {
      await this.metadata.root('SealGroup', { pgId, isSealed });
    }
    for (const { pgId, slot, targetDiskId } of plan.backfill) {
      await this.metadata.root('BeginBackfill', { pgId, slot, targetDiskId });
    }
    this.sync();
  }

  sync(): void {
    this.cluster.map = this.metadata.view.map();
  }

  context(): CuratorContext {
    const { metadata } = this;
    return { ...this.cluster.context(), metadata, view: metadata.view };
  }

  groupOf(isReduced: boolean): number {
    const groups = [...this.cluster.map.groups.values()];
    return groups.find((g) => g.profile.k > 1 && g.isReduced === isReduced)!.pgId;
  }

  async put(pgId: number, missing: readonly number[]): Promise<BlobRef> {
    const blob = this.cluster.putBlob(BYTES, pgId, { slot: indexSlotOfKey(BUCKET_ID, KEY) });
    for (const index of missing) this.cluster.dropShard(blob, index);
    await this.commit(blob, missing);
    return blob;
  }

  /** Commits a blob like a gateway, optionally one with the cluster map of `mapVersion`. */
  async commit(blob: BlobRef, missing: readonly number[] = [], mapVersion?: number): Promise<void> {
    const { blobId } = blob;
    const named: MissingShards[] = missing.length === 0 ? [] : [{ blobId, shardIndexes: missing }];
    await this.metadata.index(this.index, 'CommitVersion', {
      bucketId: BUCKET_ID,
      key: KEY,
      versioning: 'unversioned',
      draft: {
        key: KEY,
        sizeBytes: BYTES.length,
        etag: 'e',
        storageClass: 'STANDARD',
        owner: 'me',
        headers: {},
        userMetadata: {},
        checksum: null,
        tags: {},
        acl: null,
      },
      data: {
        inline: null,
        blobs: [blob],
        missing: named,
        ...(mapVersion === undefined ? {} : { mapVersion }),
      },
      precondition: null,
    });
  }

  /** Runs the planner and the curator until nothing is left to move. */
  async moveAll(): Promise<void> {
    for (let round = 0; round < 40; round += 1) {
      await this.plan();
      const groups = groupsToBackfill(this.context());
      if (groups.length === 0) return;
      for (const group of groups) await backfillGroup(this.context(), group);
      this.sync();
    }
    throw new Error('slots move without end');
  }

  async currentBlob(): Promise<BlobRef> {
    const args = { bucketId: BUCKET_ID, key: KEY, versionId: null, withBody: true };
    const version = await this.metadata.queryIndex(this.index, 'GetVersion', args);
    return version!.body!.blobs[0]!;
  }

  counts(): Promise<{ repairEntries: number; garbageEntries: number; restripeEntries: number }> {
    return this.metadata.queryIndex(this.index, 'CountOutbox', {});
  }

  retries(): RetrySchedule {
    return new RetrySchedule(this.context().clock, 0);
  }
}

describe('the tasks on the real state machines', () => {
  it('repair what a commit names as missing, and what a comparison of listings finds', async () => {
    const story = await Story.begin();
    const blob = await story.put(story.groupOf(false), [3]);
    await repairOutbox(story.context(), story.retries());
    expect(story.cluster.intactSlots(blob, BYTES)).toHaveLength(6);
    expect(await story.counts()).toMatchObject({ repairEntries: 0, missingShards: 0 });

    for (const index of [0, 5]) story.cluster.dropShard(blob, index);
    await findMissingShards(story.context(), story.cluster.map.groups.get(blob.pgId)!);
    expect(await story.counts()).toMatchObject({ repairEntries: 1, missingShards: 2 });
    await repairOutbox(story.context(), story.retries());
    expect(story.cluster.intactSlots(blob, BYTES)).toHaveLength(6);
    expect(await story.counts()).toMatchObject({ repairEntries: 0, missingShards: 0 });
  });

  it('take a blob written during a zone outage back to full protection, and its traces away', async () => {
    const story = await Story.begin();
    for (const nodeId of ['n0', 'n1']) await story.setNode(nodeId, 'down');
    await story.plan();
    const old = await story.put(story.groupOf(true), []);
    expect(old.profile).toEqual({ k: 2, m: 2 });
    expect(await story.counts()).toMatchObject({ restripeEntries: 1 });
    await restripeOutbox(story.context(), story.retries());
    expect((await story.currentBlob()).blobId).toBe(old.blobId);

    for (const nodeId of ['n0', 'n1']) await story.register(nodeId, 'i2');
    await story.plan();
    await restripeOutbox(story.context(), story.retries());
    const blob = await story.currentBlob();
    expect(blob).toMatchObject({ profile: { k: 4, m: 2 }, isReduced: false });
    expect(story.cluster.intactSlots(blob, BYTES)).toHaveLength(6);
    expect(await story.counts()).toMatchObject({ restripeEntries: 0, garbageEntries: 1 });

    story.cluster.nowMs += 600_001;
    await collectGarbage(story.context());
    expect(story.cluster.shardsOf(old.blobId)).toEqual([]);
    expect(story.cluster.shardsOf(blob.blobId)).toHaveLength(6);
    expect(await story.counts()).toMatchObject({ garbageEntries: 0 });
  });

  it('collect an overwritten blob, and never the one that replaced it', async () => {
    const story = await Story.begin();
    const first = await story.put(story.groupOf(false), []);
    const second = await story.put(story.groupOf(false), []);
    story.cluster.nowMs += 600_001;
    await collectGarbage(story.context());
    expect(story.cluster.shardsOf(first.blobId)).toEqual([]);
    expect(story.cluster.shardsOf(second.blobId)).toHaveLength(6);
  });

  it('move every slot off a lost disk', async () => {
    const story = await Story.begin();
    const blobs = new Map<number, BlobRef>();
    const blob = await story.put(story.groupOf(false), []);
    blobs.set(blob.pgId, blob);
    await story.register('n0', 'i2', 'n0d0');
    expect(story.cluster.map.disks.get('n0d0')?.state).toBe('lost');
    await story.moveAll();
    const used = [...story.cluster.map.groups.values()].flatMap(({ slots }) => slots);
    expect(used).not.toContain('n0d0');
    expect(story.cluster.intactSlots(blob, BYTES)).toHaveLength(6);
  });

  it('leave no blob behind whose writer did not know that the slot moves', async () => {
    const story = await Story.begin();
    const { metadata, cluster } = story;
    const held = [...cluster.map.groups.values()].find(
      ({ slots, profile }) => profile.k > 1 && slots.includes('n0d0'),
    )!;
    const early = cluster.putBlob(BYTES, held.pgId, { slot: indexSlotOfKey(BUCKET_ID, KEY) });
    const late = cluster.putBlob(BYTES, held.pgId, { slot: indexSlotOfKey(BUCKET_ID, KEY) });
    const { version } = cluster.map;
    const intent = { scope: 'disk', name: 'n0d0', kind: 'drain', others: [] } as const;
    await metadata.root('SetIntent', intent);
    // The scan sees a commit from before the placement group fence. The other gateway stalls.
    await story.plan();
    await story.commit(early, [], version);
    await story.moveAll();
    expect(cluster.intactSlots(early, BYTES)).toHaveLength(6);
    await expect(story.commit(late, [], version)).rejects.toThrow('QUORUM_NOT_REACHED');
    // The rejected blob is garbage at once, and the blob it would have replaced remains.
    const [resolved] = await metadata.queryIndex(story.index, 'ResolveBlobs', {
      blobIds: [early.blobId],
    });
    expect(resolved?.blob.blobId).toBe(early.blobId);
    await story.commit(late, [], cluster.map.version);
  });

  it('drain a disk, and let it go only when a write that came too late is safe elsewhere too', async () => {
    const story = await Story.begin();
    const { metadata, cluster } = story;
    const disk = { diskId: 'n0d0' };
    const held = [...cluster.map.groups.values()].find(
      ({ slots, profile }) => profile.k > 1 && slots.includes(disk.diskId),
    )!;
    const slot = held.slots.indexOf(disk.diskId);
    const blob = await story.put(held.pgId, []);
    // A gateway has chosen the group, and will commit when the slot has long moved.
    const late = cluster.putBlob(BYTES, held.pgId, { slot: indexSlotOfKey(BUCKET_ID, KEY) });
    const intent = { scope: 'disk', name: disk.diskId, others: [] } as const;
    await metadata.root('SetIntent', { ...intent, kind: 'drain' });
    await expect(metadata.root('RemoveDisk', disk)).rejects.toThrow('INVALID_ARGUMENT');
    await story.moveAll();
    expect(cluster.map.groups.get(held.pgId)!.slots[slot]).toBe('n0d1');
    expect(cluster.intactSlots(blob, BYTES)).toHaveLength(6);

    // The backfill scan saw the late blob as unreferenced.
    cluster.references.delete(late.blobId);
    cluster.dropShard(late, slot);
    await story.commit(late, [], cluster.map.version);
    expect(cluster.intactSlots(late, BYTES)).toHaveLength(5);
    await confirmDrainedDisks(story.context());
    await expect(metadata.root('RemoveDisk', disk)).rejects.toThrow('INVALID_ARGUMENT');
    await repairOutbox(story.context(), story.retries());
    expect(cluster.intactSlots(late, BYTES)).toHaveLength(6);

    story.cluster.nowMs += 60_001;
    await confirmDrainedDisks(story.context());
    // The node restarts without the disk.
    await story.register('n0', 'i2', disk.diskId);
    await metadata.root('RemoveDisk', disk);
    expect(metadata.view.map().disks.has(disk.diskId)).toBe(false);
    expect(metadata.view.map().intents?.size).toBe(0);
    story.sync();
    expect(cluster.intactSlots(late, BYTES)).toHaveLength(6);
  });
});

describe('a change of the profile', () => {
  const NARROW = { k: 2, m: 1 };

  async function changed() {
    const story = await Story.begin();
    const old = await story.put(story.groupOf(false), []);
    await story.metadata.root('SetErasureProfile', { profile: NARROW });
    await story.plan();
    const conversion = new Conversion(story.context().clock);
    const convert = async (): Promise<void> => {
      await conversion.run(story.context(), story.retries());
      story.sync();
    };
    return { story, old, convert, left: () => unconvertedGroups(story.cluster.map).length };
  }

  function fillDisks({ metadata }: Story, diskIds: readonly string[], share: number) {
    const diskBytes = diskIds.map((diskId): [string, number] => [diskId, Math.floor(share * 1e12)]);
    return metadata.root('ReportUsage', { slotBytes: [], diskBytes });
  }

  it.each([
    [{ k: 5, m: 1 }, 'the loss of a zone'],
    [{ k: 16, m: 8 }, 'too few disks'],
    [{ k: 1, m: 2 }, 'plain copies'],
  ])('to %j is refused', async (profile, reason) => {
    const { metadata } = await Story.begin();
    await expect(metadata.root('SetErasureProfile', { profile })).rejects.toMatchObject({
      detail: { reason: expect.stringContaining(reason) as string },
    });
  });

  it('converts the stored blobs, and removes an old group only when it has no shard', async () => {
    const { story, old, convert, left } = await changed();
    await convert();
    const blob = await story.currentBlob();
    expect([blob.profile, left()]).toEqual([NARROW, 0]);
    expect(story.cluster.intactSlots(blob, BYTES)).toHaveLength(3);

    const sealed = new SealedGroups();
    await retireGroups(story.context(), sealed);
    story.cluster.nowMs += 14 * 3_600_000;
    await retireGroups(story.context(), sealed);
    expect(story.metadata.view.map().groups.has(old.pgId)).toBe(true);
    await collectGarbage(story.context());
    story.cluster.nowMs += 10 * 60_000;
    await retireGroups(story.context(), sealed);
    expect(story.metadata.view.map().groups.has(old.pgId)).toBe(false);
    expect(story.cluster.intactSlots(blob, BYTES)).toHaveLength(3);
  });

  it('does not count a group as done while one of its blobs cannot be read', async () => {
    const { story, old, convert, left } = await changed();
    for (const index of [0, 1, 2]) story.cluster.dropShard(old, index);
    await convert();
    expect([(await story.currentBlob()).blobId, left()]).toEqual([old.blobId, 1]);
  });

  it.each(['before it begins', 'while it lists a group'])(
    'waits when the disks get nearly full %s, and continues when there is free space',
    async (when) => {
      const { story, old, left } = await changed();
      const fill = (share: number) => fillDisks(story, [...story.cluster.map.disks.keys()], share);
      const context = story.context();
      const conversion = new Conversion(context.clock);
      if (when === 'before it begins') await fill(0.96);
      const queryIndex = story.metadata.queryIndex.bind(story.metadata);
      const lookUp = jest
        .spyOn(story.metadata, 'queryIndex')
        .mockImplementation(async (...args) => {
          await fill(0.96);
          return queryIndex(...args);
        });
      await conversion.run(context, story.retries());
      lookUp.mockRestore();
      expect((await story.currentBlob()).blobId).toBe(old.blobId);
      expect(conversionObstacle(context.view.map())).toMatch(
        /^the disk n\dd\d of n\d is over 95 % full$/,
      );

      await fill(0.94);
      story.cluster.nowMs += 60_000;
      await conversion.run(context, story.retries());
      story.sync();
      expect([(await story.currentBlob()).profile, left()]).toEqual([NARROW, 0]);
    },
  );

  it('continues beside disks that are nearly full, because only it can empty them', async () => {
    const { story, convert, left } = await changed();
    const { groups, disks } = story.cluster.map;
    const { slots } = [...groups.values()].findLast(({ profile }) => profile.k === NARROW.k)!;
    await fillDisks(
      story,
      [...disks.keys()].filter((diskId) => !slots.includes(diskId)),
      0.96,
    );
    await convert();
    const { pgId } = await story.currentBlob();
    expect([new Set(groups.get(pgId)?.slots), left()]).toEqual([new Set(slots), 0]);
  });

  it('learns that a disk has free space again, however little has changed', async () => {
    const { story } = await changed();
    await fillDisks(story, [...story.cluster.map.disks.keys()], 0.953);
    const usageOf = () => Promise.resolve({ usedBytes: 0.946e12, pgIds: [], groupBytes: [] });
    const context = story.context();
    await reportUsage({ ...context, control: { usageOf } });
    expect(conversionObstacle(context.view.map())).toBeNull();
  });

  it('does not look at old shards again each hour', async () => {
    const { story, convert } = await changed();
    story.cluster.nowMs += 14 * 3_600_000;
    await convert();
    story.cluster.nowMs += 2 * 3_600_000;
    const lookUp = jest.spyOn(story.metadata, 'queryIndex');
    await convert();
    expect(lookUp).not.toHaveBeenCalled();
  });

  it('converts an upload that commits after its group was done', async () => {
    const { story, old, convert } = await changed();
    await convert();
    await story.put(old.pgId, []);
    story.cluster.nowMs += 3_600_000;
    await convert();
    expect((await story.currentBlob()).profile).toEqual(NARROW);
  });

  it('can be taken back: the old groups take blobs again, and cannot be removed', async () => {
    const { story, old, convert } = await changed();
    await convert();
    await story.metadata.root('SetErasureProfile', { profile: old.profile });
    const removal = story.metadata.root('RemoveGroup', { pgId: old.pgId });
    await expect(removal).rejects.toThrow('INVALID_ARGUMENT');
    await story.plan();
    expect(story.cluster.map.groups.get(old.pgId)).not.toHaveProperty('isConverted');
    await convert();
    expect((await story.currentBlob()).profile).toEqual(old.profile);
  });
});
