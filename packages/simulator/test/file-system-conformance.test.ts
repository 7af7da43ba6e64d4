import { mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { seededRandom, systemFiles } from '@azimuth/common';
import type { FileSystem } from '@azimuth/common';

import { MachineFiles } from '../src/host/files/machine-files';
import { SimulatedFiles } from '../src/host/files/simulated-files';
import { Scheduler } from '../src/host/scheduler';

/** A test case that starts in a directory with `file`, `empty/` and `full/inner`. */
type Story = (files: FileSystem, at: (name: string) => string) => Promise<unknown>;

function tell(story: Story, files: FileSystem, root: string): Promise<unknown> {
  for (const name of ['empty', 'full']) files.mkdirSync(join(root, name), { recursive: true });
  for (const name of ['file', 'full/inner']) files.writeFileSync(join(root, name), 'content');
  return story(files, (name) => join(root, name));
}

const IMPLEMENTATIONS: Record<string, (story: Story) => Promise<unknown>> = {
  system: (story) => {
    const root = mkdtempSync(join(tmpdir(), 'azimuth-files-'));
    return tell(story, systemFiles, root).finally(() =>
      systemFiles.rmSync(root, { recursive: true }),
    );
  },
  simulated: (story) => {
    const scheduler = new Scheduler();
    const files = new SimulatedFiles(new MachineFiles(seededRandom(1)), scheduler.spawn('test'));
    return scheduler.run(tell(story, files, '/test'));
  },
};

const ERRORS: [string, string, Story][] = [
  ['opening a missing file', 'ENOENT', (f, at) => f.open(at('none'), 'write')],
  ['creating a file twice', 'EEXIST', (f, at) => f.open(at('file'), 'create')],
  ['creating without a parent', 'ENOENT', (f, at) => f.open(at('none/new'), 'create')],
  ['a path through a file', 'ENOTDIR', (f, at) => f.stat(at('file/new'))],
  ['reading a directory', 'EISDIR', (f, at) => f.readFile(at('empty'))],
  ['listing a file', 'ENOTDIR', (f, at) => f.readdir(at('file'))],
  ['mkdir twice', 'EEXIST', (f, at) => f.mkdir(at('empty'))],
  ['mkdir without a parent', 'ENOENT', (f, at) => f.mkdir(at('none/new'))],
  ['mkdir -p of a file', 'EEXIST', (f, at) => f.mkdir(at('file'), { recursive: true })],
  ['renaming a missing file', 'ENOENT', (f, at) => f.rename(at('none'), at('file'))],
  ['renaming a file over a directory', 'EISDIR', (f, at) => f.rename(at('file'), at('empty'))],
  ['renaming over a full directory', 'ENOTEMPTY', (f, at) => f.rename(at('empty'), at('full'))],
  ['moving a directory into itself', 'EINVAL', (f, at) => f.rename(at('full'), at('full/new'))],
  ['linking over a file', 'EEXIST', (f, at) => f.link(at('file'), at('full/inner'))],
  ['linking a missing file', 'ENOENT', (f, at) => f.link(at('none'), at('new'))],
  ['unlinking a missing file', 'ENOENT', (f, at) => f.unlink(at('none'))],
  ['rmdir of a full directory', 'ENOTEMPTY', (f, at) => f.rmdir(at('full'))],
  ['rm of a missing file', 'ENOENT', (f, at) => f.rm(at('none'))],
  ['rm of a directory', 'ERR_FS_EISDIR', (f, at) => f.rm(at('empty'))],
  ['syncing a missing directory', 'ENOENT', (f, at) => f.syncDirectory(at('none'))],
  ['statfs of a missing path', 'ENOENT', (f, at) => f.freeSpace(at('none'))],
  ['readlink of a file', 'EINVAL', (f, at) => f.readlink(at('file'))],
];

const STORIES: Record<string, Story> = {
  'writes, holes and truncations read back as in a buffer (seed 7)': async (files, at) => {
    const random = seededRandom(7);
    const file = await files.open(at('new'), 'create-uncached');
    const model = Buffer.alloc(400);
    let sizeBytes = 0;
    for (let step = 0; step < 200; step += 1) {
      const offset = random.below(300);
      if (random.below(8) === 0) {
        await file.truncate(offset);
        model.fill(0, (sizeBytes = offset));
      } else {
        const buffers = [random.bytes(random.below(40)), random.bytes(1 + random.below(40))];
        await file.write(buffers, offset);
        sizeBytes = Math.max(sizeBytes, offset + Buffer.concat(buffers).copy(model, offset));
      }
      const [from, target] = [random.below(400), Buffer.alloc(random.below(200), 0xee)];
      const count = step % 2 === 0 ? file.readSync(target, from) : await file.read(target, from);
      const end = Math.min(sizeBytes, from + target.length);
      expect(target.toString('hex', 0, count)).toBe(model.toString('hex', from, end));
    }
    expect(await file.size()).toBe(sizeBytes);
    await file.close();
  },
  'close waits for a pending write, and later calls fail': async (files, at) => {
    const file = await files.open(at('file'), 'write-or-create');
    const written = file.write([Buffer.from('C')], 0);
    await Promise.all([file.close(), file.close()]);
    expect(files.readFileSync(at('file')).toString()).toBe('Content');
    await written;
    await expect(file.datasync()).rejects.toMatchObject({ code: 'EBADF' });
  },
  'a reader keeps its file after an unlink, and cannot write': async (files, at) => {
    const file = await files.open(at('file'), 'read');
    await files.unlink(at('file'));
    expect(await file.read(Buffer.alloc(10), 0)).toBe(7);
    await expect(file.write([Buffer.alloc(1)], 0)).rejects.toMatchObject({ code: 'EBADF' });
    await file.close();
  },
  'hard links share a file until a rename replaces one': async (files, at) => {
    await files.link(at('file'), at('link'));
    await files.writeFile(at('file'), 'new', { flush: true });
    expect(await files.stat(at('link'))).toEqual(files.statSync(at('file')));
    await files.rename(at('full/inner'), at('file'));
    expect(String(await files.readFile(at('link')))).toBe('new');
    expect(String(await files.readFile(at('file')))).toBe('content');
  },
  'directories are created, moved and removed with their contents': async (files, at) => {
    expect(await files.mkdir(at('a/b/c'), { recursive: true })).toBe(at('a'));
    expect(await files.mkdir(at('a/b/c'), { recursive: true })).toBeUndefined();
    await files.rename(at('full'), at('a/b/c'));
    expect(await files.readdir(at(''))).toEqual(['a', 'empty', 'file']);
    expect(files.existsSync(at('a/b/c/inner'))).toBe(true);
    await files.rm(at('a'), { recursive: true });
    await files.rm(at('a'), { force: true });
    expect(files.existsSync(at('a'))).toBe(false);
  },
  'a directory sync that cannot start fails in open': async (files, at) => {
    await expect(files.syncDirectory(at('none'))).rejects.toMatchObject({ syscall: 'open' });
  },
  'an allocation grows and shrinks': async (files, at) => {
    for (const sizeBytes of [1_500_000, 10, 0]) {
      files.allocateSync(at('reserve'), sizeBytes);
      expect(await files.stat(at('reserve'))).toMatchObject({ kind: 'file', sizeBytes });
    }
  },
};

describe.each(Object.entries(IMPLEMENTATIONS))('the %s file system', (_name, run) => {
  it.each(ERRORS)('%s fails with %s', async (_what, code, story) => {
    await expect(run(story)).rejects.toMatchObject({ code });
  });

  it.each(Object.entries(STORIES))('%s', async (_rule, story) => {
    await expect(run(story)).resolves.toBeUndefined();
  });
});
