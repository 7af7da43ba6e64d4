import { seededRandom, silentLogger, StoreError, systemClock } from '@azimuth/common';
import type { Clock } from '@azimuth/common';

import { DEFAULT_RAFT_CONFIG } from '../../src/core/config';
import { MetadataDriver } from '../../src/driver/metadata-driver';
import type { MetadataDriverOptions } from '../../src/driver/metadata-driver';
import type { RaftGroup } from '../../src/driver/state-machine';
import { MemoryTransportHub } from './memory-transport';
import type { RaftTransport, SnapshotRequest } from '../../src/transport/transport';
import { RamDisk } from '../log/ram-disk';
import { clock, eventually, passTime } from './passing-time';
import { encodeCommand, RegisterMachine } from './register-machine';

const VOTERS = ['n1', 'n2', 'n3'];

interface Node {
  readonly id: string;
  readonly driver: MetadataDriver;
  readonly machine: RegisterMachine;
  readonly group: RaftGroup;
}

class Cluster {
  readonly hub = new MemoryTransportHub();
  readonly nodes = new Map<string, Node>();
  readonly logs = Object.fromEntries(VOTERS.map((id) => [id, new RamDisk()]));
  readonly snapshots = Object.fromEntries(VOTERS.map((id) => [id, new RamDisk()]));
  readonly fatal: unknown[] = [];

  async start(
    id: string,
    more: Partial<MetadataDriverOptions> = {},
    machine = new RegisterMachine(),
  ): Promise<Node> {
    const driver = new MetadataDriver({
      nodeId: id,
      voters: VOTERS,
      disk: this.logs[id]!,
      openSnapshotDisk: () => Promise.resolve(this.snapshots[id]!),
      whenEmpty: 'bootstrap',
      wasCleanShutdown: true,
      transport: this.hub.transport(id),
      clock,
      random: seededRandom(id.charCodeAt(1)),
      logger: silentLogger,
      onFatal: (error) => this.fatal.push(error),
      tickMs: 10,
      raft: { ...DEFAULT_RAFT_CONFIG, electionTimeoutTicksMin: 10 },
      ...more,
    });
    const group = driver.addGroup('root', machine);
    await driver.start();
    const node = { id, driver, machine, group };
    this.nodes.set(id, node);
    return node;
  }

  async stop(id: string): Promise<void> {
    await this.nodes.get(id)?.driver.close();
    this.nodes.delete(id);
  }

  async leader(): Promise<Node> {
    return eventually(() =>
      [...this.nodes.values()].find(({ group }) => group.status().role === 'leader'),
    );
  }
}

const write = (key: string, value: string): Buffer =>
  encodeCommand({ id: `${key}=${value}`, key, value });

passTime();

