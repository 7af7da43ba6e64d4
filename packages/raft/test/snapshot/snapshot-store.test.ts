import { Readable } from 'node:stream';

import { seededRandom } from '@azimuth/common';
import type { SnapshotFile, SnapshotManifest } from '@azimuth/records';
import { LogMachine, VirtualClock } from '@azimuth/testkit';

import { IncomingSnapshot } from '../../src/snapshot/incoming-snapshot';
import { decodeManifest, encodeManifest } from '../../src/snapshot/manifest-file';
import { SnapshotStore } from '../../src/snapshot/snapshot-store';
import type { StateFile } from '../../src/snapshot/state-files';
import { RamDisk } from '../log/ram-disk';

const configuration = { voters: ['n1'], outgoing: null, learners: [] };
const random = seededRandom(1);
let state: RamDisk;
let disk: RamDisk;
let store: SnapshotStore;

beforeEach(async () => {
  [state, disk] = [new RamDisk(), new RamDisk()];
  store = await SnapshotStore.open(disk, random);
  await append('table', 1_000);
  await append('log', 100);
});

async function append(name: string, sizeBytes: number): Promise<void> {
  const file = await state.open(name);
  await file.write(file.sizeBytes, random.bytes(sizeBytes));
}

async function listFiles(): Promise<StateFile[]> {
  // The table comes before the log.
  return (await state.list()).toReversed().map((name) => {
    return { name, sizeBytes: state.contents(name).length, address: state.addressOf(name) };
  });
}

async function save(index: number, list = listFiles): Promise<SnapshotManifest> {
  const manifest = await (await store.freeze({ index, term: 1, configuration }, list))();
  await store.sweep(index);
  return manifest;
}

const soundness = ({ files }: SnapshotManifest): Promise<boolean[]> =>
  Promise.all(files.map((file) => store.isSound(file)));

it.each([false, true])('D3: reads only what is new (after a restart: %s)', async (isRestarted) => {
  await save(1);
  if (isRestarted) store = await SnapshotStore.open(disk, random);
  await append('log', 7);
  await append('second table', 0).then(() => state.rename('second table', 'table-2'));
  await append('table-2', 30);
  disk.bytesRead = 0;
  const manifest = await save(2);
  expect(disk.bytesRead).toBe(37);
  expect(await soundness(manifest)).toEqual([true, true, true]);
});

it('D3: a later snapshot does not hide corruption, until the file is distrusted', async () => {
  const { files } = await save(1);
  state.flipLive('table', 500);
  expect(await soundness(await save(2))).toEqual([false, true]);
  store.distrust(files[0]!.id);
  const renewed = await save(2);
  expect(await soundness(renewed)).toEqual([true, true]);
  expect(await disk.list()).not.toContain(files[0]!.id);
});

it('D4: corruption that a compaction may have copied stops the snapshot, and the older one stays', async () => {
  const older = await save(1);
  state.flipLive('table', 500);
  state.put('compacted', state.contents('table'));
  await state.remove('table');
  const onCorrupt = ({ name }: SnapshotFile): Promise<void> => Promise.reject(new Error(name));
  const complete = await store.freeze({ index: 2, term: 1, configuration }, listFiles, onCorrupt);
  await expect(complete()).rejects.toThrow('table');
  expect((await SnapshotStore.open(disk, random)).newest).toEqual(older);
});

it('does not take another file for the one that had its name before a restart', async () => {
  await save(1);
  state.put('table', random.bytes(1_000));
  store = await SnapshotStore.open(disk, random);
  const { files } = await save(2);
  expect(disk.contents(files[0]!.id)).toEqual(state.contents('table'));
});

it('has the state as it was frozen, whatever is written or deleted before it is complete', async () => {
  const complete = await store.freeze({ index: 1, term: 1, configuration }, listFiles);
  await append('log', 50);
  await state.remove('table');
  await store.sweep(0);
  const manifest = await complete();
  expect(manifest.files.map(({ sizeBytes }) => sizeBytes)).toEqual([1_000, 100]);
  expect(await soundness(manifest)).toEqual([true, true]);
});

it('lists again when a compaction deletes a file before it is linked', async () => {
  const { files } = await save(1, async () => {
    const listed = await listFiles();
    await state.remove('table');
    return listed;
  });
  expect(files.map(({ name }) => name)).toEqual(['log']);
});

