import { createHash } from 'node:crypto';
import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';

import { IndexCommandSet } from '@azimuth/catalog';
import type { GroupStateMachine } from '@azimuth/catalog';
import { seededRandom, silentLogger, systemFiles } from '@azimuth/common';
import { LogDisk } from '@azimuth/raft';
import {
  checkCommand,
  decodeRecord,
  DELETION_HOLD,
  LAST_RECOVERY,
  newRewind,
  RECOVER,
  recoveryEpochOf,
  SERIALS_PER_RECOVERY,
} from '@azimuth/records';
import type { Recovery } from '@azimuth/records';
import { systemHost } from '@azimuth/runtime';
import { crc32c } from '@node-rs/crc32';

import type { CommandSet } from '../../catalog/src/group-state-machine';
import { decodeVersionId } from '../../catalog/src/index-group/versions/version-id';
import {
  BUCKET_ID,
  commandOf,
  draftOf,
  entryOf,
  IndexDriver,
  inlineData,
  START_MS,
} from '../../catalog/test/index-fixture';
import type { IndexMachine } from '../../catalog/test/index-fixture';
import { RootDriver, SETTINGS } from '../../catalog/test/root-fixture';
import {
  configurationRecord,
  decodeConfiguration,
  isConfigurationEntry,
} from '../../raft/src/core/configuration-entry';
import { staticConfiguration } from '../../raft/src/core/membership';
import { INITIAL_HARD_STATE } from '../../raft/src/core/ready';
import { MetadataDriver } from '../../raft/src/driver/metadata-driver';
import type { RaftGroup } from '../../raft/src/driver/state-machine';
import { Wal } from '../../raft/src/log/wal';
import { segmentName } from '../../raft/src/log/wal-segment';
import { MemoryTransportHub } from '../../raft/test/driver/memory-transport';
import { includes } from '../src/integrity/history';
import {
  openMachine,
  openSnapshotDisk,
  openSnapshots,
  snapshotDirectory,
  writeGroupCount,
} from '../src/node-storage';
import { inspectReplica, recoverReplica } from '../src/recover-replica';
import type { StoppedReplica } from '../src/recover-replica';

const NODE = { nodeId: 'a-000000', zone: 'a', host: 'h', port: 1 };
const LOST = { ...NODE, nodeId: 'b-000000', incarnation: 'i', state: 'voter', mayLead: true };
const STORAGE = {
  ...NODE,
  port: undefined,
  bulkPort: 1,
  rpcPort: 2,
  adminPort: 3,
  incarnation: 'i',
};
const COMMIT = {
  bucketId: BUCKET_ID,
  key: 'k',
  versioning: 'enabled',
  draft: draftOf('k', 1, 'e'),
  data: inlineData('x'),
  precondition: null,
};
const LOGS: Record<string, [string, object][]> = {
  root: [
    ['InitializeCluster', { settings: SETTINGS }],
    ['ChangeMetadataNodes', { expected: [], put: [LOST], remove: [] }],
    ['RegisterNode', { node: STORAGE, disks: [] }],
    ['AcquireLease', { name: 'curator', holder: 'b', ttlMs: 60_000 }],
  ],
  'index-0': [
    ['SetEventConsumer', { bucketId: BUCKET_ID, consumer: 'c', isActive: true }],
    ['CommitVersion', COMMIT],
  ],
};
let replica: StoppedReplica;

beforeEach(async () => {
  const directory = mkdtempSync(join(tmpdir(), 'azimuth-recover-'));
  replica = { ...systemHost, directory, indexGroups: 1, random: seededRandom(1) };
  const writes = Object.entries(LOGS).map(([group, commands]) => ({
    group,
    hardState: { ...INITIAL_HARD_STATE, currentTerm: 1, repairIndex: group === 'root' ? 0 : 9 },
    snapshot: null,
    entries: commands.map(([name, args], at) =>
      entryOf(at + 1, START_MS + at, commandOf(name, args, START_MS)),
    ),
  }));
  await withWal((wal) => wal.write(writes));
});

afterEach(() => rmSync(replica.directory, { recursive: true }));

async function withWal<T>(
  work: (wal: Wal) => T | Promise<T>,
  directory = replica.directory,
): Promise<T> {
  const disk = await LogDisk.create(systemFiles, join(directory, 'log'));
  const { wal } = await Wal.open({ disk, whenEmpty: 'bootstrap', incarnation: 'ours' });
  return Promise.resolve(work(wal)).finally(() => wal.close());
}

/** By default, the clock of the operator is an hour behind the cluster's. */
async function recover(epoch: number, recoveredMs = START_MS - 3_600_000) {
  const ends = await inspectReplica(replica);
  const points = ends.map(({ group, index, timeMs }) => ({ group, index, timeMs: timeMs ?? 0 }));
  const recovery = { epoch, recoveredMs, server: 'a', backup: null, points, lost: null };
  return recoverReplica(replica, NODE, recovery);
}

