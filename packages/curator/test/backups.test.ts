import {
  BackupCatalog,
  BACKUPS_MAX,
  MINUTE_MS,
  newestOnDisks,
  ObjectKeys,
} from '@azimuth/cluster-client';
import type { DiskStore } from '@azimuth/cluster-client';
import { seededRandom, StoreError, systemFiles, systemNetwork } from '@azimuth/common';
import {
  fieldsExcept,
  indexGroupOfKey,
  indexSlotOfKey,
  newBlobId,
  plainAttributes,
} from '@azimuth/records';
import type { BlobRef, SnapshotRequest } from '@azimuth/records';
import { MemoryMetadataClient, TEST_ROOT_KEY } from '@azimuth/testkit';

import { BackupHolds } from '../src/backups/backup-holds';
import { retainedBackups } from '../src/backups/backup-plan';
import { runBackups } from '../src/backups/run-backups';
import { watchBackups } from '../src/backups/watch-backups';
import type { CuratorContext } from '../src/curator-context';
import { collectGarbage } from '../src/garbage/collect-garbage';
import { collectOrphans, OrphanCandidates } from '../src/garbage/collect-orphans';
import { collectStrays } from '../src/garbage/collect-strays';
import { GarbageAges } from '../src/garbage/garbage-ages';
import { FakeCluster, START_MS } from './fake-cluster';

const SLOTS = ['n0d0', 'n2d0', 'n4d0', 'n1d0', 'n3d0', 'n5d0'];
const BYTES = seededRandom(9).bytes(4_000);
/** One file with the content "123456789". */
const FILE = { id: 'f'.repeat(24), name: 'table', sizeBytes: 9, checksum: 0xe3069283 };
const configuration = { voters: ['memory'], outgoing: null, learners: [] };

/** The shards and outboxes of a fake cluster, a real `root`, and disks in memory. */
async function begin() {
  const cluster = new FakeCluster([
    { pgId: 1, profile: { k: 4, m: 2 }, slots: SLOTS, isReduced: false },
  ]);
  const fake = cluster.context();
  const { clock, random } = fake;
  const real = await MemoryMetadataClient.create({ clock, random, settings: cluster.map.settings });
  const disks = new Map([...cluster.map.disks.keys()].map((id) => [id, new Map<string, Buffer>()]));
  for (const node of cluster.map.nodes.values()) {
    const entry = { diskId: `${node.nodeId}d0`, capacityBytes: 1e6, state: 'online' } as const;
    await real.root('RegisterNode', {
      node: fieldsExcept(node, new Set(['state'])) as never,
      disks: [entry],
    });
  }
  const world = {
    logIndex: 1,
    isFull: false,
    failingDisk: '',
    lent: [] as string[],
    onLend: (): unknown => null,
  };
  const callNode = async (_: string, { step }: SnapshotRequest) => {
    if (step.action !== 'lend') return Buffer.from('123456789');
    // S1: a lagging replica must not serve the snapshot.
    expect(step.indexMin).toBe(step.group === 'root' ? 1 : world.logIndex);
    world.lent.push(step.group);
    await world.onLend();
    const snapshot = { index: 1, term: 1, configuration, files: [FILE] };
    return { snapshot, mapVersion: real.view.map().version };
  };
  const storeOf = (diskId: string): DiskStore => {
    const objects = disks.get(diskId)!;
    const space = { usedBytes: objects.size, roomBytes: 1e6, isNearlyFull: world.isFull };
    return {
      ...space,
      diskId,
      name: diskId,
      list: () => Promise.resolve([...objects.keys()]),
      read: (name) => Promise.resolve(objects.get(name) ?? null),
      write: (name, bytes) =>
        world.isFull || world.failingDisk === diskId
          ? Promise.reject(new StoreError('DISK_FULL'))
          : Promise.resolve(void objects.set(name, bytes)),
      remove: (name) => Promise.resolve(void objects.delete(name)),
    };
  };
  const access = { metadata: real, view: real.view };
  const { root } = real;
  const queryRoot: typeof real.queryRoot = (name, args, options) => {
    options?.onLogIndex?.(1);
    return real.queryRoot(name, args);
  };
  const queryIndex: typeof real.queryIndex = (group, name, args, options) => {
    options?.onLogIndex?.(world.logIndex);
    return real.queryIndex(group, name, args);
  };
  const metadata = { root, queryRoot, queryIndex, status: () => real.status(), callNode: callNode };
  const holds = new BackupHolds(access);
  const context: CuratorContext = {
    ...fake,
    ...access,
    holds,
    keys: new ObjectKeys(
      { rootKey: Buffer.concat([TEST_ROOT_KEY, Buffer.alloc(32, 99)]) },
      { files: systemFiles, network: systemNetwork, ...access, clock },
    ),
    backups: {
      metadata,
      openDisks: ({ nodeId }) => Promise.resolve([storeOf(`${nodeId}d0`)]),
      tranquility: 0,
    },
  };
  const { rootKey } = context.keys.kms.keyring;
  await rootKey.change(() => ({ needed: rootKey.held.slice(0, 1) }));
  const deleting = { ...fake, holds };
  const ages = new GarbageAges();
  let changes = 0;
  const change = () =>
    real.root('SetDocument', { name: `x/${(changes += 1)}`, document: '1', expected: null });
  /** Lets time pass, and runs the jobs once. */
  const after = async (minutes: number): Promise<void> => {
    cluster.nowMs += minutes * MINUTE_MS;
    await runBackups(context, START_MS);
    await collectGarbage(deleting, undefined, ages);
    await watchBackups(context, START_MS);
  };
  const remove = (blob: BlobRef): void => {
    cluster.references.delete(blob.blobId);
    cluster.addEntry('garbage', blob);
  };
  const manifests = () =>
    [...disks].flatMap(([id, objects]) =>
      [...objects.keys()].flatMap((name) => (name.startsWith('backup') ? id : [])),
    );
  const catalog = new BackupCatalog(access);
  return {
    rootKey,
    cluster,
    real,
    world,
    disks,
    deleting,
    catalog,
    change,
    after,
    remove,
    manifests,
  };
}

