import { silentLogger } from '@azimuth/common';

import type { Job } from '../src/job';
import { JobRunner } from '../src/job-runner';
import { OnCallGroup } from '../src/on-call-group';
import { openCluster } from './cluster';

const PARTITIONS = Array.from({ length: 60 }, (_, n) => `p${n}`);

/** A leader and two others. The leader's only job works once, for `workMs`. */
async function begin(workMs: number, isPartitioned = false) {
  const { clock, metadata, view } = await openCluster();
  const host = { clock, metadata, view, logger: silentLogger };
  const helping = new Set<string>();
  const members = ['leader', 'b', 'c'].map((nodeId) => {
    const group = new OnCallGroup({ ...host, name: 'work', nodeId });
    const stop = new AbortController();
    const run = async (term: AbortSignal): Promise<void> => {
      helping.add(nodeId);
      await new JobRunner([], host).run(term);
      helping.delete(nodeId);
    };
    const isLeader = nodeId === 'leader';
    void group.keep({ isLeader: () => isLeader, run, onNewShare: () => undefined }, stop.signal);
    return { group, stop, share: isLeader ? group.leaderShare : group.helperShare };
  });
  const run = (signal: AbortSignal) => clock.sleep(workMs, signal);
  const schedule = { name: 'job', intervalMs: 1e9 };
  const job: Job = isPartitioned
    ? { ...schedule, slots: 2, partitions: () => [{ id: 'p', account: 'a', run }] }
    : { ...schedule, run };
  new JobRunner([members[0]!.group.watch(job)], host).start();
  /** Checks that each partition has one owner then, and returns how many processes own some. */
  const ownersAt = async (timeMs: number): Promise<number> => {
    await clock.runUntil(timeMs);
    const owned = members.map(({ share }) => PARTITIONS.filter((id) => share.owns(id)));
    expect(owned.flat().sort()).toEqual(PARTITIONS.toSorted());
    return owned.filter(({ length }) => length > 0).length;
  };
  const leases = () => metadata.queryRoot('ListLeases', { prefix: '' });
  return { members, helping, ownersAt, leases };
}

describe('OnCallGroup', () => {
  it('leaves short work to the leader, and nobody else takes a lease', async () => {
    const { ownersAt, leases } = await begin(19_000);
    expect(await ownersAt(60_000)).toBe(1);
    expect(await leases()).toEqual([]);
  });

  it.each([false, true])(
    'C2: shares long work while it lasts, and then costs nothing (partitions: %s)',
    async (isPartitioned) => {
      const { ownersAt, helping, leases } = await begin(400_000, isPartitioned);
      expect([await ownersAt(25_000), await ownersAt(400_000)]).toEqual([3, 3]);
      expect([...helping].sort()).toEqual(['b', 'c']);
      expect([await ownersAt(705_000), helping.size]).toEqual([1, 0]);
      const last = await leases();
      await ownersAt(800_000);
      expect(await leases()).toEqual(last);
    },
  );

  it('C1: spreads the part of a helper that is gone over the others', async () => {
    const { members, ownersAt } = await begin(100_000);
    await ownersAt(25_000);
    members[1]!.stop.abort();
    expect(await ownersAt(35_000)).toBe(2);
  });
});
