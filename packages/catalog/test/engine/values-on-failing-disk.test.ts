import { seededRandom } from '@azimuth/common';
import { LogMachine, VirtualClock } from '@azimuth/testkit';

import { SnapshotStore } from '../../../raft/src/snapshot/snapshot-store';
import { MemoryKeyValueStore } from '../../src/engine/memory-key-value-store';
import { SeparatedStore } from '../../src/engine/separated-store';
import { BUCKET_ID, draftOf, IndexDriver, inlineData, openIndex } from '../index-fixture';
import type { IndexMachine } from '../index-fixture';
import { saveSnapshot, TableStore } from '../table-store';

const FILE_BYTES_MAX = 2_048;
const COMMANDS = 12;
const KEYS = 5;
const CUTS = 30;
const CUT_STEP_MS = 3;

const textAt = (command: number): string => `${command}`.padEnd(700, '.');

/** A simulated machine that injects `failure` into the nth eligible operation. */
function failingMachine(failure: 'EIO' | 'ENOSPC' | 'short read', nth: number) {
  const disk = new LogMachine(null, seededRandom(nth));
  let count = 0;
  const isDue = (...possible: (typeof failure)[]) =>
    possible.includes(failure) && (count += 1) === nth;
  const cut = (sizeBytes: number) => (isDue('short read') ? sizeBytes >> 1 : sizeBytes);
  disk.volumeOf('/').inject((operation, path) => {
    // `isLink` may ignore a failed stat. The failure of `size` stands for that of an open.
    if (operation === 'lookup' && disk.locate(path).inode?.kind !== 'directory') return null;
    const isReading = operation === 'lookup' || operation === 'read';
    return (isReading ? isDue('EIO') : isDue('EIO', 'ENOSPC')) ? failure : null;
  });
  disk.intercept = (file) => ({
    size: () => (isDue('EIO') ? Promise.reject(new Error('EIO')) : file.size()),
    read: (target, offset) => file.read(target, offset).then(cut),
    readSync: (target, offset) => cut(file.readSync(target, offset)),
  });
  return { disk, hasFailed: () => count >= nth, heal: () => (count = nth) };
}

const snapshotsOn = (disk: LogMachine): Promise<SnapshotStore> =>
  SnapshotStore.open(disk.open('/snapshots'), seededRandom(1));

/** A workload on one replica, which records the state hash after each acknowledged write. */
class Story {
  readonly base: MemoryKeyValueStore;
  /** State hashes by applied index. */
  readonly hashes = new Map<number, string>();
  snapshotIndex = 0;
  machine: IndexMachine | null = null;

  constructor(base = new MemoryKeyValueStore()) {
    this.base = base;
  }

  async open(disk: LogMachine): Promise<IndexMachine> {
    const base = new TableStore(this.base, disk.open('/state'));
    const options = { base, disk: disk.open('/values'), fileBytesMax: FILE_BYTES_MAX };
    this.machine = await openIndex(await SeparatedStore.open(options));
    return this.machine;
  }

  /** Overwrites a few keys, and makes snapshots. */
  async run(disk: LogMachine): Promise<void> {
    const driver = new IndexDriver(await this.open(disk));
    const snapshots = await snapshotsOn(disk);
    for (let command = 1; command <= COMMANDS; command += 1) {
      const text = textAt(command);
      const key = `key-${command % KEYS}`;
      await driver.run('CommitVersion', {
        bucketId: BUCKET_ID,
        key,
        versioning: 'unversioned',
        precondition: null,
        draft: draftOf(key, text.length, 'e'),
        data: inlineData(text),
      });
      this.hashes.set(driver.machine.lastApplied(), await driver.machine.stateHash());
      if (command % 3 !== 0) continue;
      this.snapshotIndex = (await saveSnapshot(snapshots, driver.machine)).index;
    }
  }
}

