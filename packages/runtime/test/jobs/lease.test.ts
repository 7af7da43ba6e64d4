import type { MetadataClient } from '@azimuth/cluster-client';
import { silentLogger, StoreError } from '@azimuth/common';
import { VirtualClock } from '@azimuth/testkit';

import { JobOwnership } from '../../src/jobs/job-ownership';
import type { OwnershipTerm } from '../../src/jobs/job-ownership';
import { Lease, LEASE_TTL_MS } from '../../src/jobs/lease';

interface LeaseResult {
  readonly holder: string;
  readonly expiresMs: number;
}

function leaseOver(clock: VirtualClock, response: () => Promise<LeaseResult>): Lease {
  const metadata = { root: response } as unknown as MetadataClient;
  return new Lease({ metadata, clock, logger: silentLogger, name: 'x', holder: 'me' });
}

function ownershipOver(clock: VirtualClock, root: () => Promise<LeaseResult>): JobOwnership {
  const cluster = { metadata: { root } as never, view: {} as never, clock, logger: silentLogger };
  return new JobOwnership({ ...cluster, name: 'x', leader: { holder: 'me' } });
}

const { signal } = new AbortController();

describe('Lease', () => {
  it('is held until its time has passed since the request was sent, not since the response', async () => {
    const clock = new VirtualClock();
    const lease = leaseOver(clock, async () => {
      await clock.runUntil(1_000);
      return { holder: 'me', expiresMs: 105_000 };
    });
    await lease.renew(signal);
    expect(lease.isHeld).toBe(true);
    await clock.runUntil(LEASE_TTL_MS);
    expect(lease.isHeld).toBe(false);
  });

  it('is not held when another process has it', async () => {
    const lease = leaseOver(new VirtualClock(), () =>
      Promise.resolve({ holder: 'other', expiresMs: 105_000 }),
    );
    await lease.renew(signal);
    expect(lease.isHeld).toBe(false);
  });

  it('runs out when it cannot be renewed', async () => {
    const clock = new VirtualClock();
    let isUp = true;
    const lease = leaseOver(clock, () =>
      isUp
        ? Promise.resolve({ holder: 'me', expiresMs: 105_000 })
        : Promise.reject(new StoreError('UNAVAILABLE')),
    );
    await lease.renew(signal);
    isUp = false;
    await clock.runUntil(LEASE_TTL_MS - 1);
    await lease.renew(signal);
    expect(lease.isHeld).toBe(true);
    await clock.runUntil(LEASE_TTL_MS);
    expect(lease.isHeld).toBe(false);
  });

  it('is taken by a command only when its holder has stopped renewing (and then tried for)', async () => {
    const clock = new VirtualClock();
    let held = { holder: 'other', expiresMs: 105_000 };
    let commands = 0;
    const metadata = {
      root: () => {
        commands += 1;
        return Promise.resolve(held);
      },
      queryRoot: () => Promise.resolve(held),
    } as unknown as MetadataClient;
    const lease = new Lease({ metadata, clock, logger: silentLogger, name: 'x', holder: 'me' });
    await lease.renew(signal);
    expect(commands).toBe(1);
    for (let round = 1; round <= 10; round += 1) {
      await clock.runUntil(round * 1_500);
      held = { holder: 'other', expiresMs: 105_000 + round };
      await lease.renew(signal);
    }
    expect(commands).toBe(1);

    await clock.runUntil(15_000 + 2_999);
    await lease.renew(signal);
    expect(commands).toBe(1);
    await clock.runUntil(15_000 + 3_000);
    await lease.renew(signal);
    expect(commands).toBe(2);
    held = { holder: 'me', expiresMs: 130_000 };
    await lease.renew(signal);
    expect(commands).toBe(3);
    expect(lease.isHeld).toBe(true);
  });

  it("knows the leader's clock, also after it has stepped back", async () => {
    let expiresMs = 105_000;
    const lease = leaseOver(new VirtualClock(), () => Promise.resolve({ holder: 'me', expiresMs }));
    await lease.renew(signal);
    expect(lease.leaderNowMs).toBe(100_000);
    expiresMs = 90_000;
    await lease.renew(signal);
    expect(lease.leaderNowMs).toBe(85_000);
  });
});

it('works only while the lease is held, and the terms never overlap', async () => {
  const clock = new VirtualClock();
  let isUp = true;
  const ownership = ownershipOver(clock, () =>
    isUp
      ? Promise.resolve({ holder: 'me', expiresMs: 0 })
      : Promise.reject(new StoreError('TIMEOUT')),
  );
  const events: string[] = [];
  const work = async (term: OwnershipTerm): Promise<void> => {
    events.push('begin');
    await clock.sleep(Infinity, term.signal).catch(() => clock.sleep(20_000));
    events.push('end');
  };
  const stop = new AbortController();
  const keeping = ownership.run(work, { clock, logger: silentLogger }, stop.signal);
  await clock.runUntil(3_000);
  isUp = false;
  await clock.runUntil(10_000);
  isUp = true;
  await clock.runUntil(20_000);
  expect(events).toEqual(['begin']);
  await clock.runUntil(40_000);
  stop.abort();
  await clock.runUntil(60_000);
  await keeping;
  expect(events).toEqual(['begin', 'end', 'begin', 'end']);
});

it("begins a new term when the leader's clock steps back", async () => {
  const clock = new VirtualClock();
  let response: LeaseResult & { trustedMs?: number } = {
    holder: 'me',
    expiresMs: 905_000,
    trustedMs: 100_000,
  };
  const ownership = ownershipOver(clock, () => Promise.resolve(response));
  const terms: number[][] = [];
  const work = ({ clocks }: OwnershipTerm) =>
    Promise.resolve(void terms.push([clocks.leaderNowMs(), clocks.trustedNowMs()]));
  void ownership.run(work, { clock, logger: silentLogger }, signal);
  await clock.runUntil(5_000);
  response = { holder: 'me', expiresMs: 110_000 };
  await clock.runUntil(10_000);
  expect(terms).toEqual([
    [900_000, 100_000],
    [105_000, 105_000],
  ]);
});
