import { MemoryKeyValueStore } from '@azimuth/catalog';
import type { GroupStateMachine } from '@azimuth/catalog';
import { seededRandom, silentLogger, systemClock } from '@azimuth/common';
import { decodeRecord, indexSlotOfKey, newBlobId } from '@azimuth/records';

import type { CommandSet } from '../../catalog/src/group-state-machine';
import { timeOfSequence } from '../../catalog/src/index-group/versions/version-order';
import { advanceLogTime, CLOCK_READINGS_SINCE, plainLogTime } from '../../catalog/src/log-time';
import { clampTimestamps } from '../../catalog/src/root-group/clamp-timestamps';
import {
  blobData,
  blobOf,
  BUCKET_ID,
  commandOf,
  draftOf,
  openIndex,
  START_MS,
} from '../../catalog/test/index-fixture';
import { RootDriver, SETTINGS } from '../../catalog/test/root-fixture';
import type { RaftGroup } from '../../raft/src/driver/state-machine';
import { ClusterClock } from '../src/cluster-clock';
import { GroupEndpoint } from '../src/group-endpoint';
import { createMetadataMetrics } from '../src/metadata-metrics';

const HOUR_MS = 3_600_000;
const DAY_MS = 24 * HOUR_MS;
const AT = { bucketId: BUCKET_ID, key: 'a', versioning: 'enabled', precondition: null };
const tracking = { account: 'me', author: 'me', hasWindow: true };

/** A group of one node that applies each entry at once. */
function groupOver(machine: GroupStateMachine<CommandSet>): RaftGroup {
  return {
    propose: async (data: Buffer) =>
      (await machine.apply([{ index: machine.lastApplied() + 1, term: 1, data }]))[0],
    status: () => ({ role: 'leader' }),
    spaceLevel: () => 'ample',
    membership: () => ({ configuration: { voters: ['m'] } }),
  } as unknown as RaftGroup;
}

/** The only metadata node of a cluster, with real clocks and state machines. */
async function begin(applyVersion = CLOCK_READINGS_SINCE, clockHoldMs = HOUR_MS) {
  const world = { realMs: START_MS, errorMs: 0 };
  const wallMs = (): number => world.realMs + world.errorMs;
  const random = seededRandom(1);
  const stores = [new MemoryKeyValueStore(), new MemoryKeyValueStore()];
  const boot = async () => {
    const bootMs = world.realMs;
    const monotonicMs = (): number => world.realMs - bootMs;
    const time: ClusterClock = new ClusterClock({
      nodeId: 'm',
      clock: { ...systemClock, wallMs, monotonicMs, schedule: () => () => undefined },
      peerList: { peers: [] },
      client: { queryLeaders: () => [] },
      root: () => root,
      clockHoldMs,
      logger: silentLogger,
    });
    const parts = { clock: time.majority, clusterClock: time, random };
    const endpointOf = <T extends CommandSet>(name: string, machine: GroupStateMachine<T>) =>
      new GroupEndpoint({ ...parts, name, machine, group: groupOver(machine) });
    const root = endpointOf('root', (await RootDriver.open(stores[0])).machine);
    time.majority.start();
    return { time, root, index: endpointOf('index-0', await openIndex(stores[1])) };
  };
  const node = await boot();
  await node.root.propose('InitializeCluster', { settings: { ...SETTINGS, applyVersion } });
  const lease = (holder = 'c1') =>
    node.root.propose('AcquireLease', { name: 'curator', holder, ttlMs: 5_000 });
  const pass = async (ms: number): Promise<void> => {
    world.realMs += ms;
    node.time.majority.start();
    await new Promise(setImmediate);
    await lease();
  };
  const upload = (attributes = {}) => {
    const blobId = newBlobId(indexSlotOfKey(BUCKET_ID, 'a'), wallMs(), random);
    const draft = { ...draftOf('a', 100, 'e'), ...attributes };
    return { ...AT, draft, data: blobData(blobOf('a', 0, { blobId })) };
  };
  const put = (args = upload()) =>
    node.index.propose('CommitVersion', args) as Promise<{
      versionId: string;
      sequence: number;
      lastModifiedMs: number;
    }>;
  await pass(0);
  return {
    world,
    node,
    lease,
    pass,
    upload,
    put,
    jump: () => node.time.status()?.jump,
    accept: () => node.root.propose('AcceptClock', { wallMs: wallMs() }),
    putLocked: () =>
      put(upload({ retention: { mode: 'COMPLIANCE', untilMs: world.realMs + 12 * HOUR_MS } })),
    remove: ({ versionId }: { versionId: string }) =>
      node.index.propose('DeleteVersion', { ...AT, versionId, owner: 'me', tracking }),
    async expire() {
      const versions = await node.index.commands.state.removed.keptUntil(BUCKET_ID, 2 * START_MS);
      return node.index.propose('ExpireVersions', {
        bucketId: BUCKET_ID,
        windowMs: 14 * DAY_MS,
        versions,
      });
    },
    async setError(errorMs: number) {
      world.errorMs = errorMs;
      await pass(2_000);
    },
    async restart(downMs = 5_000) {
      world.realMs += downMs;
      Object.assign(node, await boot());
      await pass(0);
    },
  };
}