/** Verifies every stored body. The state may include a command that was not acknowledged. */
async function expectSound(machine: IndexMachine, hashes: Map<number, string>): Promise<void> {
  const index = machine.lastApplied();
  if (hashes.has(index)) expect(await machine.stateHash()).toBe(hashes.get(index));
  else expect(index === 0 || hashes.size === 0 || hashes.has(index - 1)).toBe(true);
  if (index === 0) return;
  machine.stateScan.begin();
  const mark = await machine.stateScan.read(() => Promise.resolve());
  expect(mark?.index).toBe(machine.lastApplied());
}

/** Checks that the snapshot alone restores the state, as after a power failure. */
async function expectRestorable(story: Story, disk: LogMachine): Promise<void> {
  const snapshots = await snapshotsOn(disk);
  const { newest } = snapshots;
  expect(newest?.index ?? 0).toBeGreaterThanOrEqual(story.snapshotIndex);
  if (newest === null) return;
  for (const file of newest.files) expect(await snapshots.isSound(file)).toBe(true);
  await story.base.clear();
  const machine = await story.open(disk);
  await machine.restore(snapshots.filesOf(newest));
  expect(machine.lastApplied()).toBe(newest.index);
  await expectSound(machine, story.hashes);
}

/** Runs the workload and crashes it. A larger `cut` crashes later. */
async function crashedStory(cut: number, how: 'power' | 'process') {
  const clock = new VirtualClock();
  const disk = new LogMachine(clock, seededRandom(cut));
  const story = new Story();
  void story.run(disk);
  await clock.runUntil(cut * CUT_STEP_MS);
  disk.crash(how);
  return { clock, disk, story };
}

describe('value files and snapshots on a disk that fails', () => {
  it('a power cut at any time leaves what the newest snapshot refers to', async () => {
    const seen = new Set<number>();
    for (let cut = 0; cut < CUTS; cut += 1) {
      const { clock, disk, story } = await crashedStory(cut, 'power');
      seen.add(story.snapshotIndex);
      const checked = expectRestorable(story, disk);
      await clock.runUntil(clock.monotonicMs() + 500);
      await checked;
    }
    expect(seen.size).toBe(1 + COMMANDS / 3);
  });

  it('a killed process finds the state that it left, whenever it dies', async () => {
    for (let cut = 0; cut < CUTS; cut += 1) {
      const { clock, disk, story } = await crashedStory(cut, 'process');
      const opened = story.open(disk);
      await clock.runUntil(clock.monotonicMs() + 500);
      await expectSound(await opened, story.hashes);
    }
  });

  it.each(['EIO', 'ENOSPC'] as const)(
    'after %s of any operation the state and its newest snapshot are sound, or it is said',
    async (failure) => {
      let isOver = false;
      for (let nth = 1; !isOver; nth += 1) {
        const { disk, hasFailed, heal } = failingMachine(failure, nth);
        const story = new Story();
        const error: unknown = await story.run(disk).then(
          () => null,
          (reason: unknown) => reason,
        );
        // Every injected failure must surface as an error.
        expect(error !== null).toBe(hasFailed());
        isOver = !hasFailed();
        heal();
        await story.base.reopen();
        await expectSound(await story.open(disk), story.hashes);
        await expectRestorable(story, disk);
      }
    },
  );

  it('a read that is cut short is corruption, never another value', async () => {
    const ram = new LogMachine(null, seededRandom(1));
    const story = new Story();
    await story.run(ram);
    let isOver = false;
    for (let nth = 1; !isOver; nth += 1) {
      const { disk, hasFailed } = failingMachine('short read', nth);
      disk.restore('/', ram.copy('/'));
      const snapshots = await snapshotsOn(disk);
      // A manifest that cannot be read is no snapshot.
      if (snapshots.newest === null) continue;
      const again = new Story();
      const machine = await again.open(disk);
      const error: unknown = await machine
        .restore(snapshots.filesOf(snapshots.newest))
        .then(() => expectSound(machine, story.hashes))
        .catch((reason: unknown) => reason);
      if (error !== undefined) expect(error).toMatchObject({ code: 'STATE_CORRUPT' });
      isOver = !hasFailed();
    }
  });
});
