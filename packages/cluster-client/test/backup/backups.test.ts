import { copyFileSync, readFileSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { StoreError } from '@azimuth/common';

import { CHUNK_BYTES } from '../../src/backup/backup-format';
import { pruneStore } from '../../src/backup/prune-store';
import { findBackups, StoredBackup } from '../../src/backup/stored-backup';
import type { BackupStore } from '../../src/backup/stores/backup-store';
import {
  BackupStory,
  CLUSTER,
  flip,
  KEY,
  OTHER_CLUSTER,
  OTHER_KEY,
  pacing,
  pathsIn,
} from './backup-story';

let story: BackupStory;
beforeEach(() => (story = new BackupStory()));
afterEach(() => story.close());

/** A store that is full after some writes. */
function fullAfter(store: BackupStore, writes: number): BackupStore {
  let left = writes;
  return {
    name: store.name,
    list: () => store.list(),
    read: (name) => store.read(name),
    remove: (name) => store.remove(name),
    write: (name, bytes) =>
      (left -= 1) < 0 ? Promise.reject(new StoreError('DISK_FULL')) : store.write(name, bytes),
  };
}

describe('a backup', () => {
  it('returns each file from each copy, and stores no plaintext', async () => {
    story.files.set('large', Buffer.alloc(CHUNK_BYTES + 7, 'abc'));
    await story.backUp([story.a, story.b]);
    for (const store of [story.a, story.b])
      expect(await story.restore([store])).toEqual(story.content);
    expect(pathsIn(story.a).filter((path) => readFileSync(path).includes('secret'))).toEqual([]);
  });

  it('reads and writes only the files that have changed, and leaves the old backup whole', async () => {
    const [{ id }, before] = [await story.backUp([story.a]), story.content];
    story.files.set('journal', Buffer.concat([story.files.get('journal')!, Buffer.from('more')]));
    await story.backUp([story.a]);
    expect([...story.readFiles]).toEqual(['journal']);
    expect(pathsIn(story.a, 'chunk')).toHaveLength(3);
    expect(await story.restore([story.a])).toEqual(story.content);
    expect(await story.restore([story.a], id)).toEqual(before);
  });

  it('fills a new store, and one that has lost a chunk', async () => {
    await story.backUp([story.a]);
    await story.backUp([story.a, story.b]);
    rmSync(pathsIn(story.a, 'chunk')[0]!);
    await story.backUp([story.a, story.b]);
    for (const store of [story.a, story.b])
      expect(await story.restore([store])).toEqual(story.content);
  });

  it('W1, W3: does not exist until it is complete, and resumes', async () => {
    await expect(story.backUp([fullAfter(story.a, 2)])).rejects.toThrow('DISK_FULL');
    expect(await findBackups([story.a])).toEqual([]);
    await story.backUp([fullAfter(story.a, 1)]);
    expect(await story.restore([story.a])).toEqual(story.content);
  });

  it('writes a chunk once that several sourceCount have at the same time', async () => {
    await story.backUp([fullAfter(story.a, 3)], { groups: ['root', 'index-0', 'index-1'] });
    expect(await story.restore([story.a])).toEqual(story.content);
  });

  it('reads from several nodes concurrently, and fails only when no write is under way', async () => {
    let reads = 0;
    story.corrupt = (bytes) => ((reads += 1) === 1 ? Buffer.alloc(0) : bytes);
    const groups = ['root', 'index-0'];
    await expect(story.backUp([story.a], { groups })).rejects.toThrow('STATE_CORRUPT');
    expect([reads, pathsIn(story.a).length, await findBackups([story.a])]).toEqual([2, 1, []]);
  });

  it('W1, W2: goes on without a store that is full, or that loses what it takes', async () => {
    const forgetful = { ...fullAfter(story.b, 0), write: () => Promise.resolve() };
    const { writer } = await story.backUp([fullAfter(story.b, 1), forgetful, story.a]);
    expect(writer.places).toEqual([story.a.name]);
    expect(writer.failures.map(({ code }) => code).sort()).toEqual([
      'CHECKSUM_MISMATCH',
      'DISK_FULL',
    ]);
  });

  it.each([
    ['changed', (bytes: Buffer) => Buffer.alloc(bytes.length)],
    ['cut', () => Buffer.alloc(0)],
  ])('refuses a snapshot with a file that is %s', async (_, corrupt) => {
    story.corrupt = corrupt;
    await expect(story.backUp([story.a])).rejects.toThrow('STATE_CORRUPT');
    expect(await findBackups([story.a])).toEqual([]);
  });

  it('writes a suspect chunk again when it is corrupt', async () => {
    await story.backUp([story.a]);
    flip(pathsIn(story.a, 'chunk')[0]!);
    await story.backUp([story.a], { isSuspect: true });
    expect(await story.restore([story.a])).toEqual(story.content);
  });
});

describe('a restore', () => {
  const swap = (path: string): void => copyFileSync(pathsIn(story.a, 'chunk')[1]!, path);

  it.each([
    ['chunk', 'cut', (path: string) => truncateSync(path, 100)],
    ['chunk', 'changed', flip],
    ['chunk', 'missing', rmSync],
    ['chunk', 'another one', swap],
    ['backup', 'empty', (path: string) => truncateSync(path, 0)],
    ['backup', 'changed', flip],
  ])('refuses a %s that is %s, unless another copy has it', async (prefix, _, damage) => {
    const { id } = await story.backUp([story.a, story.b]);
    damage(pathsIn(story.a, prefix)[0]!);
    await expect(story.restore([story.a])).rejects.toThrow(`the backup ${id} is corrupt`);
    expect(await story.restore([story.a, story.b])).toEqual(story.content);
    const backup = await StoredBackup.open([story.a, story.b], KEY, {});
    expect(await backup.verify(pacing)).toMatchObject({
      copies: [{ damagedObjects: 1 }, { damagedObjects: 0 }],
      isRestorable: true,
    });
  });

  it('does not take an old manifest under the name of a newer one', async () => {
    await story.backUp([story.a]);
    await story.backUp([story.a]);
    const [older, newer] = pathsIn(story.a, 'backup');
    copyFileSync(older!, newer!);
    await expect(story.restore([story.a])).rejects.toThrow('is corrupt');
  });

  it('refuses another cluster, and does not guess among several', async () => {
    await expect(story.restore([story.a])).rejects.toThrow('NOT_FOUND');
    await story.backUp([story.a], { clusterId: OTHER_CLUSTER });
    await expect(story.restore([story.a])).rejects.toThrow('belongs to another cluster');
    await story.backUp([story.a]);
    await expect(StoredBackup.open([story.a], KEY, {})).rejects.toThrow('2 clusters');
  });

  it('needs each root key that has encrypted something in the backup, in any order', async () => {
    await story.backUp([story.a], { keys: [OTHER_KEY, KEY] });
    for (const key of [KEY, OTHER_KEY])
      await expect(story.restore([story.a], undefined, [key])).rejects.toThrow('another root key');
    expect(await story.restore([story.a], undefined, [KEY, OTHER_KEY])).toEqual(story.content);
  });
});

describe('pruning', () => {
  const prune = (count: number) =>
    pruneStore(story.a, {
      ...pacing,
      clusterId: CLUSTER,
      rootKeys: KEY,
      keep: (all) => all.slice(-count),
    });

  it('removes what only the removed backups name, and nothing of others', async () => {
    await story.backUp([story.a], { clusterId: OTHER_CLUSTER });
    writeFileSync(join(story.a.name, 'notes.txt'), '');
    const others = pathsIn(story.a);
    await story.backUp([story.a]);
    story.files.set('journal', Buffer.from('new'));
    await story.backUp([story.a]);
    await prune(1);
    expect(pathsIn(story.a)).toEqual(expect.arrayContaining(others));
    expect(pathsIn(story.a)).toHaveLength(others.length + 3);
    expect(await story.restore([story.a])).toEqual(story.content);
  });

  it('keeps the chunks of a backup under an earlier root key for as long as that backup', async () => {
    const { id } = await story.backUp([story.a], { keys: [OTHER_KEY] });
    await story.backUp([story.a]);
    await prune(2);
    expect(await story.restore([story.a], id, [OTHER_KEY])).toEqual(story.content);
    await prune(1);
    expect(pathsIn(story.a)).toHaveLength(3);
  });
});

it.each(['../disk.json', 'chunk-cccccccc/../../x', ''])(
  'a directory refuses the name "%s"',
  async (name) => {
    await expect(story.a.read(name)).rejects.toThrow('INVALID_ARGUMENT');
    await expect(story.a.remove(name)).rejects.toThrow('INVALID_ARGUMENT');
  },
);
