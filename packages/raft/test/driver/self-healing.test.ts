import { seededRandom, silentLogger } from '@azimuth/common';

import { DEFAULT_RAFT_CONFIG } from '../../src/core/config';
import { MetadataDriver } from '../../src/driver/metadata-driver';
import type { MetadataDriverOptions } from '../../src/driver/metadata-driver';
import type { Finding, RaftGroup } from '../../src/driver/state-machine';
import { MemoryTransportHub } from './memory-transport';
import { RamDisk } from '../log/ram-disk';
import { clock, eventually, passTime } from './passing-time';
import { encodeCommand, RegisterMachine } from './register-machine';

const VOTERS = ['n1', 'n2', 'n3'];
/** Settings for frequent compaction. One proposal batch would exceed the default log limit. */
const COMPACTING = {
  compactionBytesMin: 2048,
  trailingEntries: 4,
  logBytesMax: 1e9,
  keptLogBytes: 0,
};

const FILE = /^[0-9a-f]{24}$/;
const DAMAGES = [
  ['the manifest', /^manifest-/],
  ['a file', FILE],
] as const;

interface Node {
  readonly id: string;
  readonly driver: MetadataDriver;
  readonly machine: RegisterMachine;
  readonly group: RaftGroup;
  readonly findings: Finding[];
  readonly fatal: unknown[];
}

const write = (key: string, value: string): Buffer =>
  encodeCommand({ id: `${key}=${value}`, key, value });

passTime();

