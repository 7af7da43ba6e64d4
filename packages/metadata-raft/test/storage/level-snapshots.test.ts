import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { IndexCommandSet } from '@azimuth/catalog';
import { seededRandom, silentLogger } from '@azimuth/common';
import type { SnapshotManifest } from '@azimuth/records';
import { systemHost } from '@azimuth/runtime';

import { DiskKeyValueStore } from '../../../catalog/src/engine/disk-key-value-store';
import { BUCKET_ID, draftOf, IndexDriver, inlineData } from '../../../catalog/test/index-fixture';
import type { IndexMachine } from '../../../catalog/test/index-fixture';
import { saveSnapshot } from '../../../catalog/test/table-store';
import type { SnapshotStore } from '../../../raft/src/snapshot/snapshot-store';
import { openMachine, openSnapshots, snapshotDirectory } from '../../src/node-storage';

const BODY = 'x'.repeat(700);
const CORRUPT = { code: 'STATE_CORRUPT' };

let directory: string;
let store: SnapshotStore;

beforeEach(async () => {
  directory = mkdtempSync(join(tmpdir(), 'azimuth-snapshots-'));
  store = await openSnapshots(systemHost, directory, 'index-0');
});

afterEach(() => rmSync(directory, { recursive: true, force: true }));

describe('a snapshot of LevelDB and the value files', () => {
  let machine: IndexMachine;
  let snapshot: SnapshotManifest;
  let hash: string;

  function open(): Promise<IndexMachine> {
    const options = {
      ...{ dataDirectory: directory, settings: { indexGroups: 1 }, scrubPeriodMs: Infinity },
      ...{
        ...systemHost,
        logger: silentLogger,
        faults: null,
        reserve: { reserveBytes: 0, spaceLevel: 'ample' as const },
      },
    };
    return openMachine(
      options,
      'index-0',
      (records, counters) => new IndexCommandSet(records, counters),
    );
  }

  async function put(key: string): Promise<void> {
    await new IndexDriver(machine).run('CommitVersion', {
      ...{ bucketId: BUCKET_ID, key, versioning: 'unversioned', precondition: null },
      ...{ draft: draftOf(key, BODY.length, 'e'), data: inlineData(BODY) },
    });
  }

  async function bodyOf(key: string): Promise<string | undefined> {
    const args = { bucketId: BUCKET_ID, key, versionId: null, withBody: true };
    return (await new IndexDriver(machine).query('GetVersion', args))?.body?.inline?.toString();
  }

  /** Restarts as after a crash, without trusting the state machine's files. */
  async function restart(): Promise<void> {
    await machine.close();
    machine = await open();
    await machine.reset();
    await machine.restore(store.filesOf(snapshot));
  }

  function pathOf(pattern: RegExp): string {
    const { id } = snapshot.files.find(({ name }) => pattern.test(name))!;
    return join(snapshotDirectory(directory, 'index-0'), id);
  }

  function flipByte(path: string): void {
    const bytes = readFileSync(path);
    bytes[12]! ^= 1;
    writeFileSync(path, bytes);
  }

  beforeEach(async () => {
    machine = await open();
    await put('in a table');
    await machine.close();
    machine = await open();
    await put('in the log');
    snapshot = await saveSnapshot(store, machine);
    hash = await machine.stateHash();
    await put('later');
  });

  afterEach(() => machine.close());

  it('returns to exactly its state, after one crash and after the next', async () => {
    for (let crash = 0; crash < 2; crash += 1) {
      await restart();
      expect(await machine.stateHash()).toBe(hash);
      const bodies = await Promise.all(['in a table', 'in the log', 'later'].map(bodyOf));
      expect(bodies).toEqual([BODY, BODY, undefined]);
      await put('later');
    }
    for (const file of snapshot.files) expect(await store.isSound(file)).toBe(true);
  });

  it('leaves a restored state whole when it is deleted', async () => {
    await restart();
    await store.sweep(Infinity);
    rmSync(snapshotDirectory(directory, 'index-0'), { recursive: true });
    expect(await bodyOf('in a table')).toBe(BODY);
  });

  it.each<[string, () => void]>([
    ['a log is corrupt', () => flipByte(pathOf(/\.log$/))],
    ['the manifest of LevelDB is corrupt', () => flipByte(pathOf(/^MANIFEST/))],
    ['a table is missing', () => rmSync(pathOf(/\.ldb$/))],
    ['a value file is missing', () => rmSync(pathOf(/^values/))],
  ])('pitfall 23: is refused, and leaves no half of a state, when %s', async (_, spoil) => {
    spoil();
    await expect(restart()).rejects.toMatchObject(CORRUPT);
    await machine.close();
    machine = await open();
    expect(machine.lastApplied()).toBe(0);
  });

  it('never gives a corrupt log a new checksum: LevelDB would skip its records silently', async () => {
    flipByte(pathOf(/\.log$/));
    await machine.flush();
    for (const { id } of snapshot.files) store.distrust(id);
    snapshot = await saveSnapshot(store, machine);
    await restart();
    expect(await bodyOf('in the log')).toBe(BODY);
  });

  it('takes no snapshot of a log whose new records are corrupt, until the state is flushed', async () => {
    for (let count = 0; count < 100; count += 1) await put(`key ${count}`);
    await machine.listFiles();
    const bytes = readFileSync(pathOf(/\.log$/));
    // In the middle, so that LevelDB would skip one block and still find the applied index.
    expect(bytes.length).toBeGreaterThan(40_000);
    bytes[20_000]! ^= 1;
    writeFileSync(pathOf(/\.log$/), bytes);
    for (let attempt = 0; attempt < 2; attempt += 1) {
      const saving = saveSnapshot(store, machine);
      await expect(saving).rejects.toMatchObject({ code: 'CHECKSUM_MISMATCH' });
    }
    await machine.flush();
    [snapshot, hash] = [await saveSnapshot(store, machine), await machine.stateHash()];
    await restart();
    expect(await machine.stateHash()).toBe(hash);
  });

  it('finds a corrupt manifest of LevelDB that the open store no longer reads', async () => {
    flipByte(pathOf(/^MANIFEST/));
    await expect(machine.verify()).rejects.toMatchObject(CORRUPT);
  });

  it('finds a corrupt filter, which hides intact records from lookups', async () => {
    await machine.verify();
    await machine.close();
    const path = pathOf(/\.ldb$/);
    const bytes = readFileSync(path);
    // The filter block has one filter here, and ends 5 bytes before the block that names it.
    const end = bytes.indexOf('filter.leveldb') - 3 - 5;
    const filterBytes = bytes.readUInt32LE(end - 5);
    const start = bytes.subarray(0, end - 5).lastIndexOf(Buffer.alloc(4)) - filterBytes;
    writeFileSync(path, bytes.fill(0, start, start + filterBytes - 1));
    const level = await DiskKeyValueStore.open(
      systemHost,
      join(directory, 'state', 'index-0'),
      () => undefined,
    );
    await expect(level.files.verify()).rejects.toMatchObject(CORRUPT);
    await level.close();
    machine = await open();
  });

  it('refuses a store that is open elsewhere, and leaves it alone', async () => {
    await expect(open()).rejects.toMatchObject({ code: 'UNAVAILABLE' });
    await machine.close();
    machine = await open();
    expect(await bodyOf('later')).toBe(BODY);
  });
});

