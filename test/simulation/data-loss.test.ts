/** A loss beyond the parity, with the real state machines, planner, curator jobs and operations. */
import { callOperation } from '@azimuth/admin';
import type { ClusterAccess, StepOf } from '@azimuth/admin';
import { seededRandom } from '@azimuth/common';
import { DEFAULT_GROUP_PLAN_OPTIONS, isLossAccepted, planGroups } from '@azimuth/placement';
import type { StorageNodeEntry } from '@azimuth/placement';
import { indexSlotOfKey, plainAttributes } from '@azimuth/records';
import type { BlobRef, IndexCommands, VersionDraft } from '@azimuth/records';
import { MemoryMetadataClient } from '@azimuth/testkit';

import { accessTo, BUCKET_ID as bucketId } from '../../packages/admin/test/memory-cluster';
import { collectGarbage } from '../../packages/curator/src/garbage/collect-garbage';
import { collectStrays } from '../../packages/curator/src/garbage/collect-strays';
import { backfillGroup } from '../../packages/curator/src/moves/backfill';
import { resolveBlobs } from '../../packages/curator/src/outbox';
import { findMissingShards } from '../../packages/curator/src/repair/find-missing-shards';
import { repairOutbox } from '../../packages/curator/src/repair/repair-outbox';
import { verifyGroups } from '../../packages/curator/src/repair/verify-groups';
import { RetrySchedule } from '../../packages/curator/src/schedules/retry-schedule';
import { recheckLost } from '../../packages/curator/src/shards/recheck-lost';
import { FakeCluster } from '../../packages/curator/test/fake-cluster';

const BYTES = seededRandom(5).bytes(3_000);
const INDEX = 'index-0';
const tracking = { account: 'me', author: 'me', hasWindow: true };

function draftOf(key: string, sizeBytes = BYTES.length): VersionDraft {
  return { ...plainAttributes('me'), key, sizeBytes, etag: 'e', checksum: null };
}

/** One 2+1 placement group on the disks a1, b1 and c1. Each zone has one node with its name. */
class Story {
  readonly disks: FakeCluster;
  readonly metadata: MemoryMetadataClient;

  private constructor(disks: FakeCluster, metadata: MemoryMetadataClient) {
    this.disks = disks;
    this.metadata = metadata;
  }

  static async begin(applyVersion = 28): Promise<Story> {
    const disks = new FakeCluster([]);
    const { clock, random } = disks.context();
    const profile = { k: 2, m: 1 };
    const settings = {
      ...disks.map.settings,
      erasureProfile: profile,
      indexGroups: 1,
      applyVersion,
    };
    const metadata = await MemoryMetadataClient.create({ clock, random, settings });
    Object.defineProperty(disks, 'map', { get: () => metadata.view.map() });
    const story = new Story(disks, metadata);
    for (const zone of settings.zones) await story.start(zone, `${zone}1`);
    const groups = [{ profile, slots: ['a1', 'b1', 'c1'], isReduced: false }];
    await metadata.root('OpenGroups', { groups });
    const bucket = { bucketId, name: 'photos', owner: 'me', configurations: {} };
    await metadata.root('CreateBucket', { ...bucket, versioning: 'enabled' });
    return story;
  }

  get group() {
    return this.disks.map.groups.get(1)!;
  }

  get context() {
    return { ...this.disks.context(), metadata: this.metadata, view: this.metadata.view };
  }

  /** Starts the node of a zone with these disks. Its other disks are lost. */
  async start(zone: string, ...diskIds: string[]): Promise<void> {
    const ports = { host: 'h', bulkPort: 1, rpcPort: 2, adminPort: 3 };
    await this.metadata.root('RegisterNode', {
      node: { ...ports, nodeId: zone, zone, incarnation: 'i' },
      disks: diskIds.map((diskId) => ({ diskId, capacityBytes: 1e12, state: 'online' })),
    });
  }

  async stop(nodeId: string): Promise<void> {
    await this.metadata.root('SetNodeState', { nodeId, incarnation: 'i', state: 'down' });
  }

  async replaceTwoDisks(): Promise<void> {
    await this.start('a', 'a2');
    await this.start('b', 'b2');
  }

  data(key: string) {
    const blob = this.disks.putBlob(BYTES, 1, { slot: indexSlotOfKey(bucketId, key) });
    return { inline: null, blobs: [blob], missing: [], mapVersion: this.disks.map.version };
  }

  async put(key: string, more: Partial<IndexCommands['CommitVersion']['args']> = {}) {
    const data = this.data(key);
    const args = { bucketId, key, draft: draftOf(key), data, precondition: null };
    const commit = await this.metadata.index(INDEX, 'CommitVersion', {
      ...args,
      versioning: 'enabled',
      ...more,
    });
    return { ...commit, blob: data.blobs[0]! };
  }

  async remove(key: string, versionId: string, more = {}): Promise<void> {
    const args = { bucketId, key, versionId, owner: 'me', precondition: null, ...more };
    await this.metadata.index(INDEX, 'DeleteVersion', { ...args, versioning: 'enabled' });
  }