it.each([30, -30])(
  'an accepted error of %d days neither shortens nor extends the life of a backup',
  async (days) => {
    const { cluster, catalog, change, after, remove } = await begin();
    const blob = cluster.putBlob(BYTES, 1);
    await after(5);
    const { id, asOfMs } = catalog.current.backups[0]!;
    cluster.isJumpAccepted = true;
    for (const jumpMs of [days * 24 * 60 * MINUTE_MS, 0]) {
      cluster.jumpMs = jumpMs;
      if (jumpMs !== 0) remove(blob);
      await change();
      await after(1);
      await after(20);
    }
    expect(catalog.current.backups).toMatchObject([{ id, asOfMs }, {}, {}]);
    expect(cluster.outbox).toHaveLength(1);
    await after(150);
    expect(catalog.current.backups).toHaveLength(1);
    expect(cluster.outbox).toEqual([]);
  },
);

it('the backups of a server that is mostly down do not fill the catalog', async () => {
  const { catalog, after } = await begin();
  await after(5);
  const backups = Array.from({ length: BACKUPS_MAX }, (_, n) => ({
    ...catalog.current.backups[0]!,
    id: `${n}`,
  }));
  expect(retainedBackups({ ...catalog.current, backups }, START_MS, 2 * START_MS)).toEqual(
    backups.slice(1),
  );
});

describe('a clock that jumps 30 days ahead', () => {
  const JUMP_MS = 30 * 24 * 60 * MINUTE_MS;

  it('prunes no backup, and the schedule continues after the correction', async () => {
    const { cluster, catalog, change, after } = await begin();
    await after(5);
    await change();
    cluster.jumpMs = JUMP_MS;
    await after(1);
    cluster.jumpMs = 0;
    await after(1);
    await after(1);
    const { backups } = catalog.current;
    expect(backups.map(({ asOfMs }) => (asOfMs - START_MS) / MINUTE_MS)).toEqual([
      5,
      6 + JUMP_MS / MINUTE_MS,
      8,
    ]);
    expect(backups.map(({ id }) => id).sort()).toEqual(backups.map(({ id }) => id));
  });

  it('does not cost a backup of that time its shards', async () => {
    const { cluster, after, remove } = await begin();
    const blob = cluster.putBlob(BYTES, 1, { ageMs: -JUMP_MS });
    cluster.jumpMs = JUMP_MS;
    await after(0);
    cluster.jumpMs = 0;
    remove(blob);
    await after(5);
    await after(20);
    expect(cluster.outbox).toHaveLength(1);
  });

  it('does not cost a later backup an object that is deleted just after its date', async () => {
    const { cluster, real, deleting, after } = await begin();
    const dateMs = START_MS + JUMP_MS;
    const at = { bucketId: 'ab'.repeat(16), key: 'a' };
    const idAt = (ms: number) =>
      newBlobId(indexSlotOfKey(at.bucketId, at.key), ms, seededRandom(1));
    const blob = { ...cluster.putBlob(BYTES, 1), blobId: idAt(dateMs) };
    const blobs = [{ ...blob, blobId: idAt(START_MS) }, blob];
    await real.index(indexGroupOfKey(at, cluster.map.settings.indexGroups), 'CommitVersion', {
      ...at,
      versioning: 'enabled',
      precondition: null,
      draft: {
        ...plainAttributes('me'),
        key: 'a',
        sizeBytes: 2 * BYTES.length,
        etag: 'e',
        checksum: null,
      },
      data: { inline: null, blobs, missing: [] },
    });
    await after(JUMP_MS / MINUTE_MS - 40);
    const isKept = deleting.holds.blobTest();
    expect(isKept(blob.blobId, dateMs + MINUTE_MS)).toBe(true);
    expect(isKept(idAt(dateMs - 1), dateMs + MINUTE_MS)).toBe(false);
  });

  it('neither shortens the grace period of garbage nor blocks its queue', async () => {
    const { cluster, catalog, after, remove } = await begin();
    await catalog.change(({ settings }) => ({ settings: { ...settings, everyMinutes: 0 } }));
    for (const jumpMs of [0, JUMP_MS, 0]) {
      cluster.jumpMs = jumpMs;
      remove(cluster.putBlob(BYTES, 1));
      await after(1);
    }
    expect(cluster.outbox).toHaveLength(3);
    await after(10);
    await after(10);
    expect(cluster.outbox).toEqual([]);
  });
});