/** Applies the log as startup does. Returns the voters, and a way to apply more commands. */
async function replay(group: string, machine: GroupStateMachine<CommandSet>) {
  const { entries, hardState } = await withWal((wal) => {
    const log = wal.group(group);
    return { entries: log.entries(1, log.lastIndex() + 1, Infinity), hardState: log.hardState() };
  });
  const empty = new Uint8Array(0);
  await machine.apply(
    entries.map((e) => (isConfigurationEntry(e.data) ? { ...e, data: empty } : e)),
  );
  const run = async <Result>(name: string, args: object): Promise<Result> => {
    const command = commandOf(name, args, machine.nowMs);
    const entry = entryOf(machine.lastApplied() + 1, 0, command);
    const [response] = await machine.apply([{ ...entry, term: hardState.currentTerm }]);
    return (decodeRecord(response!) as { result: Result }).result;
  };
  return { voters: [...decodeConfiguration(entries.at(-1)!.data).voters], hardState, run };
}

it('takes each group from the directory in which it is newest, and names a group that none has', async () => {
  const other = mkdtempSync(join(tmpdir(), 'azimuth-recover-'));
  const entries = [1, 2, 3].map((index) =>
    entryOf(index, START_MS, commandOf('CommitVersion', COMMIT, START_MS)),
  );
  const snapshot = {
    index: 0,
    term: 0,
    configuration: configurationRecord(staticConfiguration(['x'])),
  };
  const hardState = { ...INITIAL_HARD_STATE, currentTerm: 1 };
  await withWal(async (wal) => {
    await wal.write(
      ['index-0', 'index-1', 'index-2'].map((group) => ({ group, hardState, snapshot, entries })),
    );
    await wal.drop('index-2');
  }, other);
  replica = { ...systemHost, ...replica, others: [other] };
  writeGroupCount(systemFiles, other, 4);
  await expect(recover(1)).rejects.toThrow('nothing of the group index-2, index-3');
  writeGroupCount(systemFiles, other, 0);
  await expect(recover(1)).rejects.toThrow('nothing of the group index-2');

  await withWal((wal) => wal.write([{ group: 'index-2', hardState, snapshot, entries }]), other);
  await recover(1);
  rmSync(other, { recursive: true });
  expect(await inspectReplica({ ...replica, others: [] })).toMatchObject([
    { group: 'root', index: 4 + 2 },
    { group: 'index-0', index: 3 + 2, recoveryEpoch: 1 },
    { group: 'index-1', index: 3 + 2, recoveryEpoch: 1 },
    { group: 'index-2', index: 3 + 2, recoveryEpoch: 1 },
  ]);
});

it('dates a group by the servers that have it, not by the newest root', async () => {
  const other = mkdtempSync(join(tmpdir(), 'azimuth-recover-'));
  cpSync(replica.directory, other, { recursive: true });
  const weekLaterMs = START_MS + 7 * 86_400_000;
  await withWal(async (wal) => {
    const entries = [entryOf(5, weekLaterMs, commandOf('AcquireLease', {}, weekLaterMs))];
    await wal.write([{ group: 'root', hardState: null, snapshot: null, entries }]);
  });
  const heard = async () =>
    (await inspectReplica({ ...replica, others: [other] })).map(({ heardMs }) => heardMs);
  expect(await heard()).toEqual([weekLaterMs, weekLaterMs]);
  await withWal((wal) => wal.drop('index-0'));
  expect(await heard()).toEqual([weekLaterMs, START_MS + 3]);
  rmSync(other, { recursive: true });
});

function filesIn(directory: string): string[] {
  return readdirSync(directory, { recursive: true, withFileTypes: true }).map((file) => {
    const path = join(file.parentPath, file.name);
    const bytes = file.isFile() ? readFileSync(path) : '';
    return `${path} ${createHash('sha256').update(bytes).digest('hex')}`;
  });
}

it.each<[string, (bytes: Buffer) => Buffer, boolean]>([
  ['intact', (bytes) => bytes, false],
  ['torn', (bytes) => Buffer.concat([bytes, Buffer.from('half a record')]), false],
  ['damaged', (bytes) => bytes.subarray(0, -1), true],
])(
  'with %s logs, a plan changes no byte, and a recovery none of another server',
  async (_, spoil, isDamaged) => {
    const { directory } = replica;
    const segment = join(directory, 'log', segmentName(1, 1));
    writeFileSync(segment, spoil(readFileSync(segment)));
    const other = mkdtempSync(join(tmpdir(), 'azimuth-recover-'));
    cpSync(directory, other, { recursive: true });
    replica = { ...systemHost, ...replica, others: [other, join(other, 'without-a-log')] };
    const [ours, theirs] = [filesIn(directory), filesIn(other)];

    expect((await inspectReplica(replica))[0]).toMatchObject({ index: 4, isDamaged });
    expect([filesIn(directory), filesIn(other)]).toEqual([ours, theirs]);
    await recover(1);
    expect(filesIn(other)).toEqual(theirs);
    rmSync(other, { recursive: true });
  },
);