  /** Uploads two parts, and returns the function that completes the upload. */
  async upload(key: string) {
    const at = { bucketId, key, uploadId: 'u' };
    const upload = { ...at, ...plainAttributes('me'), checksumAlgorithm: null, checksumType: null };
    await this.metadata.index(INDEX, 'CreateUpload', { upload });
    const parts = [1, 2].map((partNumber) => ({ partNumber, etag: 'e' }));
    for (const each of parts) {
      const part = { ...each, sizeBytes: BYTES.length, checksum: null };
      await this.metadata.index(INDEX, 'CommitPart', { ...at, part, data: this.data(key) });
    }
    const args = { ...at, parts, draft: draftOf(key, 2 * BYTES.length), precondition: null };
    return () => this.metadata.index(INDEX, 'CompleteUpload', { ...args, versioning: 'enabled' });
  }

  async accept(yes = true) {
    const { clock, control } = this.context;
    const verifyShard = async (node: StorageNodeEntry, diskId: string, shard: never) =>
      (await control.verifyShards(node, diskId, [shard]))[0];
    const cluster: ClusterAccess = {
      ...accessTo(this.metadata, clock),
      storage: { verifyShard } as never,
    };
    const listed: StepOf<'AcceptLoss'>[] = [];
    const onProgress = (steps: readonly StepOf<'AcceptLoss'>[]) => void listed.push(...steps);
    return { ...(await callOperation(cluster, 'AcceptLoss', { yes }, { onProgress })), listed };
  }

  async plan(): Promise<void> {
    const options = { ...DEFAULT_GROUP_PLAN_OPTIONS, isSettled: false, nowMs: 0 };
    const plan = planGroups(this.disks.map, { ...options, drainedGroups: new Set() });
    for (const { pgId, slot, targetDiskId } of plan.backfill)
      await this.metadata.root('BeginBackfill', { pgId, slot, targetDiskId });
  }

  /** Runs the planner and the curator. Returns the number of blobs that still wait for repair. */
  async heal(): Promise<number> {
    const { context } = this;
    for (let round = 0; round < this.group.slots.length; round += 1) {
      await this.plan();
      await backfillGroup(context, this.group).catch(() => null);
    }
    await findMissingShards(context, this.group);
    await repairOutbox(context, new RetrySchedule(context.clock, 0));
    await verifyGroups(context);
    return (await this.metadata.queryIndex(INDEX, 'CountOutbox', {})).repairEntries;
  }

  async isMarked({ blobId }: BlobRef): Promise<boolean> {
    const [found] = await this.metadata.queryIndex(INDEX, 'ResolveBlobs', { blobIds: [blobId] });
    return found?.isLost === true;
  }
}

let story: Story;
beforeEach(async () => {
  story = await Story.begin();
});