it('each snapshot among compactions has exactly its records, and a restore leaves it intact', async () => {
  const random = seededRandom(1);
  const open = (name: string) =>
    DiskKeyValueStore.open(systemHost, join(directory, name), () => undefined, {
      minBytes: 65_536,
    });
  const [source, target] = [await open('source'), await open('target')];
  const configuration = { voters: [], outgoing: null, learners: [] };
  // Long keys make the records of LevelDB's manifest cross its blocks.
  const keys = Array.from({ length: 100 }, () => random.bytes(1_000).fill(1, 0, 1));
  const snapshots: SnapshotManifest[] = [];
  for (let index = 1; index <= 40; index += 1) {
    await source.write(keys.map((key) => ({ key, value: Buffer.from(`${index}`) })));
    const complete = await store.freeze({ index, term: 1, configuration }, () =>
      source.files.list(),
    );
    snapshots.push(await complete());
  }
  expect(snapshots.at(-1)!.files[0]!.sizeBytes).toBeGreaterThan(2 * 32_768);
  for (const snapshot of snapshots.filter(({ index }) => index % 3 === 1)) {
    await target.files.restore(store.filesOf(snapshot));
    expect(new Set(keys.map((key) => target.get(key)?.toString()))).toEqual(
      new Set([`${snapshot.index}`]),
    );
    for (const file of snapshot.files) expect(await store.isSound(file)).toBe(true);
  }
  await Promise.all([source.close(), target.close()]);
});
