import { silentLogger } from '@azimuth/common';
import type { GroupLeader } from '@azimuth/records';
import { VirtualClock } from '@azimuth/testkit';

import { watchLeaders } from '../src/metadata/leader-watch';
import type { LeadersListener } from '../src/metadata/session-metadata-client';
import { CUT_OFF_AGE_MS } from '../src/view/cluster-view';

/** Starts a leader watch over nodes a, b and c. Those in `reached` respond after a moment. */
function begin(requests = 1) {
  const clock = new VirtualClock();
  const reached = new Set(['a', 'b', 'c']);
  const leaders: GroupLeader[] = [
    { group: 'root', term: 1, leader: 'a', wallMs: 0 },
    { group: 'index-0', term: 1, leader: 'b', wallMs: 0 },
  ];
  const rounds = { count: 0, busy: 0 };
  const queryLeaders = (
    listener: LeadersListener,
    options?: { isBusy?: boolean },
  ): readonly string[] => {
    rounds.count += 1;
    if (options?.isBusy === true) rounds.busy += 1;
    for (const nodeId of reached) clock.schedule(10, () => listener(nodeId, [...leaders]));
    // All nodes are queried, but the unreachable ones never respond.
    return ['a', 'b', 'c'];
  };
  const watch = watchLeaders({ metadata: { queryLeaders }, clock, logger: silentLogger });
  if (requests > 0) watch.noteRequests(requests);
  const run = async (ms: number): Promise<number> => {
    await clock.runUntil(clock.monotonicMs() + ms);
    return watch.unresponsiveMs();
  };
  return { watch, reached, leaders, rounds, run };
}

describe('the watch over leaders', () => {
  it('reports nothing while all respond, and before anybody has', async () => {
    const { watch, run } = begin();
    expect(watch.unresponsiveMs()).toBe(0);
    let longestMs = 0;
    for (let step = 0; step < 100; step += 1) longestMs = Math.max(longestMs, await run(99));
    expect(longestMs).toBeLessThanOrEqual(510);
  });

  it('tells within the limit of a leader that others reach, and when it responds again', async () => {
    const { reached, run } = begin();
    await run(5_500);
    reached.delete('b');
    expect(await run(1_500)).toBeLessThan(CUT_OFF_AGE_MS);
    // The partition is detected in time to leave the load balancer another second (P3).
    expect(await run(1_510)).toBeGreaterThan(CUT_OFF_AGE_MS);
    expect(await run(60_000)).toBeGreaterThan(60_000);
    reached.add('b');
    expect(await run(1_000)).toBeLessThan(CUT_OFF_AGE_MS);
  });

  it('outlives an election: a dead leader is named until there is another one', async () => {
    const { reached, leaders, run } = begin();
    await run(5_900);
    reached.delete('b');
    expect(await run(2_000)).toBeLessThan(CUT_OFF_AGE_MS);
    leaders[1] = { group: 'index-0', term: 2, leader: 'c', wallMs: 0 };
    for (let step = 0; step < 20; step += 1) {
      expect(await run(500)).toBeLessThan(CUT_OFF_AGE_MS);
    }
  });

  it('is calm while a node leads that is not asked yet: it joins, and requests find it', async () => {
    const { leaders, run } = begin();
    await run(5_500);
    leaders[1] = { group: 'index-0', term: 2, leader: 'joining', wallMs: 0 };
    for (let step = 0; step < 20; step += 1) {
      expect(await run(500)).toBeLessThan(CUT_OFF_AGE_MS);
    }
  });

  it('asks six times a minute without requests, and no more after close', async () => {
    const { watch, rounds, run } = begin(0);
    expect(await run(59_000)).toBe(0);
    expect(rounds).toEqual({ count: 6, busy: 0 });
    watch.close();
    watch.noteRequests(0);
    await run(60_000);
    expect(rounds.count).toBe(6);
  });

  it('tells the nodes at once of the first request, and does not count idle time', async () => {
    const { watch, rounds, run } = begin(0);
    await run(9_000);
    watch.noteRequests(1);
    expect([rounds.busy, watch.unresponsiveMs()]).toEqual([1, 0]);
    watch.noteRequests(0);
    await run(60_000);
    expect(rounds.busy).toBe(2);
  });

  it('finds an unresponsive leader without any request, and polls until it responds', async () => {
    const { reached, run } = begin(0);
    await run(1_000);
    reached.delete('b');
    expect(await run(12_500)).toBeGreaterThan(CUT_OFF_AGE_MS);
    reached.add('b');
    expect(await run(600)).toBeLessThan(CUT_OFF_AGE_MS);
  });
});