describe.each([1, 30, 3_650, -1, -30])('a clock that is wrong by %d days', (days) => {
  it.each([false, true])(
    'expires nothing, and works once corrected (restarts: %s)',
    async (restarts) => {
      const story = await begin();
      const [locked, running] = [await story.putLocked(), story.upload()];
      await story.remove(await story.put());
      await story.setError(days * DAY_MS);
      if (restarts) await story.restart();
      expect(story.jump()!.offsetMs / DAY_MS).toBeCloseTo(days);
      await expect(story.remove(locked)).rejects.toThrow('OBJECT_LOCKED');
      const unlock = {
        bucketId: BUCKET_ID,
        key: 'a',
        versionId: locked.versionId,
        retention: null,
        change: 'r',
      };
      await expect(story.node.index.propose('UpdateVersion', unlock)).rejects.toThrow(
        'OBJECT_LOCKED',
      );
      await story.remove(await story.put());
      const during = await story.put(running);
      expect(await story.expire()).toEqual({ versions: 0 });

      await story.setError(0);
      if (restarts) await story.restart();
      expect(story.jump()).toBeNull();
      const after = await story.putLocked();
      expect(after.lastModifiedMs).toBe(story.world.realMs);
      expect(after.sequence).toBeGreaterThan(during.sequence);
      if (!restarts) expect(timeOfSequence(after.sequence)).toBe(story.world.realMs);
      await expect(story.remove(after)).rejects.toThrow('OBJECT_LOCKED');
      expect(await story.expire()).toEqual({ versions: 0 });
      await story.pass(12 * HOUR_MS);
      await story.remove(after);
    },
  );

  it('does not let a retry execute twice', async () => {
    const story = await begin();
    const command = commandOf('CommitVersion', story.upload(), story.world.realMs);
    const first = decodeRecord(await story.node.index.submit(command));
    for (const errorMs of [0, days * DAY_MS, 0]) {
      await story.setError(errorMs);
      for (let count = 0; count < 32; count += 1) await story.put();
    }
    expect(decodeRecord(await story.node.index.submit(command))).toEqual(first);
  });
});

describe('acceptance', () => {
  it('comes unattended an hour after a long shutdown; timestamps are right at once', async () => {
    const story = await begin();
    const locked = await story.putLocked();
    await story.restart(90 * DAY_MS);
    expect(story.jump()).toMatchObject({ isDowntime: true, acceptedInMs: HOUR_MS });
    expect(await story.put()).toMatchObject({ lastModifiedMs: story.world.realMs });
    expect(await story.lease()).toMatchObject({ trustedMs: START_MS });
    await story.pass(HOUR_MS - 1);
    await expect(story.remove(locked)).rejects.toThrow('OBJECT_LOCKED');
    await story.pass(1);
    await story.restart();
    await story.remove(locked);
  });

  it('waits anew after each step, and small steps add up', async () => {
    const story = await begin();
    for (let step = 1; step <= 5; step += 1) {
      await story.setError(step * 50_000);
      await story.pass(HOUR_MS / 2);
    }
    expect(story.jump()).toMatchObject({ offsetMs: 250_000, isDowntime: false });
  });

  it('of a large step back is never unattended, so no version is backdated', async () => {
    const story = await begin();
    await story.setError(-30 * DAY_MS);
    await story.pass(2 * HOUR_MS);
    expect(story.jump()).toMatchObject({ acceptedInMs: null });
    expect(await story.put()).toMatchObject({ lastModifiedMs: story.world.realMs });
  });

  it('of a large step back needs an operator also with a long hold time', async () => {
    const story = await begin(CLOCK_READINGS_SINCE, 3 * DAY_MS);
    await story.setError(-2 * DAY_MS);
    expect(story.jump()).toMatchObject({ acceptedInMs: null });
  });

  it('of a step back does not shorten the recovery window of a deleted bucket', () => {
    const bucket = { createdMs: START_MS, deletedMs: START_MS };
    const entries = (kind: string) => (kind === 'deleted' ? [['photos', bucket]] : []);
    const put = jest.fn();
    clampTimestamps({ entries, put } as never, START_MS - DAY_MS);
    expect(put.mock.calls).toMatchObject([['deleted', 'photos', { deletedMs: START_MS }]]);
  });

  it.each([30, -30])(
    'of %d days and of their correction adds a minute to the elapsed time',
    async (days) => {
      const story = await begin();
      for (const errorMs of [days * DAY_MS, 0]) {
        await story.setError(errorMs);
        await story.accept();
      }
      const { elapsedMs } = (await story.lease()) as { elapsedMs: number };
      expect((elapsedMs - START_MS) / 60_000).toBeCloseTo(1, 0);
    },
  );

  it('is not needed after many quick restarts', async () => {
    const story = await begin();
    for (let count = 0; count < 5; count += 1) await story.restart(30_000);
    expect(story.jump()).toBeNull();
  });

  it('is refused for another time than the caller sees, and for 1970', async () => {
    const story = await begin();
    await story.setError(DAY_MS);
    await expect(story.node.root.propose('AcceptClock', { wallMs: START_MS })).rejects.toThrow(
      'PRECONDITION_FAILED',
    );
    await story.setError(-START_MS);
    await story.pass(2 * HOUR_MS);
    await expect(story.accept()).rejects.toThrow('PRECONDITION_FAILED');
    expect(story.jump()).toMatchObject({ acceptedInMs: null });
  });

  it('of a wrong time can be undone, but a blob that may have been collected stays fenced', async () => {
    const story = await begin();
    const running = story.upload();
    await story.setError(30 * DAY_MS);
    await story.accept();
    await story.put();
    await story.pass(HOUR_MS);
    await story.setError(0);
    await story.accept();
    expect(await story.put()).toMatchObject({ lastModifiedMs: story.world.realMs });
    await expect(story.put(running)).rejects.toThrow('too old');
  });
});