it.each<[string, (path: string) => void, boolean]>([
  ['intact', () => undefined, false],
  ['changed', (path) => writeFileSync(path, 'fable'), true],
  ['missing', (path) => rmSync(path), true],
])(
  'a plan reads a file of a snapshot that is %s, and takes a sound one',
  async (_, spoil, isCorrupt) => {
    const bytes = Buffer.from('table');
    const file = { id: 'a'.repeat(24), name: '1.ldb', sizeBytes: 5, checksum: crc32c(bytes) };
    const configuration = configurationRecord(staticConfiguration(['x']));
    const store = await openSnapshots(systemHost, replica.directory, 'root');
    await store.add({ index: 2, term: 1, configuration, files: [file] }, () =>
      Readable.from([bytes]),
    );
    const other = mkdtempSync(join(tmpdir(), 'azimuth-recover-'));
    cpSync(replica.directory, other, { recursive: true });
    spoil(join(snapshotDirectory(replica.directory, 'root'), file.id));
    expect((await inspectReplica(replica))[0]).toMatchObject({ isRotten: isCorrupt });
    const [chosen] = await inspectReplica({ ...replica, others: [other] });
    expect(chosen).toMatchObject({
      isRotten: false,
      directory: isCorrupt ? other : replica.directory,
    });

    await recover(1);
    const fromNewer = inspectReplica({ ...replica, directory: other, others: [replica.directory] });
    expect(await fromNewer.then(() => 'taken', String)).toContain(
      isCorrupt ? 'is corrupt' : 'taken',
    );
    rmSync(other, { recursive: true });
  },
);

it('tells how far each group has come, and refuses a replica that lacks one', async () => {
  expect(await inspectReplica(replica)).toMatchObject([
    { group: 'root', index: 4, timeMs: START_MS + 3, recoveryEpoch: 0, isDamaged: false },
    { group: 'index-0', index: 2, timeMs: START_MS + 1, isDamaged: true },
  ]);
  await expect(inspectReplica({ ...replica, indexGroups: 2 })).rejects.toThrow('index-1');
});

it('root goes on with one voter, beyond the ids of the lost history, and holds deletions', async () => {
  const history = await recover(2);
  const root = await RootDriver.open();
  const { voters, run } = await replay('root', root.machine);
  const { state } = root.machine.commands;

  expect(voters).toEqual([NODE.nodeId]);
  expect(state.metadataNodes()).toMatchObject([{ ...NODE, incarnation: 'ours', state: 'voter' }]);
  expect(recoveryEpochOf(history)).toBe(2);
  expect(includes(root.machine.commands.history, history)).toBe(true);
  expect(root.machine.nowMs).toBe(START_MS + 3);
  expect(state.counters.lastPgId).toBe(2e6);
  expect(state.get('document', DELETION_HOLD)).not.toBeNull();
  // A watcher comes from the lost history, which had gone further.
  expect(root.watch(1_000)).toMatchObject({ kind: 'full', version: 2 * SERIALS_PER_RECOVERY + 5 });
  expect(await run('AcquireLease', { name: 'curator', holder: 'a', ttlMs: 1 })).toMatchObject({
    holder: 'a',
    epoch: 2e6 + 2,
  });
  expect(state.get('node', NODE.nodeId)).toMatchObject({ state: 'down', recoveryEpoch: 2 });
  await run('RegisterNode', { node: STORAGE, disks: [] });
  expect(state.get('node', NODE.nodeId)).toMatchObject({ state: 'up', recoveryEpoch: 2 });
});

it('a running rewind begins again, because the index groups may lack what it has done', async () => {
  const names = { bucket: 'photos', bucketId: BUCKET_ID };
  const bucket = { name: names.bucket, bucketId: BUCKET_ID, owner: 'me', versioning: 'enabled' };
  const order = newRewind(START_MS - 1, 'a');
  const progress = { afterKey: 'am', result: { ...order, restore: 9 }, isFinished: false };
  const commands: [string, object][] = [
    ['CreateBucket', { ...bucket, configurations: {} }],
    ['BeginRewind', { ...names, toMs: order.toMs, prefix: order.prefix }],
    ['SaveBucketScan', { bucketId: BUCKET_ID, purpose: 'rewind', revision: 6, ...progress }],
  ];
  const entries = commands.map(([name, args], at) =>
    entryOf(at + 5, START_MS + 5, commandOf(name, args, START_MS)),
  );
  await withWal((wal) => wal.write([{ group: 'root', hardState: null, snapshot: null, entries }]));
  await recover(1);
  const root = await RootDriver.open();
  await replay('root', root.machine);

  const [scan] = root.machine.commands.state.all('scan');
  expect(scan).toMatchObject({ startedMs: START_MS + 5, afterKey: null, result: order });
  // A curator that has survived cannot store its old progress.
  expect(scan?.revision).toBeGreaterThan(7);
});