describe('the schedule', () => {
  it('puts a copy into each zone, takes none of an unchanged state, and removes old ones', async () => {
    const { cluster, world, catalog, change, after, manifests } = await begin();
    await after(4);
    expect(manifests()).toEqual([]);
    await after(1);
    expect(manifests()).toEqual(['n0d0', 'n2d0', 'n4d0']);
    await after(600);
    expect(catalog.current.backups).toMatchObject([{ asOfMs: cluster.nowMs }]);
    for (const count of [2, 3, 3]) {
      if (count === 2) world.logIndex += 1;
      else await change();
      await after(60);
      expect(manifests()).toHaveLength(3 * count);
    }
  });

  it('finds a corrupt chunk within a day, also in an idle cluster', async () => {
    const { disks, after } = await begin();
    await after(5);
    const objects = disks.get('n2d0')!;
    const name = [...objects.keys()].find((each) => each.startsWith('chunk'))!;
    objects.set(name, Buffer.from('rot'));
    for (let hour = 0; hour < 24; hour += 1) await after(60);
    expect(String(objects.get(name))).not.toBe('rot');
  });

  it('keeps the last good backup through failures, and gives a returned zone its copy', async () => {
    const { real, world, catalog, change, after, manifests } = await begin();
    await real.root('SetNodeState', { nodeId: 'n4', incarnation: 'i1', state: 'down' });
    await real.root('SetNodeState', { nodeId: 'n5', incarnation: 'i1', state: 'down' });
    await after(5);
    world.isFull = true;
    await change();
    await after(600);
    expect(catalog.current).toMatchObject({ failure: {}, backups: [{ result: {} }] });
    expect(manifests()).toEqual(['n0d0', 'n2d0']);
    world.isFull = false;
    await after(5);
    await real.root('SetNodeState', { nodeId: 'n5', incarnation: 'i1', state: 'up' });
    await after(5);
    expect(catalog.current.failure).toBeNull();
    expect(newestOnDisks(catalog.current)?.result.places).toEqual(['n0d0', 'n2d0', 'n5d0']);
  });

  it('retries a backup that lacks a copy after five minutes, and then with backoff', async () => {
    const { world, catalog, after } = await begin();
    world.failingDisk = 'n2d0';
    const rounds = [];
    for (let minutes = 5; minutes <= 35; minutes += 5) {
      await after(5);
      rounds.push(catalog.current.rounds);
    }
    expect(rounds).toEqual([1, 2, 2, 3, 3, 3, 3]);
    world.failingDisk = '';
    await after(5);
    expect(catalog.current.failure).toBeNull();
    expect(newestOnDisks(catalog.current)?.result.places).toContain('n2d0');
  });

  it('leaves a zone its last copy until it has a newer one', async () => {
    const { catalog, change, after, manifests } = await begin();
    await after(5);
    await change();
    await after(60);
    // As after a restore: the catalog knows only a backup that has reached one zone.
    const newest = newestOnDisks(catalog.current)!;
    const result = { ...newest.result, places: ['n0d0'] };
    const expired = { ...newest, id: 'expired', asOfMs: 0, elapsedMs: 0 };
    await catalog.change(() => ({ backups: [expired, { ...newest, id: 'other', result }] }));
    await after(0);
    expect(manifests()).toEqual(['n2d0', 'n4d0']);
  });

  it('soon follows a new root key, and the old key is not needed to remove its backups', async () => {
    const { rootKey, catalog, disks, after } = await begin();
    await after(5);
    await rootKey.change(() => ({ needed: rootKey.held.slice(1) }));
    await after(5);
    expect(newestOnDisks(catalog.current)?.result.rootKeys).toEqual(rootKey.held.slice(1));
    await after(150);
    expect(disks.get('n0d0')?.size).toBe(2);
  });

  it('T1, S2, S3: holds shards first, takes root last, and begins again, but not for ever', async () => {
    const { world, catalog, change, after } = await begin();
    const held: number[] = [];
    world.onLend = () => (held.push(catalog.current.backups.length) === 2 ? change() : null);
    await after(5);
    expect(world.lent.join()).toBe(Array(2).fill('index-0,index-1,index-2,root').join());
    expect(held[0]).toBe(1);
    world.onLend = change;
    await change();
    await after(60);
    expect(catalog.current.backups).toMatchObject([{ result: {} }, { result: {} }]);
  });
});