it('a log that release 1.0 has left in the future works after the upgrade', async () => {
  const story = await begin(CLOCK_READINGS_SINCE - 1);
  await story.setError(30 * DAY_MS);
  await story.put();
  await story.setError(0);
  await story.restart();
  await expect(story.put()).rejects.toThrow('too old');
  await expect(story.accept()).rejects.toThrow('older release');

  await story.node.root.propose('RaiseApplyVersion', { applyVersion: CLOCK_READINGS_SINCE });
  await expect(story.remove(await story.putLocked())).rejects.toThrow('OBJECT_LOCKED');
  await story.accept();
  expect(story.jump()).toBeNull();
  expect(await story.put()).toMatchObject({ lastModifiedMs: story.world.realMs });
  expect(await story.lease('c2')).toMatchObject({ holder: 'c2' });
});

it('a future-dated recovery point gives way to those after the correction', async () => {
  const story = await begin();
  for (const errorMs of [30 * DAY_MS, 0]) {
    await story.setError(errorMs);
    const { realMs } = story.world;
    const origin = { region: 'far', versionId: 'null', sequence: 0, lastModifiedMs: realMs };
    await story.put(story.upload({ replica: { ...origin, completeMs: realMs + errorMs } }));
  }
  const { recoveryPoints } = story.node.index.commands.state.usage.read(BUCKET_ID);
  expect(recoveryPoints).toEqual([['far', story.world.realMs, 0]]);
});

it('the metric of the alert reports a jump, but no ordinary shutdown', async () => {
  const story = await begin();
  const registry = createMetadataMetrics(() => ({ node: story.node }) as never);
  const seconds = async (name: string) =>
    (await registry.getSingleMetric(`azimuth_clock_${name}_seconds`)!.get()).values[0]?.value;
  await story.restart(HOUR_MS);
  expect([await seconds('jump'), await seconds('downtime')]).toEqual([0, 3_600]);
  await story.setError(HOUR_MS);
  expect([await seconds('jump'), await seconds('downtime')]).toEqual([7_200, 0]);
});

describe('the time of a log', () => {
  const reading = { wallMs: START_MS, steadyMs: START_MS, epoch: 1, isStarting: false };
  const time = advanceLogTime(plainLogTime(0), START_MS, reading);

  it('does not step back for a leader that is behind and still replays `root`', () => {
    const stale = {
      wallMs: START_MS - DAY_MS,
      steadyMs: START_MS - HOUR_MS,
      epoch: 1,
      isStarting: true,
    };
    expect(advanceLogTime(time, stale.steadyMs, stale)).toMatchObject({
      nowMs: START_MS,
      steadyMs: START_MS,
    });
  });

  it('does not trust the clock of an offline recovery', () => {
    expect(advanceLogTime(time, START_MS + DAY_MS)).toMatchObject({
      trustedMs: START_MS,
      steadyMs: START_MS,
    });
  });
});
