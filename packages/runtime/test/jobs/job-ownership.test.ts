import { silentLogger } from '@azimuth/common';

import type { Job } from '../../src/jobs/job';
import { JobOwnership } from '../../src/jobs/job-ownership';
import { JobRunner } from '../../src/jobs/job-runner';
import type { OwnershipTerm, WorkShare } from '../../src/jobs/job-ownership';
import { openCluster } from './cluster';

const PARTITIONS = Array.from({ length: 60 }, (_, n) => `p${n}`);

/** A leader and two others. The leader's only job works once, for `workMs` in each partition. */
async function begin(workMs: number, partitionCount = 0, unfit = '') {
  const { clock, metadata, view } = await openCluster();
  const host = { clock, metadata, view, logger: silentLogger };
  const helping = new Set<string>();
  const shares = new Map<string, WorkShare>();
  const members = ['leader', 'b', 'c'].map((holder) => {
    const member = { holder, isFit: () => holder !== unfit };
    const ownership = new JobOwnership({ ...host, name: 'work', leader: { holder }, member });
    const stop = new AbortController();
    const work = async ({ share, signal }: OwnershipTerm): Promise<void> => {
      shares.set(holder, share);
      if (!share.isLeader) helping.add(holder);
      await new JobRunner([], host).run(signal);
      await clock.sleep(100);
      helping.delete(holder);
      shares.delete(holder);
    };
    void ownership.run(work, host, stop.signal);
    return { ownership, stop };
  });
  const run = (signal: AbortSignal) => clock.sleep(workMs, signal);
  const schedule = { name: 'job', intervalMs: 1e9 };
  const partitions = () =>
    Array.from({ length: partitionCount }, (_, n) => ({ id: `p${n}`, account: 'a', run }));
  const job: Job =
    partitionCount > 0
      ? { ...schedule, slots: 2, tranquility: 5, partitions }
      : { ...schedule, run };
  new JobRunner([members[0]!.ownership.watch(job)], host).start();
  /** Checks that each partition has one owner then, and returns how many processes own some. */
  const ownersAt = async (timeMs: number): Promise<number> => {
    await clock.runUntil(timeMs);
    const owned = [...shares.values()].map((share) => PARTITIONS.filter((id) => share.owns(id)));
    expect(owned.flat().sort()).toEqual(PARTITIONS.toSorted());
    return owned.filter(({ length }) => length > 0).length;
  };
  const leases = () => metadata.queryRoot('ListLeases', { prefix: 'work/' });
  return { members, helping, ownersAt, leases, shares, metadata };
}

describe('JobOwnership', () => {
  it('leaves short work to the leader, and nobody else takes a lease', async () => {
    const { ownersAt, leases } = await begin(19_000);
    expect(await ownersAt(60_000)).toBe(1);
    expect(await leases()).toEqual([]);
  });

  it.each([0, 1])(
    'C2: shares long work while it lasts, and then costs nothing (partitions: %s)',
    async (partitionCount) => {
      const { ownersAt, helping, leases } = await begin(400_000, partitionCount);
      expect([await ownersAt(25_000), await ownersAt(400_000)]).toEqual([3, 3]);
      expect([...helping].sort()).toEqual(['b', 'c']);
      expect([await ownersAt(705_000), helping.size]).toEqual([1, 0]);
      const last = await leases();
      await ownersAt(800_000);
      expect(await leases()).toEqual(last);
    },
  );

  it('shares many short partitions too, although their slots rest in between', async () => {
    const { ownersAt } = await begin(50, 1_000);
    expect(await ownersAt(25_000)).toBe(3);
  });

  it('C1: gives no part to a process that would fail at it', async () => {
    const { ownersAt, helping } = await begin(100_000, 0, 'b');
    expect([await ownersAt(25_000), [...helping]]).toEqual([2, ['c']]);
  });

  it('C1: keeps a leader among the members, even if it is unfit to be only a member', async () => {
    const { ownersAt } = await begin(100_000, 0, 'leader');
    expect(await ownersAt(25_000)).toBe(3);
  });

  it('C3: promotes a member when the leader is gone, after its work has ended', async () => {
    const { members, ownersAt, helping } = await begin(100_000);
    await ownersAt(25_000);
    members[0]!.stop.abort();
    expect([await ownersAt(40_000), helping.size]).toEqual([2, 1]);
  });

  it('uses the lease names and the hash of release 1.0', async () => {
    const { ownersAt, shares, metadata } = await begin(100_000);
    await ownersAt(25_000);
    const leaseOf = (name: string) => metadata.queryRoot('GetLease', { name });
    expect(await leaseOf('work')).toMatchObject({ holder: 'leader' });
    expect(await leaseOf('work/b')).toMatchObject({ holder: 'b' });
    const owned = PARTITIONS.slice(0, 20).filter((id) => shares.get('b')!.owns(id));
    expect(owned).toEqual(['p0', 'p3', 'p4', 'p12', 'p17']);
  });

  it('C1: spreads the part of a helper that is gone over the others', async () => {
    const { members, ownersAt } = await begin(100_000);
    await ownersAt(25_000);
    members[1]!.stop.abort();
    expect(await ownersAt(35_000)).toBe(2);
  });
});
