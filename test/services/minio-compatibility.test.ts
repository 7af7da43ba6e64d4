/** Applications that work with a default MinIO switch to a real server with workers. */
import { randomBytes } from 'node:crypto';

import { ROOT_KEYS, SingleServer } from '../integration/single-server';
import { javaScript, runClient } from './clients/run-client';
import { MINIO_ROOT, MinioServer } from './minio-server';

const NAMES = ['report'];
const CLIENTS = [
  ['bun', /the region 'auto' is wrong/],
  ['s3mini', /AuthorizationHeaderMalformed/],
  ['tus', /file for this url was not found/],
] as const;
let minio: MinioServer;
let server: SingleServer;

jest.setTimeout(600_000);

beforeAll(async () => {
  minio = await MinioServer.start();
  server = await SingleServer.start({ AZIMUTH_WORKERS: '2', AZIMUTH_BUCKETS: 'bun,s3mini,tus' });
});

afterAll(() => Promise.all([minio.remove(), server.remove()]));

function runHere(client: string): Promise<string[]> {
  const target = { ...ROOT_KEYS, endpoint: `http://${server.process.address}`, bucket: client };
  return runClient(javaScript(client), target, NAMES);
}

it.each(CLIENTS)('%s works with MinIO, and is rejected by default', async (client, rejection) => {
  const { accessKeyId: accessKey, secretAccessKey: secretKey } = MINIO_ROOT;
  await minio.root.createBucket({ Bucket: client });
  const target = { endpoint: minio.endpoint, accessKey, secretKey, bucket: client };
  expect(await runClient(javaScript(client), target, NAMES)).toEqual(NAMES);
  await expect(runHere(client)).rejects.toThrow(rejection);
});

it('the plan recommends the setting, and a rewind restores what was never copied', async () => {
  const [Bucket, old] = ['moving', randomBytes(3 * 2 ** 20)];
  await minio.root.createBucket({ Bucket });
  for (const key of ['deleted', 'overwritten']) await minio.put(`${Bucket}/${key}`, old);
  const env = { AZIMUTH_SOURCE_SECRET_KEY: MINIO_ROOT.secretAccessKey };
  const run = (step: string) =>
    server.azimuthWith(env, 'import', step, ...minio.sourceOptions, '--bucket', Bucket);
  expect(await run('plan')).toMatch(/--minio-compatibility.*\nstill differs from MinIO/);
  await server.azimuth('recovery-window', 'set', '--default', '--days', '1');
  await server.azimuth('jobs', 'pause', 'import');
  await run('start');
  const before = new Date().toISOString();
  await server.s3.deleteObject({ Bucket, Key: 'deleted' });
  for (const Key of ['overwritten', 'new', 'new//key'])
    await server.s3.putObject({ Bucket, Key, Body: 'damage' });

  await server.azimuth('bucket', 'rewind', Bucket, '--to', before, '--wait');

  expect(await server.keys(Bucket)).toEqual(['deleted', 'overwritten']);
  for (const key of ['deleted', 'overwritten'])
    expect(old.equals(await server.read(Bucket, key))).toBe(true);
});

describe('with MinIO compatibility', () => {
  beforeAll(() => server.restart({ AZIMUTH_MINIO_COMPATIBILITY: 'true' }));

  it.each(CLIENTS.map(([client]) => client))(
    '%s works, and makes nothing public',
    async (client) => {
      expect(await runHere(client)).toEqual(NAMES);
      const anonymous = await fetch(`http://${server.process.address}/${client}/report/report`);
      expect(anonymous.status).toBe(403);
    },
  );
});
