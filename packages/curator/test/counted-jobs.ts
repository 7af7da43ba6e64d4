/** Counts the work of the real jobs and the real root Raft group, on fake disks. */

import { getOrAdd } from '@azimuth/common';
import type { ClusterMap } from '@azimuth/placement';
import { blobIdBefore, createdMsOfBlob } from '@azimuth/records';

import type { CuratorContext } from '../src/curator-context';
import { FakeCluster, START_MS } from './fake-cluster';
import { RealRoot } from './real-root';

const ZONES = ['a', 'b', 'c'];
const PROFILE = { k: 4, m: 2 };
const SLOTS = PROFILE.k + PROFILE.m;
const MINUTE_MS = 60_000;
const HOUR_MS = 60 * MINUTE_MS;
const DAY_MS = 24 * HOUR_MS;
const SHAPE = { profile: PROFILE, blobSizeBytes: 1e6, blockBytes: 65_536, shardSizeBytes: 250_048 };

export interface ClusterSize {
  /** The number of servers: a multiple of 3, at least 6. */
  readonly servers: number;
  readonly disksPerServer: number;
  readonly groups: number;
  readonly blobsPerGroup: number;
}

/** Fake disks on which every placement group has one complete blob for each of the `times`. */
class FakeDisks {
  readonly times: number[];
  readonly work = { listed: 0, hashed: 0, read: 0, oldRead: 0 };
  readonly #cluster: FakeCluster;

  constructor(cluster: FakeCluster, blobs: number) {
    this.#cluster = cluster;
    this.times = Array.from({ length: blobs }, (_, n) => START_MS - (blobs + 48 - n) * HOUR_MS);
  }

  context(): CuratorContext {
    const { times, work } = this;
    const context = this.#cluster.context();
    const groups = () => this.#cluster.map.groups;
    const groupsOfDisk = new Map<string, number[]>();
    const indexAt = (ms: number): number =>
      ms === 0 ? 0 : times.findLastIndex((time) => time < ms) + 1;
    const listShards: CuratorContext['storage']['listShards'] = (_, query) => {
      const { diskId, pgId, afterBlobId, limit } = query;
      const shardIndex = groups().get(pgId)!.slots.indexOf(diskId);
      const isPast = afterBlobId?.endsWith('1') === true ? 1 : 0;
      const from = afterBlobId === null ? 0 : indexAt(createdMsOfBlob(afterBlobId) + isPast);
      const shards = times
        .slice(from, from + limit)
        .map((ms) => ({ ...SHAPE, shardIndex, blobId: `${blobIdBefore(0, ms).slice(0, -1)}1` }));
      work.listed += shards.length;
      return Promise.resolve({ shards, isTruncated: from + limit < times.length });
    };
    const control: CuratorContext['control'] = {
      ...context.control,
      digestShards: (_, { fromMs, untilMs, limit }) => {
        const from = indexAt(fromMs);
        work.hashed += Math.min(limit, times.length - from);
        return Promise.resolve({ digest: '', untilMs: times[from + limit] ?? untilMs });
      },
      verifyShards: (_node, _diskId, names) => {
        work.read += names.length;
        work.oldRead += names.filter(({ blobId }) => createdMsOfBlob(blobId) < START_MS).length;
        return Promise.resolve(names.map(() => 'intact'));
      },
      listGroups: (_, diskId) =>
        Promise.resolve(
          getOrAdd(groupsOfDisk, diskId, () =>
            [...groups().values()]
              .filter(({ slots }) => slots.includes(diskId))
              .map(({ pgId }) => pgId),
          ),
        ),
    };
    const queryIndex: CuratorContext['metadata']['queryIndex'] = (group, name, args) =>
      'blobIds' in args
        ? Promise.resolve(args.blobIds.map(() => ({})) as never)
        : context.metadata.queryIndex(group, name, args);
    const metadata = { ...context.metadata, queryIndex };
    return { ...context, control, metadata, storage: { ...context.storage, listShards } };
  }
}

function hardwareOf(map: ClusterMap, { servers, disksPerServer }: ClusterSize): ClusterMap {
  const [node, disk] = [map.nodes.get('n0')!, map.disks.get('n0d0')!];
  const nodes = Array.from({ length: servers }, (_, n) => ({
    ...node,
    nodeId: `n${n}`,
    zone: ZONES[n % ZONES.length]!,
  }));
  const disks = nodes.flatMap(({ nodeId, zone }) =>
    Array.from({ length: disksPerServer }, (_, d) => ({
      ...disk,
      diskId: `${nodeId}d${d}`,
      nodeId,
      zone,
    })),
  );
  return {
    ...map,
    nodes: new Map(nodes.map((each) => [each.nodeId, each])),
    disks: new Map(disks.map((each) => [each.diskId, each])),
  };
}

async function begin(size: ClusterSize) {
  const cluster = new FakeCluster([]);
  cluster.map = hardwareOf(cluster.map, size);
  const groups = Array.from({ length: size.groups }, (_, n) => ({
    profile: PROFILE,
    isReduced: false,
    slots: Array.from(
      { length: SLOTS },
      (_slot, slot) => `n${(n + slot) % size.servers}d${cluster.random.below(size.disksPerServer)}`,
    ),
  }));
  const disks = new FakeDisks(cluster, size.blobsPerGroup);
  const root = await RealRoot.begin(cluster, groups, disks.context());
  return { cluster, disks, root, shards: size.groups * size.blobsPerGroup * SLOTS };
}

/**
 * Restarts each server in turn, and the curator with it, while every group gets a blob a minute.
 * Returns numbers of shards.
 */
export async function countRollingUpgrade(size: ClusterSize) {
  const { cluster, disks, root, shards } = await begin(size);
  const write = (minutes: number): void => {
    for (let minute = 0; minute < minutes; minute += 1) {
      disks.times.push(cluster.nowMs);
      cluster.nowMs += MINUTE_MS;
    }
  };
  for (const nodeId of cluster.map.nodes.keys()) {
    await root.stop(nodeId);
    root.changeCurator();
    write(2);
    await root.restart(nodeId);
    write(1);
    await root.run('reconcile', 'repair', 'verify');
  }
  const written = (disks.times.length - size.blobsPerGroup) * size.groups * SLOTS;
  const { groupsUnverified } = await root.report();
  return { ...disks.work, shards, written, groupsUnverified };
}

/** Returns the fractions of all shards listed and hashed: in the worst hour, and in total. */
export async function countIdleHours(size: ClusterSize, hours: number) {
  const { cluster, disks, root, shards } = await begin(size);
  const jobs = ['reconcile', 'repair', 'verify', 'orphans', 'strays', 'garbage'];
  // The blobs appeared at once, so all of them are new to the search for orphans on the first day.
  cluster.nowMs += DAY_MS;
  await root.run(...jobs);
  const { work } = disks;
  const worst = { listed: 0, hashed: 0, read: 0 };
  const total = { ...worst };
  for (let hour = 0; hour < hours; hour += 1) {
    Object.assign(work, { listed: 0, hashed: 0, read: 0 });
    cluster.nowMs += HOUR_MS;
    if (hour % 24 === 0) root.changeCurator();
    await root.run(...jobs);
    for (const name of ['listed', 'hashed', 'read'] as const) {
      worst[name] = Math.max(worst[name], work[name] / shards);
      total[name] += work[name] / shards;
    }
  }
  return { worst, total };
}
