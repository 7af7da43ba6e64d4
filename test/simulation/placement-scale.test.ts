/** The short form of `npm run bench scale`: 72 disks, and twice as many. All is seeded. */
import { chooseWriteGroup } from '@azimuth/placement';

import { newBucket } from '../../packages/catalog/test/root-fixture';
import {
  counting,
  cutOffChoice,
  disksInOutage,
  doubleServers,
  rebuildOfDisk,
  withLostDisk,
  workToPlan,
} from '../bench/scale/placement-counts';
import { SimulatedCluster } from '../bench/scale/simulated-cluster';

async function halfFull(servers: number): Promise<SimulatedCluster> {
  const cluster = await SimulatedCluster.bootstrap(servers);
  await cluster.write(0.5, 1_000);
  await cluster.settle();
  return cluster;
}

describe('a cluster of 72 disks', () => {
  it('writes to all live disks while a zone is out, and shares a rebuild among a zone', async () => {
    const cluster = await halfFull(6);
    expect(await disksInOutage(cluster)).toEqual({ erasure: 1, replica: 1 });
    // The targets are the server's other disks: the zone's second server is in every group.
    const { targets, sources } = await rebuildOfDisk(cluster);
    expect(targets).toBe(11);
    expect(sources).toBeGreaterThan(40);
  });

  it('plans with work in proportion to its disks', async () => {
    const [small, large] = [
      await SimulatedCluster.bootstrap(6),
      await SimulatedCluster.bootstrap(12),
    ];
    const work = workToPlan(withLostDisk(large.map)) / workToPlan(withLostDisk(small.map));
    expect(work).toBeLessThanOrEqual(2 * 1.2);
  });
});

it('a gateway that is cut off from a zone does not rank all groups for each write', async () => {
  const workOf = async (servers: number): Promise<number> => {
    const { map, reads } = counting((await SimulatedCluster.bootstrap(servers)).map);
    chooseWriteGroup(map, cutOffChoice(map));
    const before = reads();
    // With 4+2, two zones hold too few shards for a safe write.
    expect(chooseWriteGroup(map, cutOffChoice(map))?.profile.k).toBe(1);
    return reads() - before;
  };
  expect((await workOf(12)) / (await workOf(6))).toBeLessThan(1.4);
});

it('evens out the disks after the servers have doubled, with few moves on each disk', async () => {
  const cluster = await halfFull(6);
  const { spread, moved, movesOfOneDisk } = await doubleServers(cluster);
  expect(spread).toBeLessThanOrEqual(0.1);
  expect(moved).toBeLessThanOrEqual(1.2);
  expect(movesOfOneDisk).toBeLessThanOrEqual(4);
});

describe('the leader plans again', () => {
  it('not for a bucket, and for a node that is down only when its grace ends', async () => {
    const cluster = await SimulatedCluster.bootstrap(3);
    await cluster.addServers(1);
    await cluster.settle();
    await cluster.run('SetNodeState', { nodeId: 's3', incarnation: 'i1', state: 'down' });
    await cluster.settle();
    const { plans } = cluster;
    await cluster.run('CreateBucket', newBucket());
    await cluster.round(10 * 60_000);
    expect(cluster.plans).toBe(plans);
    await cluster.round(5 * 60_000);
    expect([...cluster.map.groups.values()].some(({ backfill }) => backfill !== null)).toBe(true);
  });
});