describe('accepting a loss', () => {
  it('lets the slots move and the disks go, which nothing does without it', async () => {
    const { blob, versionId } = await story.put('cat');
    await story.replaceTwoDisks();
    expect(await story.accept(false)).toMatchObject({ versions: 1, placementGroups: 1 });
    await story.heal();
    expect([story.group.slots, await story.isMarked(blob)]).toEqual([['a1', 'b1', 'c1'], false]);

    await story.accept();
    expect([await story.heal(), story.group.slots]).toEqual([0, ['a2', 'b2', 'c1']]);
    for (const diskId of ['a1', 'b1']) await story.metadata.root('RemoveDisk', { diskId });
    expect(await story.accept()).toMatchObject({ versions: 1, acceptedBefore: 1 });
    expect(story.disks.intactSlots(blob, BYTES)).toEqual([2]);

    await story.remove('cat', versionId);
    story.disks.nowMs += 700_000;
    await collectGarbage(story.context);
    expect([story.disks.intactSlots(blob, BYTES), (await story.accept()).versions]).toEqual([
      [],
      0,
    ]);
  });

  it('lists every kind of version once, keeps locks, and completes no upload with a lost part', async () => {
    const retention = { mode: 'COMPLIANCE', untilMs: 2 * story.disks.nowMs } as const;
    const locked = await story.put('locked', { draft: { ...draftOf('locked'), retention } });
    await story.remove('deleted', (await story.put('deleted')).versionId, { tracking });
    const { versionId, sequence } = await story.put('rewound');
    const source = { versionId, sequence, serial: null };
    const keys = [{ key: 'rewound', currentSequence: sequence, source }];
    await story.metadata.index(INDEX, 'RewindKeys', {
      bucketId,
      rewindMs: 1,
      tracking,
      versioning: 'enabled',
      keys,
    });
    const [completeEarly, completeLate] = [await story.upload('parts'), await story.upload('open')];
    await completeEarly();
    await story.replaceTwoDisks();
    const { listed } = await story.accept();
    expect(listed.map(({ key, state, isLocked }) => `${key} ${state} ${isLocked}`).sort()).toEqual([
      'deleted kept false',
      'locked current true',
      'open part false',
      'open part false',
      'parts current false',
      'rewound current false',
      'rewound noncurrent false',
    ]);
    await expect(completeLate()).rejects.toThrow('PART_NOT_FOUND');
    await expect(story.remove('locked', locked.versionId)).rejects.toThrow('OBJECT_LOCKED');
  });

  it('finds blobs of which no disk has a shard, over several pages', async () => {
    for (let index = 0; index < 1_001; index += 1) await story.put(`key-${index}`);
    await story.replaceTwoDisks();
    await story.start('c', 'c2');
    expect(await story.accept()).toMatchObject({ versions: 1_001 });
    expect([await story.heal(), story.group.slots]).toEqual([0, ['a2', 'b2', 'c2']]);
  });

  it('gives up a disk that is unreachable only when the operator has', async () => {
    await story.put('cat');
    await story.start('a', 'a2');
    await story.stop('b');
    expect(await story.accept()).toMatchObject({
      versions: 0,
      placementGroups: 0,
      awaitedDisks: [{ diskId: 'b1', nodeId: 'b' }],
    });
    await story.metadata.root('SetIntent', {
      scope: 'node',
      name: 'b',
      kind: 'replace',
      others: [],
    });
    expect(await story.accept()).toMatchObject({
      versions: 1,
      placementGroups: 1,
      awaitedDisks: [],
    });
  });

  it('is revoked when a node that was only cut off returns without a restart', async () => {
    await story.start('a', 'a2');
    await story.stop('b');
    await story.metadata.root('SetIntent', {
      scope: 'node',
      name: 'b',
      kind: 'replace',
      others: [],
    });
    await story.accept();
    expect(story.group.acceptedLoss).toEqual(['a1', 'b1']);
    await story.metadata.root('SetNodeState', { nodeId: 'b', incarnation: 'i', state: 'up' });
    expect(story.group.acceptedLoss).toBeUndefined();
  });

  it('keeps what an interrupted rebuild has saved, also while its target is unreachable', async () => {
    const [saved, lost] = [await story.put('saved'), await story.put('lost')];
    await story.start('a', 'a2');
    await story.plan();
    story.disks.shards.set(`a2/${saved.blob.blobId}/0`, story.disks.shard('a1', saved.blob, 0)!);
    await story.start('b', 'b2');
    await story.stop('a');
    expect(await story.accept()).toMatchObject({ versions: 0, unreachableBlobs: 2 });
    expect(isLossAccepted(story.disks.map, story.group)).toBe(false);
    await story.start('a', 'a2');
    expect((await story.accept()).listed).toMatchObject([{ versionId: lost.versionId }]);
    expect(await story.heal()).toBe(0);
    expect(story.disks.intactSlots(saved.blob, BYTES)).toEqual([0, 1, 2]);
  });

  it('frees a rebuild that one damaged blob has blocked', async () => {
    await story.put('whole');
    story.disks.dropShard((await story.put('damaged')).blob, 1);
    await story.start('a', 'a2');
    expect([await story.heal(), story.group.slots[0]]).toEqual([1, 'a1']);
    expect((await story.accept()).listed).toMatchObject([{ key: 'damaged' }]);
    expect([await story.heal(), story.group.slots[0]]).toEqual([0, 'a2']);
  });

  it('is refused while a metadata node may run 1.0', async () => {
    await expect((await Story.begin(27)).accept()).rejects.toThrow('older release');
  });
});

describe('a disk that returns after its loss was accepted', () => {
  let blob: BlobRef;
  beforeEach(async () => {
    ({ blob } = await story.put('cat'));
    story.disks.nowMs += 3_600_000;
    await story.replaceTwoDisks();
    await story.accept();
  });

  it('brings its blobs back to full protection', async () => {
    await story.heal();
    await story.start('a', 'a1', 'a2');
    await collectStrays(story.context, story.group, 'a1');
    expect([await story.heal(), await story.isMarked(blob)]).toEqual([0, false]);
    expect(story.disks.intactSlots(blob, BYTES)).toEqual([0, 1, 2]);
  });

  it('has its blobs moved out of a group that was emptied without them', async () => {
    await story.start('a', 'a1');
    const { context, group, disks, metadata } = story;
    const emptied = { ...group, zone: 'a', state: 'sealed', interim: 'emptied' } as const;
    const view = { map: () => ({ ...disks.map, groups: new Map([[1, emptied]]) }) } as never;
    await recheckLost({ ...context, view }, await resolveBlobs(context, [{ blob }]));
    expect(await metadata.queryIndex(INDEX, 'CountOutbox', {})).toMatchObject({
      restripeEntries: 1,
    });
  });

  it('clears the marks also when no shard is missing, and its next loss needs a new acceptance', async () => {
    await story.start('a', 'a1');
    await story.start('b', 'b1');
    expect([await story.heal(), await story.isMarked(blob)]).toEqual([0, false]);
    await story.replaceTwoDisks();
    expect(isLossAccepted(story.disks.map, story.group)).toBe(false);
  });
});
