import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';

import { systemFiles } from '@azimuth/common';

import { readKeyList } from '../src/key-list';

const directory = mkdtempSync(join(tmpdir(), 'azimuth-keys-'));
afterAll(() => rmSync(directory, { recursive: true }));

async function keysIn(text: string): Promise<string[]> {
  const path = join(directory, 'keys');
  writeFileSync(path, text);
  const keys = [];
  for await (const [, key] of readKeyList(systemFiles, path)) keys.push(key);
  return keys;
}

it.each([
  ['lines, of which the last has no end', 'b/x\r\n\nb/y/z', ['x', 'y/z']],
  ['keys with line ends, between NULs', 'b/x\ny\0b/z\r\0', ['x\ny', 'z\r']],
  ['keys that span two reads', 'b/€€\0'.repeat(9_000), Array<string>(9_000).fill('€€')],
])('reads %s', async (_name, text, keys) => {
  expect(await keysIn(text)).toEqual(keys);
});

it.each([
  ['line 2 of', 'b/x\nno-bucket\n'],
  ['a line is too long', 'x'.repeat(100_000)],
])('refuses with "%s"', async (message, text) => {
  await expect(keysIn(text)).rejects.toThrow(message);
});

it('keeps a key with a line end whole when a pipe delivers it before its NUL', async () => {
  const readStream = () => Readable.from(['b/x\n', 'y\0'].map((text) => Buffer.from(text)));
  const first = await readKeyList({ ...systemFiles, readStream }, 'pipe').next();
  expect(first.value).toEqual(['b', 'x\ny']);
});

it('reads a pipe before its end', async () => {
  const path = join(directory, 'pipe');
  execFileSync('mkfifo', [path]);
  const keys = readKeyList(systemFiles, path);
  const [first, writer] = [keys.next(), await open(path, 'w')];
  await writer.writeFile('b/x\n'.repeat(20_000));
  expect((await first).value).toEqual(['b', 'x']);
  await Promise.all([writer.close(), keys.return(undefined)]);
});