it('D1: a manifest that startup has found outlasts a power cut, wherever its writer was killed', async () => {
  for (let seed = 0; seed < 100; seed += 1) {
    const clock = new VirtualClock();
    const real = new LogMachine(clock, seededRandom(seed));
    const start = async (): Promise<SnapshotStore> => {
      const opening = SnapshotStore.open(real.open(), random);
      await clock.runUntil(clock.monotonicMs() + 100);
      return opening;
    };
    void (await start()).publish({ index: 1, term: 1, configuration, files: [] });
    await clock.runUntil(clock.monotonicMs() + seed / 10);
    real.crash('process');
    const { newest } = await start();
    real.crash('power');
    if (newest !== null) expect([seed, (await start()).newest]).toEqual([seed, newest]);
  }
});

it('D1: a snapshot that startup has found or completed outlasts a power cut, whichever sync had failed', async () => {
  const manifest = await save(1);
  for (let failMs = 0; failMs < 12; failMs += 0.5) {
    const clock = new VirtualClock();
    const real = new LogMachine(clock, seededRandom(1));
    real.volume.syncMs = { min: 1, max: 1 };
    const run = async <T>(work: (store: SnapshotStore) => Promise<T>): Promise<T> => {
      const running = SnapshotStore.open(real.open(), random).then(work);
      running.catch(() => undefined);
      await clock.runUntil(clock.monotonicMs() + 100);
      return running;
    };
    const receive = async (target: SnapshotStore): Promise<void> => {
      if (target.newest !== null) return;
      const incoming = new IncomingSnapshot(target, manifest);
      for (let wanted = await incoming.step(null); !incoming.isComplete;) {
        const file = manifest.files.find(({ id }) => id === wanted?.fileId);
        const piece = wanted && { ...wanted, data: await store.read(file!, wanted.offset) };
        wanted = await incoming.step(piece);
      }
      await target.publish(manifest);
    };
    clock.schedule(failMs, () => (real.isNextSyncFailing = true));
    await run(receive).catch(() => undefined);
    real.isNextSyncFailing = false;
    real.crash('process');
    await run(receive);
    real.crash('power');
    const found = await run(async (target) => [
      target.newest,
      await Promise.all(manifest.files.map((file) => target.isSound(file))),
    ]);
    expect([failMs, ...found]).toEqual([failMs, manifest, [true, true]]);
  }
});

it('D2: keeps the files of a held snapshot, and what is not its own', async () => {
  const first = await save(1);
  const release = store.hold(first);
  await state.remove('table');
  await save(2);
  expect(await soundness(first)).toEqual([true, true]);
  release();
  disk.put('lost+found', Buffer.alloc(0));
  await store.sweep(2);
  const manifest = 'manifest-0000000000000002';
  expect(await disk.list()).toEqual(
    [first.files[1]!.id, `${manifest}.copy`, manifest, 'lost+found'].sort(),
  );
});

it.each(['', '.copy'])(
  'survives corruption in one copy of the manifest (%s), and notices it',
  async (end) => {
    const manifest = await save(1);
    disk.flipLive(`manifest-0000000000000001${end}`, 20);
    expect(await store.isManifestIntact(manifest)).toBe(false);
    expect((await SnapshotStore.open(disk, random)).newest).toEqual(manifest);
  },
);

it('adds a snapshot from elsewhere only when all its files are right, and resumes', async () => {
  const manifest = await save(1);
  const otherDisk = new RamDisk();
  const asked: string[] = [];
  const add = async (change: (bytes: Buffer) => Buffer): Promise<void> => {
    const other = await SnapshotStore.open(otherDisk, random);
    expect(other.newest).toBeNull();
    await other.add(manifest, ({ name }: SnapshotFile) => {
      asked.push(name);
      return Readable.from([name === 'log' ? change(state.contents(name)) : state.contents(name)]);
    });
  };
  for (const change of [(bytes: Buffer) => bytes.subarray(1), (bytes: Buffer) => bytes.reverse()]) {
    await expect(add(change)).rejects.toMatchObject({ code: 'CHECKSUM_MISMATCH' });
  }
  await add((bytes) => bytes);
  expect(asked).toEqual(['table', 'log', 'log', 'log']);
  expect((await SnapshotStore.open(otherDisk, random)).newest).toEqual(manifest);
});

it('a manifest with any flipped byte, cut anywhere, or with a path for a name is none', async () => {
  const manifest = await save(1);
  const bytes = encodeManifest(manifest);
  expect(decodeManifest(bytes)).toEqual(manifest);
  for (let at = 0; at < bytes.length; at += 1) {
    const flipped = Buffer.from(bytes);
    flipped[at]! ^= 1 << (at % 8);
    expect([decodeManifest(flipped), decodeManifest(bytes.subarray(0, at))]).toEqual([null, null]);
  }
  const files = [{ ...manifest.files[0]!, name: '../log' }];
  expect(decodeManifest(encodeManifest({ ...manifest, files }))).toBeNull();
});