it('T6, E4: an index group marks its lock trail, and its ids and event positions jump', async () => {
  await recover(1, START_MS + 50);
  const index = await IndexDriver.open();
  const { hardState, run } = await replay('index-0', index.machine);
  expect(hardState.repairIndex).toBe(0);

  const { entries } = await index.query('ReadLockTrail', { position: 0, limit: 9 });
  expect(entries.map(({ decision }) => JSON.parse(decision) as unknown)).toMatchObject([
    { action: 'recover', recoveryEpoch: 1, timeMs: START_MS + 50, keptUntilMs: START_MS + 1 },
  ]);
  const { versionId } = await run<{ versionId: string }>('CommitVersion', COMMIT);
  expect(decodeVersionId(versionId)?.sequence).toBeGreaterThan(256 * SERIALS_PER_RECOVERY);

  await run('AdvanceEventConsumer', { bucketId: BUCKET_ID, consumer: 'c', position: 2 });
  const events = await index.query('ReadEvents', { bucketId: BUCKET_ID, position: 2, limit: 9 });
  expect(events.map(({ position }) => position - SERIALS_PER_RECOVERY)).toEqual([0, 1]);
});

it('can run again after it was killed, and still reports the first loss', async () => {
  await recover(1, START_MS + 50);
  expect((await inspectReplica(replica))[0]).toMatchObject({
    recoveryEpoch: 1,
    timeMs: START_MS + 3,
  });
  await withWal((wal) => {
    const entry = entryOf(7, START_MS + 90, commandOf('MarkHistory', {}, START_MS));
    const entries = [{ ...entry, term: wal.group('root').hardState().currentTerm }];
    return wal.write([{ group: 'root', hardState: null, snapshot: null, entries }]);
  });
  await recover(2, START_MS + 100);
  const { machine } = await RootDriver.open();
  await replay('root', machine);
  const report = JSON.parse(machine.commands.state.get('document', LAST_RECOVERY)![1]) as Recovery;
  expect([report.epoch, report.points[0]?.timeMs]).toEqual([2, START_MS + 3]);
});

it.each(['root', 'index'] as const)('nobody can propose a recovery to a running %s', (kind) => {
  expect(() => checkCommand(kind, commandOf(RECOVER, {}, START_MS))).toThrow('INVALID_ARGUMENT');
});

it('gives the recovery to the child of a split that the survivor had not applied yet', async () => {
  const split = entryOf(
    3,
    START_MS,
    commandOf('SplitGroup', { split: 2, incarnations: [] }, START_MS),
  );
  await withWal((wal) =>
    wal.write([{ group: 'index-0', hardState: null, snapshot: null, entries: [split] }]),
  );
  await recover(1);
  const common = { ...systemHost, logger: silentLogger };
  const storage = {
    ...common,
    dataDirectory: replica.directory,
    faults: null,
    scrubPeriodMs: Infinity,
    reserve: { reserveBytes: 0, spaceLevel: 'ample' as const },
  };
  const machines: IndexMachine[] = [];
  const open = async (group: string): Promise<IndexMachine> => {
    machines.push(
      await openMachine(storage, group, (...parts) => new IndexCommandSet(...parts, { group })),
    );
    return machines.at(-1)!;
  };
  let onLeader: (group: RaftGroup) => void;
  const child = new Promise<RaftGroup>((resolve) => (onLeader = resolve));
  const onAdded = (name: string, group: RaftGroup): void => {
    group.onLeadershipChange(
      ({ role }) => name === 'index-1' && role === 'leader' && onLeader(group),
    );
  };
  const driver = new MetadataDriver({
    ...{
      ...common,
      nodeId: NODE.nodeId,
      voters: [LOST.nodeId],
      whenEmpty: 'join',
      wasCleanShutdown: false,
    },
    disk: await LogDisk.create(systemFiles, join(replica.directory, 'log')),
    openSnapshotDisk: (group) => openSnapshotDisk(storage, group),
    children: { open, onAdded },
    transport: new MemoryTransportHub().transport(NODE.nodeId),
    random: seededRandom(1),
    onFatal: () => undefined,
  });
  driver.addGroup('index-0', await open('index-0'));
  await driver.start();
  await (await child).readIndex();
  expect(machines.at(-1)?.counters).toMatchObject({ recoveryEpoch: 1, versions: 1 });
  await driver.close();
  for (const machine of machines) await machine.close();
});