describe('deleted shards', () => {
  it('H1: stay while a backup may name them, and only those', async () => {
    const { cluster, catalog, change, after, remove } = await begin();
    const [earlier, named] = [cluster.putBlob(BYTES, 1), cluster.putBlob(BYTES, 1)];
    remove(earlier);
    await after(5);
    await after(25);
    remove(named);
    remove(cluster.putBlob(BYTES, 1));
    await after(11);
    await after(1);
    expect([...cluster.shards.keys()]).toEqual(cluster.shardsOf(named.blobId));
    expect(cluster.shards.size).toBe(6);
    expect(catalog.current.keptBytes).toBe(6_000);
    await change();
    await after(60);
    expect(cluster.shards.size).toBe(6);
    await after(60);
    expect([cluster.shards.size, catalog.current.keptBytes]).toEqual([0, 0]);
  });

  it.each(['the bound', 'a nearly full disk', 'a full disk'])('give way to %s', async (cause) => {
    const { cluster, real, world, catalog, after, remove } = await begin();
    const blob = cluster.putBlob(BYTES, 1);
    await after(5);
    remove(blob);
    await after(11);
    expect(cluster.shards.size).toBe(6);
    if (cause === 'the bound')
      await catalog.change(({ settings }) => ({
        settings: { ...settings, deletedPercentMax: 0.09 },
      }));
    else if (cause === 'a full disk')
      await real.root('SetDiskState', { diskId: 'n0d0', state: 'full' });
    else world.isFull = true;
    await after(0);
    expect(catalog.current.backups).toMatchObject([{ keepsShards: false }]);
    await after(0);
    expect(cluster.shards.size).toBe(0);
  });

  it('are given up at a bound of 0 also when they are only strays', async () => {
    const { deleting, catalog, after } = await begin();
    await catalog.change(({ settings }) => ({ settings: { ...settings, deletedPercentMax: 0 } }));
    await after(5);
    expect(deleting.holds.keepsStrays(deleting.leaderNowMs())).toBe(true);
    await after(0);
    expect(catalog.current.backups).toMatchObject([{ keepsShards: false }]);
  });

  it('are given up again and again, and such backups go early only when the catalog is nearly full', async () => {
    const { deleting, catalog, after } = await begin();
    await catalog.change(({ settings }) => ({ settings: { ...settings, keepMinutes: 6_000 } }));
    const counts: number[] = [];
    for (let round = 0; round < BACKUPS_MAX + 10; round += 1) {
      await after(5);
      await deleting.holds.release(catalog.current.backups);
      counts.push(catalog.current.backups.length);
    }
    expect([counts[99], Math.max(...counts), counts.at(-1)]).toEqual([100, 195, 33]);
    expect(catalog.current.failure).toBeNull();
  });

  it('do not count twice when their index group has split', async () => {
    const { deleting, after } = await begin();
    await after(5);
    deleting.holds.garbageOf('a former name').totalBytes = 1_000;
    expect(deleting.holds.keptBytes).toBe(1_000);
    await collectGarbage(deleting);
    expect(deleting.holds.keptBytes).toBe(0);
  });

  it('are no orphans or strays before the backups that may need them are gone', async () => {
    const { cluster, deleting, change, after } = await begin();
    const [old, moved] = [
      cluster.putBlob(BYTES, 1, { ageMs: 2 * 86_400_000 }),
      cluster.putBlob(BYTES, 1),
    ];
    await after(5);
    cluster.references.delete(old.blobId);
    cluster.shards.set(`n0d1/${moved.blobId}/0`, cluster.shard('n0d0', moved, 0)!);
    const candidates = new OrphanCandidates();
    const counts = [];
    for (const minutes of [0, 60, 60, 60]) {
      await change();
      await after(minutes);
      await collectOrphans(deleting, cluster.map.groups.get(1)!, candidates);
      await collectStrays(deleting, cluster.map.groups.get(1)!, 'n0d1');
      counts.push(cluster.shards.size);
    }
    expect(counts).toEqual([13, 13, 13, 6]);
  });
});
