import { readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { mapLimited } from '@azimuth/common';

import { ROOT_KEYS, SingleServer } from './single-server';

const Bucket = 'restarts';
const bodyOf = (key: string): string => key.padEnd(2_000, '.');

let server: SingleServer;

beforeAll(async () => {
  server = await SingleServer.start();
});
afterAll(() => server.remove());

test('after each kind of stop, the snapshot and the log alone restore every object', async () => {
  const config = join(server.directory, 'config.json');
  writeFileSync(config, JSON.stringify({ snapshotLogBytes: 128 * 1024 }));
  const env = { AZIMUTH_ACCESS_KEY: ROOT_KEYS.accessKey, AZIMUTH_SECRET_KEY: ROOT_KEYS.secretKey };
  const start = (): Promise<unknown> => server.process.start(['--config', config], env);
  await server.s3.createBucket({ Bucket });
  await server.process.stop('SIGTERM');
  const keys: string[] = [];
  for (const signal of ['SIGKILL', 'SIGTERM'] as const) {
    await start();
    const batch = Array.from({ length: 130 }, (_, n) => `${keys.length + n}`);
    await mapLimited(batch, 4, (Key) => server.s3.putObject({ Bucket, Key, Body: bodyOf(Key) }));
    keys.push(...batch);
    await server.process.stop(signal);
  }
  const metadata = join(server.process.data, 'metadata');
  expect(readdirSync(join(metadata, 'snapshots', 'index-0')).length).toBeGreaterThan(1);
  for (const name of ['state', 'values']) rmSync(join(metadata, name), { recursive: true });
  await start();
  const read = async (Key: string) => (await server.read(Bucket, Key)).toString();
  expect(await mapLimited(keys, 8, read)).toEqual(keys.map(bodyOf));
});