/** A metadata node repairs corruption on its own disk without an operator. */
describe('corruption of what a metadata node stores', () => {
  let logs: Record<string, RamDisk>;
  let snapshots: Record<string, RamDisk>;
  const hub = new MemoryTransportHub();
  const nodes = new Map<string, Node>();

  beforeEach(() => {
    logs = Object.fromEntries(VOTERS.map((id) => [id, new RamDisk()]));
    snapshots = Object.fromEntries(VOTERS.map((id) => [id, new RamDisk()]));
  });

  afterEach(async () => {
    for (const id of [...nodes.keys()]) await stop(id);
  });

  async function start(id: string, more: Partial<MetadataDriverOptions> = {}): Promise<Node> {
    const findings: Finding[] = [];
    const fatal: unknown[] = [];
    const driver = new MetadataDriver({
      nodeId: id,
      voters: VOTERS,
      disk: logs[id]!,
      openSnapshotDisk: () => Promise.resolve(snapshots[id]!),
      whenEmpty: 'bootstrap',
      wasCleanShutdown: true,
      transport: hub.transport(id),
      clock,
      random: seededRandom(id.charCodeAt(1)),
      logger: silentLogger,
      onFatal: (error) => fatal.push(error),
      onFinding: (finding) => findings.push(finding),
      tickMs: 10,
      raft: { ...DEFAULT_RAFT_CONFIG, electionTimeoutTicksMin: 10 },
      ...COMPACTING,
      ...more,
    });
    const machine = new RegisterMachine();
    const group = driver.addGroup('root', machine);
    await driver.start();
    const node = { id, driver, machine, group, findings, fatal };
    nodes.set(id, node);
    return node;
  }

  async function stop(id: string): Promise<void> {
    await nodes.get(id)?.driver.close();
    nodes.delete(id);
  }

  const leader = (): Promise<Node> =>
    eventually(() => [...nodes.values()].find(({ group }) => group.status().role === 'leader'));

  async function fill(node: Node, rounds: number): Promise<void> {
    for (let round = 0; round < rounds; round += 1) {
      const values = Array.from({ length: 20 }, (_, key) =>
        node.group.propose(write(String(key), String(round).repeat(20))),
      );
      await Promise.all(values);
    }
  }

  const configurationIndexOf = (group: RaftGroup): number => group.membership().configurationIndex;

  async function fillAndSettle(): Promise<Node> {
    const first = await leader();
    await fill(first, 20);
    await eventually(() => first.group.membership().isSettled);
    return first;
  }

  /** Corrupts the snapshots, once none is being written. */
  async function flip(id: string, pattern = FILE): Promise<void> {
    let names: readonly string[] = [];
    for (let calm = 0; calm < 10; calm += 1) {
      await clock.sleep(5);
      const found = await snapshots[id]!.list();
      if (found.join() !== names.join()) calm = 0;
      names = found;
    }
    // Both copies of a manifest, or two files.
    for (const name of names.filter((each) => pattern.test(each)).slice(-2))
      snapshots[id]!.flipLive(name, 60);
  }

  async function expectEqualReplicas(): Promise<void> {
    const first = await leader();
    await first.group.propose(write('last', 'one'));
    const index = first.machine.lastApplied();
    for (const { machine } of nodes.values()) {
      await eventually(() => machine.lastApplied() >= index);
      expect(await machine.stateHash()).toBe(await first.machine.stateHash());
    }
  }

  it.each(DAMAGES)(
    'rebuilds a replica from its peers when %s of its snapshot is corrupt',
    async (_, pattern) => {
      for (const id of VOTERS) await start(id);
      const first = await leader();
      await fill(first, 20);
      const victim = VOTERS.find((id) => id !== first.id)!;
      await eventually(() => nodes.get(victim)!.machine.lastApplied() > 300);
      await stop(victim);
      await flip(victim, pattern);
      const { findings, group } = await start(victim, { wasCleanShutdown: false });
      expect(findings).toEqual([{ group: 'root', problem: 'state', remedy: 'peers' }]);
      expect(group.status().isDamaged).toBe(true);
      await eventually(() => !group.status().isDamaged);
      await expectEqualReplicas();
    },
  );

  it('does not forget a group that no other node has', async () => {
    const voters = ['n1'];
    const single = await start('n1', { voters });
    await leader();
    await fill(single, 20);
    await stop('n1');
    await flip('n1');
    const reopened = start('n1', { voters, wasCleanShutdown: false });
    await expect(reopened).rejects.toMatchObject({ code: 'STATE_CORRUPT' });
  });

  it('does not forget a group whose other voters have left since the log starts', async () => {
    for (const id of VOTERS) await start(id);
    const { id, group } = await fillAndSettle();
    await group.changeMembership({ voters: [id], learners: [] }, configurationIndexOf(group));
    for (const each of VOTERS) await stop(each);
    await flip(id);
    const reopened = start(id, { wasCleanShutdown: false });
    await expect(reopened).rejects.toMatchObject({ code: 'STATE_CORRUPT' });
  });

  it('rebuilds a group whose log started before there were other voters', async () => {
    const alone = { voters: ['n1'] };
    const first = await start('n1', alone);
    await leader();
    await first.group.propose(write('a', '1'));
    for (const id of ['n2', 'n3']) await start(id, { ...alone, whenEmpty: 'join' });
    for (const [voters, learners] of [
      [['n1'], ['n2', 'n3']],
      [VOTERS, []],
    ] as const) {
      await eventually(() => first.group.membership().isSettled);
      const members = (): boolean =>
        first.group
          .membership()
          .members.every(({ isAlive, matchIndex }) => isAlive && matchIndex > 0);
      await eventually(members);
      await first.group.changeMembership({ voters, learners }, configurationIndexOf(first.group));
    }
    await first.driver.rebuildReplica('root');
    await stop('n1');
    const { group, findings } = await start('n1', alone);
    expect(findings).toEqual([{ group: 'root', problem: 'state', remedy: 'peers' }]);
    expect(group.membership().configuration.voters).toEqual(VOTERS);
    await eventually(() => !group.status().isDamaged);
    await expectEqualReplicas();
  });

  it.each(DAMAGES)(
    'replaces a snapshot when %s is corrupt, and remembers a corrupt file',
    async (_, pattern) => {
      for (const id of VOTERS) await start(id);
      const first = await leader();
      await fill(first, 20);
      await flip(first.id, pattern);
      await first.driver.verifySnapshots(() => Promise.resolve());
      expect(first.findings[0]).toEqual({ group: 'root', problem: 'snapshot', remedy: 'local' });
      await eventually(() => (first.group.status().role === 'leader') === (pattern !== FILE));
      await expectEqualReplicas();
      await stop(first.id);
      const again = await start(first.id, { wasCleanShutdown: false });
      await again.driver.verifySnapshots(() => Promise.resolve());
      expect(again.findings).toEqual([]);
      const isPinned = await again.group.pinSnapshot().then(Boolean, () => false);
      expect([again.group.hasCorruptFile(), isPinned]).toEqual([
        pattern === FILE,
        pattern !== FILE,
      ]);
    },
  );

  it('lets the only voter go on with a corrupt file when its records are intact', async () => {
    const single = await start('n1', { voters: ['n1'] });
    await fill(await leader(), 20);
    const pin = await single.group.pinSnapshot();
    await flip('n1');
    // A backup comes before the scrub.
    for (const { id } of pin.manifest.files) await pin.read(id, 0);
    const count = single.findings.length;
    expect(count).toBeGreaterThan(0);
    await eventually(() => !single.group.hasCorruptFile());
    (await single.group.pinSnapshot()).release();
    await single.driver.verifySnapshots(() => Promise.resolve());
    expect(single.findings).toHaveLength(count);
  });

  it('a leader with a corrupt file lets another voter bring a late node up to date', async () => {
    for (const id of VOTERS) await start(id);
    const first = await leader();
    const late = VOTERS.find((id) => id !== first.id)!;
    await stop(late);
    await fill(first, 20);
    await flip(first.id);
    const { machine } = await start(late);
    await eventually(() => machine.lastApplied() === first.machine.lastApplied());
    expect(first.findings).toContainEqual({ group: 'root', problem: 'snapshot', remedy: 'local' });
    expect((await leader()).id).not.toBe(first.id);
    await expectEqualReplicas();
  });

  it('takes a group that it rebuilds from its leader, snapshot and all', async () => {
    for (const id of VOTERS) await start(id);
    const first = await leader();
    await fill(first, 20);
    const victim = nodes.get(VOTERS.find((id) => id !== first.id)!)!;
    await eventually(() => victim.machine.lastApplied() > 300);
    // As if LevelDB had lost a record: no checksum is wrong.
    victim.machine.registers.delete('7');
    await victim.driver.rebuildReplica('root');
    expect(victim.fatal).toMatchObject([{ code: 'STATE_CORRUPT' }]);
    await stop(victim.id);
    const { group, findings } = await start(victim.id);
    expect(findings).toEqual([{ group: 'root', problem: 'state', remedy: 'peers' }]);
    await eventually(() => !group.status().isDamaged);
    await expectEqualReplicas();
    expect((await logs[victim.id]!.list()).join()).not.toContain('rebuild-');
  });

  it('keeps the log of a group that nobody else is known to have', async () => {
    for (const id of VOTERS) await start(id);
    const first = await fillAndSettle();
    const victim = nodes.get(VOTERS.find((id) => id !== first.id)!)!;
    await eventually(() => victim.machine.lastApplied() === first.machine.lastApplied());
    await victim.driver.rebuildReplica('root');
    await stop(victim.id);
    const tails: unknown[] = [];
    const isHeldByOthers = (_group: string, tail: { index: number }): Promise<boolean> => {
      tails.push(tail.index);
      return Promise.resolve(false);
    };
    const { group, findings } = await start(victim.id, { isHeldByOthers });
    expect(tails).toEqual([first.group.status().lastApplied]);
    expect(group.status().isDamaged).toBe(false);
    expect(findings.filter(({ remedy }) => remedy === 'peers')).toEqual([]);
    expect((await logs[victim.id]!.list()).join()).not.toContain('rebuild-');
    await expectEqualReplicas();
  });
});
