import {
  cpSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { IndexCommandSet } from '@azimuth/catalog';
import { NO_FAULTS, silentLogger, systemFiles } from '@azimuth/common';
import type { Faults } from '@azimuth/common';
import type { SpaceLevel } from '@azimuth/records';
import { systemHost } from '@azimuth/runtime';

import { BUCKET_ID, draftOf, IndexDriver, inlineData } from '../../catalog/test/index-fixture';
import type { IndexMachine } from '../../catalog/test/index-fixture';
import {
  quarantineReplica,
  openMachine,
  openSnapshotDisk,
  openSnapshots,
  removeUnclosedState,
  requireOwnStates,
  writeBufferOf,
} from '../src/node-storage';
import type { NodeStorageOptions } from '../src/node-storage';

/** A body large enough to go to a value file instead of the ordered store. */
const BODY = 'x'.repeat(700);

let directory: string;
let faults: Faults;
let options: NodeStorageOptions;
let machine: IndexMachine;

const open = () =>
  openMachine(options, 'index-0', (records, counters) => new IndexCommandSet(records, counters));

beforeEach(async () => {
  directory = mkdtempSync(join(tmpdir(), 'azimuth-node-storage-'));
  faults = NO_FAULTS;
  options = {
    ...{ dataDirectory: directory, scrubPeriodMs: 1_000_000 },
    ...{ ...systemHost, logger: silentLogger },
    faults: { current: () => faults, close: () => undefined },
    reserve: { reserveBytes: 0, spaceLevel: 'ample' },
  };
  machine = await open();
});

afterEach(async () => {
  faults = NO_FAULTS;
  await machine.close();
  rmSync(directory, { recursive: true, force: true });
});

function put(key: string): ReturnType<IndexDriver['run']> {
  return new IndexDriver(machine).run('CommitVersion', {
    ...{ bucketId: BUCKET_ID, key, versioning: 'unversioned', precondition: null },
    ...{ draft: draftOf(key, BODY.length, 'e'), data: inlineData(BODY) },
  });
}

describe('the disk of a metadata node that is told to fail', () => {
  it.each([
    ['fails', { diskErrors: 'write' }, 'DISK_FENCED'],
    ['is full', { isDiskFull: true }, 'DISK_FULL'],
  ] as const)('holds the value files, too: it %s', async (_what, changes, code) => {
    expect(await put('before')).toMatchObject({ ok: true });
    faults = { ...NO_FAULTS, ...changes };
    await expect(put('meanwhile')).rejects.toMatchObject({ code });
  });
});

it('after a crash, deletes a state only when a snapshot can bring it back', async () => {
  const crash = async (logStart = 1): Promise<number> => {
    await machine.close();
    await removeUnclosedState(options, 'index-0', logStart);
    machine = await open();
    return machine.lastApplied();
  };
  await put('k');
  const snapshots = await openSnapshots(systemHost, directory, 'index-0');
  expect(await crash()).toBe(1);
  const mark = { index: 1, term: 1, configuration: { voters: [], outgoing: null, learners: [] } };
  const manifest = await (await snapshots.freeze(mark, () => machine.listFiles()))();
  expect(await crash(2)).toBe(1);
  expect(await crash()).toBe(0);
  await machine.restore(snapshots.filesOf(manifest));
  const query = { bucketId: BUCKET_ID, key: 'k', versionId: null, withBody: true };
  expect(await new IndexDriver(machine).query('GetVersion', query)).toMatchObject({
    body: { inline: Buffer.from(BODY) },
  });
});

it('lets a write buffer grow only with the space for its replay, which a full volume keeps', () => {
  const MIB = 2 ** 20;
  const reserve = { reserveBytes: 0, spaceLevel: 'ample' as SpaceLevel };
  const { minBytes, mayGrowTo } = writeBufferOf({ ...options, reserve }, directory, 1);
  expect(mayGrowTo?.(minBytes + 2 * MIB)).toBe(true);
  reserve.spaceLevel = 'short';
  expect([1, 2, 3].map((mib) => mayGrowTo?.(minBytes + mib * MIB))).toEqual([true, true, false]);
  expect(readFileSync(join(directory, 'reserve'))).toHaveLength(3 * MIB);
});

it('keeps the log and the votes of a replica that is dropped', () => {
  const log = join(directory, 'log');
  for (const each of [log, join(directory, 'snapshots')]) mkdirSync(each);
  for (const name of ['raft-state', 'segment']) writeFileSync(join(log, name), name);
  quarantineReplica(options);
  writeFileSync(join(log, 'raft-state'), 'overwritten');
  rmSync(join(log, 'segment'));

  const [folder = ''] = readdirSync(join(directory, 'set-aside'));
  for (const name of ['raft-state', 'segment']) {
    expect(readFileSync(join(directory, 'set-aside', folder, 'log', name), 'utf8')).toBe(name);
  }
});

it.each(['state', 'snapshots'])('refuses the %s of another group', async (folder) => {
  await openSnapshotDisk(options, 'index-0');
  requireOwnStates(systemFiles, directory);
  cpSync(join(directory, folder, 'index-0'), join(directory, folder, 'index-1'), {
    recursive: true,
  });
  expect(() => requireOwnStates(systemFiles, directory)).toThrow(
    'index-1 has the state of index-0',
  );
});
