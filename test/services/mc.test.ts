/** The commands of MinIO's client that docs/from-minio.md promises. */
import { once } from 'node:events';
import { mkdirSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';

import { eventually } from '../chaos/eventually';
import { ROOT_KEYS, SingleServer } from '../integration/single-server';
import { fromConda, outputOf } from './service';

let server: SingleServer;
let prefix: string;

function mc(words: string, ...more: readonly string[]): Promise<string> {
  const options = { cwd: server.directory, env: { HOME: server.directory } };
  return outputOf(join(prefix, 'bin/mc'), [...words.split(' '), ...more], options);
}

beforeAll(async () => {
  prefix = fromConda('minio-client=2025.08.13.08.35.41');
  server = await SingleServer.start({
    AZIMUTH_BUCKETS: 'photos,minio',
    AZIMUTH_ALLOW_LOCK_WITHOUT_DIGEST: 'true',
  });
  const { accessKey, secretKey } = ROOT_KEYS;
  await mc('alias set az', `http://${server.process.address}`, accessKey, secretKey);
  mkdirSync(join(server.directory, 'files'));
  writeFileSync(join(server.directory, 'files/small'), 'small');
  writeFileSync(join(server.directory, 'files/large'), Buffer.alloc(70_000_000));
}, 600_000);
afterAll(() => server.remove());

it('ready and ping answer, also beside a bucket with the name minio', async () => {
  expect(await mc('ready az')).toContain('is ready');
  expect(await mc('ping az --count 1')).toContain('status=ok');
  await mc('cp files/small az/minio/health/live');
  expect(await mc('cat az/minio/health/live')).toBe('small');
});

it('admin names our command', async () => {
  await expect(mc('admin user list az')).rejects.toThrow('azimuth --help');
});

it('mirror fills a locked bucket', async () => {
  await mc('mb --with-lock az/locked');
  await mc('retention set --default governance 1d az/locked');
  await mc('mirror files az/locked');
  for (const Key of ['small', 'large']) {
    const head = await server.s3.headObject({ Bucket: 'locked', Key });
    expect(head.ObjectLockMode).toBe('GOVERNANCE');
  }
});

it('event add sends the writes of a bucket to a target', async () => {
  const bodies: string[] = [];
  const hook = createServer((request, response) => {
    void text(request).then((body) => response.end(String(bodies.push(body))));
  });
  await once(hook.listen(0, '127.0.0.1'), 'listening');
  const url = `http://127.0.0.1:${(hook.address() as AddressInfo).port}`;
  await server.azimuth('notification', 'target', 'set', 'uploads', '--url', url);
  await mc('event add az/photos arn:minio:sqs::uploads:webhook --event put,delete');
  await mc('cp files/small az/photos');
  await eventually('the event', 30_000, () =>
    Promise.resolve(bodies.some((body) => body.includes('ObjectCreated:Put'))),
  ).finally(() => hook.close());
});
