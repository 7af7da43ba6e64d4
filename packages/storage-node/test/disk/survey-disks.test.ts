import { mkdirSync, mkdtempSync, readdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { systemClock, systemFiles } from '@azimuth/common';

import { surveyDisks } from '../../src/disk/survey-disks';

let root: string;

beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), 'azimuth-distinct-'));
  mkdirSync(join(root, 'd1'));
  symlinkSync('d1', join(root, 'link'));
  symlinkSync('new', join(root, 'link-to-new'));
});

afterEach(() => rmSync(root, { recursive: true }));

function check(names: string) {
  return surveyDisks(
    names.split(',').map((name) => `${root}/${name}`),
    { files: systemFiles, clock: systemClock },
  );
}

it.each([
  ['d1,d1', 'are the same directory'],
  ['d1,other,./d1/', 'are the same directory'],
  ['d1,link', 'are the same directory'],
  ['new,new', 'are the same directory'],
  ['new,link-to-new', 'are the same directory'],
  ['d1,d1/inner', 'is inside the disk'],
  ['link/a/b,d1', 'is inside the disk'],
])('refuses the disks %s, and creates nothing', async (names, reason) => {
  await expect(check(names)).rejects.toThrow(reason);
  expect(readdirSync(root).sort()).toEqual(['d1', 'link', 'link-to-new']);
  expect(readdirSync(join(root, 'd1'))).toEqual([]);
});

it.each(['d1,d10', 'link,new', 'new/a,new/b'])('accepts the disks %s', async (names) => {
  const sharers = new Map(names.split(',').map((name) => [join(root, name), 2]));
  await expect(check(names)).resolves.toEqual({ found: new Map(), unread: new Map(), sharers });
});

it('takes a disk that cannot be read for neither an empty nor a wrong one', async () => {
  writeFileSync(join(root, 'd1', 'disk.json'), 'corrupt');
  expect([...(await check('d1,new')).unread.keys()]).toEqual([join(root, 'd1')]);
});

it('refuses a directory of other files', async () => {
  writeFileSync(join(root, 'd1', 'letter.txt'), '');
  await expect(check('d1')).rejects.toThrow('has files, but no disk.json');
});
