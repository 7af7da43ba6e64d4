import { seededRandom, silentLogger, systemClock } from '@azimuth/common';
import { VirtualClock } from '@azimuth/testkit';

import { MetadataDriver } from '../../src/driver/metadata-driver';
import type { RaftGroup } from '../../src/driver/state-machine';
import { QUIESCE_AFTER_MS } from '../../src/driver/ticker';
import { RamDisk } from '../log/ram-disk';
import { encodeCommand, RegisterMachine } from './register-machine';

const VOTERS = ['n1', 'n2', 'n3'];
const GROUPS = ['root', 'index-0', 'index-1'];

/** Starts three quiesced nodes, one of which leads all groups. */
async function quiescedCluster() {
  const clock = new VirtualClock();
  const drivers = new Map<string, MetadataDriver>();
  const roots = new Map<string, RaftGroup>();
  const seen = { timers: 0, batches: 0, suspicions: 0 };
  const faults = { cutOff: '', losesWakes: false, latencyMs: 1 };
  const deliver = (from: string, to: string, action: (driver: MetadataDriver) => void): void => {
    seen.batches += 1;
    if (![from, to].includes(faults.cutOff))
      clock.schedule(faults.latencyMs, () => action(drivers.get(to)!));
  };
  for (const nodeId of VOTERS) {
    const driver = new MetadataDriver({
      nodeId,
      voters: VOTERS,
      disk: new RamDisk(),
      openSnapshotDisk: () => Promise.resolve(new RamDisk()),
      whenEmpty: 'bootstrap',
      wasCleanShutdown: true,
      transport: {
        start: () => undefined,
        send: (to, messages) => deliver(nodeId, to, (peer) => peer.receive(messages)),
        wake: (to) => deliver(nodeId, to, (peer) => faults.losesWakes || peer.woken()),
        sendSnapshot: () => Promise.reject(new Error('not needed')),
        close: () => Promise.resolve(),
      },
      clock: {
        ...systemClock,
        wallMs: () => clock.wallMs(),
        monotonicMs: () => clock.monotonicMs(),
        sleep: (delayMs) => clock.sleep(delayMs),
        schedule: (delayMs, callback) =>
          clock.schedule(delayMs, () => {
            seen.timers += 1;
            callback();
          }),
      },
      defer: (callback) => void clock.schedule(0, callback),
      random: seededRandom(1),
      logger: silentLogger,
      quiesceAfterMs: QUIESCE_AFTER_MS,
      onSuspicion: (_, isSuspected) => (seen.suspicions += Number(isSuspected)),
      onFatal: (error) => {
        throw error;
      },
    });
    const [root] = GROUPS.map((name) => driver.addGroup(name, new RegisterMachine()));
    drivers.set(nodeId, driver);
    roots.set(nodeId, root!);
  }
  await Promise.all([...drivers.values()].map((each) => each.start()));
  const run = (ms: number): Promise<void> => clock.runUntil(clock.monotonicMs() + ms);
  drivers.get('n1')!.seekLeaders();
  await run(10_010);
  Object.assign(seen, { timers: 0, batches: 0 });
  const quiesced = (): string[] => VOTERS.filter((id) => drivers.get(id)!.isQuiesced);
  return { drivers, roots, seen, faults, run, quiesced };
}

describe('a quiesced cluster', () => {
  it('needs one timer on each node and one heartbeat for each follower in a second', async () => {
    const { seen, run, roots } = await quiescedCluster();
    await run(60_000);
    expect(seen).toEqual({ timers: 3 * 60, batches: 2 * 2 * 60, suspicions: 0 });
    expect(roots.get('n2')!.status()).toMatchObject({ leader: 'n1', term: 1 });
  });

  it('commits and reads without waiting for a tick', async () => {
    const { roots, run, quiesced } = await quiescedCluster();
    const root = roots.get('n1')!;
    const done = jest.fn();
    void root.propose(encodeCommand({ id: '1', key: 'a', value: '1' })).then(done);
    void root.readIndex().then(done);
    await run(10);
    expect(done).toHaveBeenCalledTimes(2);
    expect(quiesced()).toEqual(VOTERS);
  });

  it.each(VOTERS)('Q1: is woken as a whole by %s, and quiesces without suspicion', async (id) => {
    const { drivers, seen, run, quiesced } = await quiescedCluster();
    for (let request = 0; request < 10; request += 1) {
      drivers.get(id)!.unquiesce();
      await run(470);
      expect(quiesced()).toEqual([]);
    }
    await run(QUIESCE_AFTER_MS);
    expect([quiesced(), seen.suspicions]).toEqual([VOTERS, 0]);
  });

  it('Q1: repeats a lost call to wake, and keeps its leader', async () => {
    const { drivers, roots, faults, run, quiesced } = await quiescedCluster();
    faults.losesWakes = true;
    drivers.get('n2')!.unquiesce();
    await run(10);
    faults.losesWakes = false;
    await run(10_000);
    expect(quiesced()).toEqual(VOTERS);
    expect(roots.get('n2')!.status()).toMatchObject({ leader: 'n1', term: 1 });
  });

  it.each([30, 60, 120])('needs one election after a kill, with a latency of %d ms', async (ms) => {
    const { drivers, roots, faults, run } = await quiescedCluster();
    Object.assign(faults, { cutOff: 'n1', latencyMs: ms });
    for (const id of ['n2', 'n3']) drivers.get(id)!.disconnected('n1');
    await run(20 + 5 * ms);
    expect(roots.get('n3')!.status()).toMatchObject({ leader: 'n2', term: 2 });
  });

  it.each([
    ['is killed', 100, (driver: MetadataDriver) => driver.disconnected('n1')],
    ['freezes before a request', 600, (driver: MetadataDriver) => driver.unquiesce()],
    ['freezes unnoticed (Q2)', 1_800, () => undefined],
  ])('replaces a leader that %s within %d ms', async (_, limitMs, notice) => {
    const { drivers, roots, faults, run, quiesced } = await quiescedCluster();
    faults.cutOff = 'n1';
    for (const id of ['n2', 'n3']) notice(drivers.get(id)!);
    await run(limitMs);
    expect(roots.get('n3')!.leader()).toBe('n2');
    await run(10_000);
    expect(quiesced()).toEqual([]);
    faults.cutOff = '';
    await run(10_000);
    expect(quiesced()).toEqual(VOTERS);
  });
});
