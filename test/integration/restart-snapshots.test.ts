import { readdirSync, rmSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';

import { mapLimited } from '@azimuth/common';

import { ROOT_KEYS, SingleServer } from './single-server';

const Bucket = 'restarts';
const bodyOf = (key: string): string => key.padEnd(2_000, '.');

let server: SingleServer;

beforeAll(async () => {
  server = await SingleServer.start();
});
afterAll(() => server.remove());

function filesNamed(pattern: RegExp): string[] {
  const { data } = server.process;
  const paths = readdirSync(data, { recursive: true, encoding: 'utf8' });
  return paths
    .filter((path) => pattern.test(basename(path)))
    .map((path) => join(data, path))
    .sort();
}

test('no restart costs a full snapshot, and the snapshots alone restore every object', async () => {
  const config = join(server.directory, 'config.json');
  writeFileSync(config, JSON.stringify({ snapshotLogBytes: 128 * 1024 }));
  const env = { AZIMUTH_ACCESS_KEY: ROOT_KEYS.accessKey, AZIMUTH_SECRET_KEY: ROOT_KEYS.secretKey };
  const start = (): Promise<unknown> => server.process.start(['--config', config], env);
  await server.s3.createBucket({ Bucket });
  await server.process.stop('SIGTERM');
  const keys: string[] = [];
  const oldest = new Set<string | undefined>();
  for (const signal of ['SIGTERM', 'SIGKILL', 'SIGTERM', 'SIGKILL'] as const) {
    await start();
    const batch = Array.from({ length: 130 }, (_, n) => `${keys.length + n}`);
    await mapLimited(batch, 4, (Key) => server.s3.putObject({ Bucket, Key, Body: bodyOf(Key) }));
    keys.push(...batch);
    await server.process.stop(signal);
    oldest.add(filesNamed(/^snapshot-index-0-\d+$/)[0]);
  }
  expect([...oldest]).toEqual([expect.any(String)]);

  for (const path of filesNamed(/^checkpoint-\d+$/)) rmSync(path, { recursive: true });
  await start();
  const read = async (Key: string) => (await server.read(Bucket, Key)).toString();
  expect(await mapLimited(keys, 8, read)).toEqual(keys.map(bodyOf));
});
