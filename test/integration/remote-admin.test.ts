/** The command line on a laptop: it has the endpoint and a key, and no data directory. */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { systemFiles } from '@azimuth/common';
import { isReservedPath } from '@azimuth/server';

import { soon } from '../chaos/eventually';
import { ROOT_KEYS, SingleServer } from './single-server';

let server: SingleServer;
let endpoint: string;

function laptop(...args: string[]): Promise<string> {
  const env = {
    AZIMUTH_DATA: undefined,
    AZIMUTH_ACCESS_KEY: undefined,
    AZIMUTH_SECRET_KEY: undefined,
    AWS_CONFIG_FILE: join(server.directory, 'config'),
  };
  return server.azimuthWith(env, '--profile', 'store', ...args);
}

function documentsOf(text: string): unknown[] {
  return text.split('\n').map((line) => JSON.parse(line) as unknown);
}

beforeAll(async () => {
  server = await SingleServer.start();
  endpoint = `http://${server.process.address}`;
  const profile = [
    '[profile store]',
    `endpoint_url = ${endpoint}`,
    `aws_access_key_id = ${ROOT_KEYS.accessKey}`,
    `aws_secret_access_key = ${ROOT_KEYS.secretKey}`,
  ];
  writeFileSync(join(server.directory, 'config'), profile.join('\n'));
  await server.s3.createBucket({ Bucket: 'photos' });
}, 120_000);

afterAll(() => server.remove());

it('gives its verdict in the first line of the status', async () => {
  await soon(30_000, async () =>
    expect(await laptop('status')).toMatch(/^healthy: .*only 1 zone.*run servers in three zones\n/),
  );
}, 60_000);

it('plans for the machines of the cluster that a profile names', async () => {
  expect(await laptop('plan', '--json')).toBe(
    await server.azimuth('plan', '--json', '--data', server.process.data),
  );
}, 60_000);

it('refuses a zone that no server could join', async () => {
  await expect(laptop('zone', 'add', 'A b/')).rejects.toThrow('zone: Invalid string');
}, 60_000);

it('puts each change into the audit trail, without its secrets', async () => {
  const trail = join(server.directory, 'trail');
  await server.azimuth('audit', 'trail', 'set', '--directory', trail);
  await laptop('notification', 'target', 'set', 'hook', '--url', 'https://hook.test/canary');
  await soon(30_000, () => {
    const files = readdirSync(trail, { recursive: true, withFileTypes: true });
    const text = files
      .filter((file) => file.isFile())
      .map((file) => readFileSync(join(file.parentPath, file.name), 'utf8'))
      .join('');
    expect(text).toMatch(/"SetNotificationTarget".*"name":"hook"/);
    expect(text).not.toContain('canary');
    return Promise.resolve();
  });
}, 60_000);

it('keeps the trail out of everything that a server has in its data directory', () => {
  const { data } = server.process;
  expect(
    readdirSync(data).filter((name) => !isReservedPath(systemFiles, data, join(data, name))),
  ).toEqual([]);
});

it('traces the requests that match, with their steps', async () => {
  const state = { isTracing: true };
  const tracing = laptop('trace', '--prefix', 'cat', '--seconds', '4', '--json').finally(
    () => (state.isTracing = false),
  );
  while (state.isTracing)
    for (const Key of ['cat', 'dog'])
      await server.s3.putObject({ Bucket: 'photos', Key, Body: Key });
  const text = await tracing;
  expect(documentsOf(text)).toContainEqual(
    expect.objectContaining({
      operation: 'PutObject',
      key: 'cat',
      spans: expect.arrayContaining([['CommitVersion', expect.any(Number)]]),
    }),
  );
  expect(text).not.toContain('dog');
}, 60_000);

it('measures each workload, and leaves nothing behind', async () => {
  const small = ['--seconds', '1', '--size', '1KiB', '--clients', '2', '--objects', '4'];
  expect(documentsOf(await laptop('bench', ...small, '--json'))).toMatchObject(
    ['put', 'get', 'list', 'mixed'].map((workload) => ({ workload, clients: 2 })),
  );
  expect((await server.s3.listBuckets()).Buckets).toMatchObject([{ Name: 'photos' }]);
}, 60_000);

it('sends a browser to the console, and no other client', async () => {
  const answerTo = (accept: string) => fetch(endpoint, { headers: { accept }, redirect: 'manual' });
  expect((await answerTo('*/*')).status).toBe(403);
  const page = await fetch((await answerTo('text/html')).headers.get('location')!);
  expect(page.headers.get('content-security-policy')).toContain("default-src 'none'");
  expect(await page.text()).toContain('<title>Azimuth');
});