describe('metadata driver', () => {
  let cluster: Cluster;

  beforeEach(() => {
    cluster = new Cluster();
  });

  afterEach(async () => {
    for (const id of [...cluster.nodes.keys()]) await cluster.stop(id);
    expect(cluster.fatal).toEqual([]);
  });

  it('responds to a proposal with the result of apply, and replicates it', async () => {
    for (const id of VOTERS) await cluster.start(id);
    const leader = await cluster.leader();
    const index = await leader.group.propose(write('a', '1'));
    expect(leader.machine.registers.get('a')).toEqual({ value: '1', version: index });
    await leader.group.readIndex();
    for (const { machine } of cluster.nodes.values()) {
      await eventually(() => machine.registers.get('a')?.value === '1');
    }
  });

  it('a replica that was dropped and opened again elects no former member with an older log', async () => {
    const children = {
      open: () => Promise.resolve(new RegisterMachine()),
      onAdded: () => undefined,
    };
    for (const id of VOTERS) await cluster.start(id, { children });
    const leader = await cluster.leader();
    const [stale, other] = VOTERS.filter((id) => id !== leader.id) as [string, string];
    await leader.group.propose(write('a', '1'));
    await cluster.stop(stale);
    await leader.group.propose(write('a', '2'));
    await cluster.stop(other);
    await leader.driver.dropGroup('root');
    cluster.snapshots[leader.id] = new RamDisk();
    await leader.driver.openGroup('root');

    const { group } = await cluster.start(stale);
    const startedMs = clock.monotonicMs();
    await eventually(() => group.leader() !== null || clock.monotonicMs() > startedMs + 2_000);
    expect(group.leader()).toBeNull();
  });

  describe('without waiting for the election timeout', () => {
    /** Starts n1 as the leader of two followers whose election timeout never comes. */
    async function startBehindLeader(silenceMs: number): Promise<readonly Node[]> {
      const raft = {
        ...DEFAULT_RAFT_CONFIG,
        electionTimeoutTicksMin: 1e6,
        electionTimeoutTicksMax: 2e6,
      };
      const followers = await Promise.all(
        ['n2', 'n3'].map((id) => cluster.start(id, { raft, silenceMs })),
      );
      await cluster.start('n1');
      await eventually(() => followers.every(({ group }) => group.leader() === 'n1'));
      return followers;
    }

    it('replaces a leader that misses its heartbeats', async () => {
      await startBehindLeader(200);
      await cluster.stop('n1');
      expect((await cluster.leader()).id).not.toBe('n1');
    });

    it('knows which follower has much to apply, and elects the other one', async () => {
      const [slow, other] = (await startBehindLeader(3_600_000)) as [Node, Node];
      const { group } = cluster.nodes.get('n1')!;
      const apply = slow.machine.apply.bind(slow.machine);
      slow.machine.apply = (entries) => clock.sleep(2_000).then(() => apply(entries));
      await Promise.all(Array.from({ length: 3_000 }, (_, n) => group.propose(write('a', `${n}`))));
      const lagging = () => group.membership().members.filter(({ applyLag }) => applyLag >= 3_000);
      await clock.sleep(200);
      expect(lagging()).toMatchObject([{ nodeId: slow.id }]);
      await cluster.stop('n1');
      await clock.sleep(5);
      for (const { driver } of [slow, other]) driver.disconnected('n1');
      expect((await cluster.leader()).id).toBe(other.id);
    });

    it('replaces a leader whose connections end', async () => {
      const followers = await startBehindLeader(3_600_000);
      await cluster.stop('n1');
      // The messages on their way arrive before the end of a connection.
      await new Promise(setImmediate);
      for (const { driver } of followers) driver.disconnected('n1');
      expect((await cluster.leader()).id).not.toBe('n1');
    });
  });

  it('lets a follower apply in large batches, and a leader at once', async () => {
    const leader = await cluster.start('n1');
    const follower = await cluster.start('n2', { tickMs: 3_600_000 });
    await eventually(() => leader.group.status().role === 'leader');
    const propose = (name: string, count: number): Promise<unknown> =>
      Promise.all(
        Array.from({ length: count }, (_, n) => leader.group.propose(write(name, `${n}`))),
      );
    await propose('few', 10);
    expect(leader.machine.registers.get('few')?.value).toBe('9');
    await eventually(() => follower.group.status().commitIndex > 10);
    expect(follower.group.status().lastApplied).toBe(0);
    await propose('many', 64);
    await eventually(() => follower.machine.registers.has('many'));
  });

  it('pitfall 30: a wall clock that jumps by an hour fires no timer', async () => {
    let jumps = 0;
    const jumping: Clock = {
      ...systemClock,
      monotonicMs: () => clock.monotonicMs(),
      schedule: (delayMs, callback) => clock.schedule(delayMs, callback),
      sleep: (delayMs, signal) => clock.sleep(delayMs, signal),
      wallMs: () => {
        jumps += 1;
        return clock.wallMs() + (jumps % 2 === 0 ? -3_600_000 : 3_600_000);
      },
    };
    for (const id of VOTERS) await cluster.start(id, { clock: jumping });
    const leader = await cluster.leader();
    const { term } = leader.group.status();
    for (let round = 0; round < 20; round += 1) {
      await leader.group.propose(write(`key-${round}`, '1'));
      await leader.group.readIndex();
    }
    expect(leader.group.status()).toMatchObject({ role: 'leader', term });
  });

  it('refuses proposals and reads on a follower and names the leader', async () => {
    for (const id of VOTERS) await cluster.start(id);
    const leader = await cluster.leader();
    const follower = [...cluster.nodes.values()].find(({ id }) => id !== leader.id)!;
    await eventually(() => follower.group.leader() === leader.id);
    const refusal = { code: 'NOT_LEADER', detail: { leader: leader.id } };
    await expect(follower.group.propose(write('a', '1'))).rejects.toMatchObject(refusal);
    await expect(follower.group.readIndex()).rejects.toMatchObject(refusal);
  });

  it('elects another leader when the leader stops, and keeps what was acknowledged', async () => {
    for (const id of VOTERS) await cluster.start(id);
    const first = await cluster.leader();
    await first.group.propose(write('a', '1'));
    await cluster.stop(first.id);
    const second = await cluster.leader();
    await second.group.readIndex();
    expect(second.machine.registers.get('a')?.value).toBe('1');
  });

  describe('a follower that is far behind', () => {
    const COMPACTING = { compactionBytesMin: 4096, trailingEntries: 4, logBytesMax: 1e9 };
    let pieces: string[];
    /** Called before each step of a transfer. It may throw. */
    let onStep: (request: SnapshotRequest) => Promise<void> | void;
    let leader: Node;
    let late: string;

    function start(id: string, more: Partial<MetadataDriverOptions> = {}): Promise<Node> {
      const transport = cluster.hub.transport(id);
      const sendSnapshot: RaftTransport['sendSnapshot'] = async (to, request) => {
        await onStep(request);
        if (request.piece !== null) pieces.push(request.piece.fileId);
        return transport.sendSnapshot(to, request);
      };
      return cluster.start(id, {
        ...COMPACTING,
        transport: { ...transport, sendSnapshot },
        ...more,
      });
    }

    async function fill(): Promise<void> {
      for (let round = 0; round < 20; round += 1) {
        const keys = Array.from({ length: 20 }, (_, key) => String(key));
        await Promise.all(
          keys.map((key) => leader.group.propose(write(key, `${round}`.repeat(20)))),
        );
      }
    }

    async function leaveBehind(more: Partial<MetadataDriverOptions>): Promise<void> {
      [pieces, onStep] = [[], () => undefined];
      for (const id of VOTERS) await start(id, more);
      leader = await cluster.leader();
      late = VOTERS.find((id) => id !== leader.id)!;
      await cluster.stop(late);
      await eventually(() => leader.group.membership().members.some(({ isAlive }) => !isAlive));
      await fill();
    }

    async function expectCaughtUp(): Promise<void> {
      const { machine } = await eventually(() => {
        const node = cluster.nodes.get(late);
        return node?.machine.lastApplied() === leader.machine.lastApplied() && node;
      });
      expect(await machine.stateHash()).toBe(await leader.machine.stateHash());
    }

    it('needs no snapshot while the log is within its budget, and the log shrinks afterwards', async () => {
      await leaveBehind({ wal: { segmentBytesMax: 1024 } });
      const files = (): Promise<number> => cluster.logs[leader.id]!.list().then((n) => n.length);
      const before = await files();
      await start(late);
      await expectCaughtUp();
      expect(pieces).toEqual([]);
      await clock.sleep(1_000);
      expect(await files()).toBeLessThan(before / 2);
    });

    it.each([
      ['the log is over its budget', { keptLogBytes: 8192 }],
      [
        'the volume has no space to spare',
        { volume: { spaceLevel: 'ample', unneededBytes: 0, hasSpaceFor: () => true } },
      ],
    ] as const)('gets a snapshot when %s (pitfall 25)', async (_, more) => {
      await leaveBehind(more);
      await start(late);
      await expectCaughtUp();
      expect(pieces.length).toBeGreaterThan(20);
    });

    it('gets each file once, though the connection breaks and it restarts, and the leader moves on', async () => {
      await leaveBehind({ keptLogBytes: 16_384 });
      const indexes = new Set<number>();
      const reboot = async (): Promise<void> => {
        await cluster.stop(late);
        await eventually(() => leader.group.membership().members.some(({ isAlive }) => !isAlive));
        await clock.sleep(1_000);
        await start(late);
      };
      const mishaps = new Map<number, () => Promise<unknown>>([
        [5, fill],
        [12, reboot],
      ]);
      onStep = async ({ index }) => {
        indexes.add(index);
        const mishap = mishaps.get(pieces.length);
        if (!mishaps.delete(pieces.length)) return;
        await mishap?.();
        throw new StoreError('UNAVAILABLE');
      };
      await start(late);
      await eventually(() => mishaps.size === 0);
      await expectCaughtUp();
      expect(indexes.size).toBe(1);
      expect(pieces).toEqual([...new Set(pieces)]);
    });

    it('asks again for a file that was corrupt on its way', async () => {
      await leaveBehind({ keptLogBytes: 0 });
      onStep = ({ piece }) => {
        if (piece !== null && pieces.length === 3) piece.data[0]! ^= 1;
      };
      await start(late);
      await expectCaughtUp();
      expect(pieces[4]).toBe(pieces[3]);
    });

    it('takes nothing of a snapshot for which it has no space', async () => {
      await leaveBehind({ keptLogBytes: 0 });
      let offers = 0;
      onStep = () => void (offers += 1);
      const hasSpaceFor = (sizeBytes: number): boolean => sizeBytes < 1_000 || offers > 3;
      await start(late, { volume: { spaceLevel: 'ample', unneededBytes: 0, hasSpaceFor } });
      await eventually(() => offers > 1);
      if (offers <= 3) expect(pieces).toEqual([]);
      await expectCaughtUp();
    });
  });

  it('pins a snapshot of all that is applied, whose files stay while the state moves on', async () => {
    const { group } = await cluster.start('n1', { voters: ['n1'] });
    await cluster.leader();
    const index = await group.propose(write('a', 'first'));
    const pin = await group.pinSnapshot();
    expect(pin.manifest.index).toBe(index);
    const { id } = pin.manifest.files[1]!;
    const renew = async (): Promise<void> => {
      await group.propose(write('a', 'later'));
      (await group.pinSnapshot()).release();
    };
    for (let round = 0; round < 2; round += 1) await renew();
    expect((await pin.read(id, 0)).toString()).toContain('first');
    await expect(pin.read('../log', 0)).rejects.toMatchObject({ code: 'NOT_FOUND' });
    pin.release();
    for (let round = 0; round < 2; round += 1) await renew();
    expect(await cluster.snapshots['n1']!.list()).not.toContain(id);
  });

  it('rebuilds a state machine that was not closed', async () => {
    for (const id of VOTERS) await cluster.start(id);
    const leader = await cluster.leader();
    const index = (await leader.group.propose(write('a', '1'))) as number;
    for (const id of VOTERS) await cluster.stop(id);
    for (const id of VOTERS) {
      // The power loss has kept the applied index, but not the record.
      const torn = new RegisterMachine();
      torn.restoreApplied(index);
      await cluster.start(id, { wasCleanShutdown: false }, torn);
    }
    const next = await cluster.leader();
    await next.group.readIndex();
    expect(next.machine.registers.get('a')?.value).toBe('1');
  });

  it('hands leadership over without losing a write (pitfall 22)', async () => {
    for (const id of VOTERS) await cluster.start(id);
    const leader = await cluster.leader();
    const target = VOTERS.find((id) => id !== leader.id)!;
    await leader.group.propose(write('a', '1'));
    await leader.group.transferLeadership(target);
    const next = await eventually(() => {
      const node = cluster.nodes.get(target)!;
      return node.group.status().role === 'leader' ? node : undefined;
    });
    await next.group.readIndex();
    expect(next.machine.registers.get('a')?.value).toBe('1');
  });

  it('tells the proposer that the outcome is unknown when leadership is lost', async () => {
    for (const id of VOTERS) await cluster.start(id);
    const leader = await cluster.leader();
    cluster.hub.setIsolated(leader.id, true);
    await expect(leader.group.propose(write('a', '1'))).rejects.toMatchObject({
      code: 'OUTCOME_UNKNOWN',
    });
    cluster.hub.setIsolated(leader.id, false);
  });
});
