/** The commands of MinIO's client that docs/from-minio.md promises. */
import { spawn } from 'node:child_process';
import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';

import { eventually } from '../chaos/eventually';
import { ROOT_KEYS, SingleServer } from '../integration/single-server';
import { fromConda, outputOf } from './service';

let server: SingleServer;
let prefix: string;
const children: ChildProcess[] = [];

function mc(words: string, ...more: readonly string[]): Promise<string> {
  const options = { cwd: server.directory, env: { HOME: server.directory } };
  return outputOf(join(prefix, 'bin/mc'), [...words.split(' '), ...more], options);
}

/** Runs a command that goes on until the test stops it. */
function running(words: string) {
  const options = { cwd: server.directory, env: { HOME: server.directory } };
  const child = spawn(join(prefix, 'bin/mc'), words.split(' '), options);
  let output = '';
  for (const stream of [child.stdout, child.stderr])
    stream.setEncoding('utf8').on('data', (chunk: string) => (output += chunk));
  children.push(child);
  return { output: () => output };
}

/** Writes `Key` again and again until `isSeen`, because mc does not tell when it listens. */
function putUntil(Bucket: string, Key: string, isSeen: () => boolean): Promise<void> {
  return eventually(`the event of ${Key}`, 60_000, async () => {
    await server.s3.putObject({ Bucket, Key, Body: 'x' });
    return isSeen();
  });
}

afterEach(() => {
  for (const child of children.splice(0)) child.kill();
});

beforeAll(async () => {
  prefix = fromConda('minio-client=2025.08.13.08.35.41');
  server = await SingleServer.start({
    AZIMUTH_BUCKETS: 'photos,minio,watched,mirrored',
    AZIMUTH_ALLOW_LOCK_WITHOUT_DIGEST: 'true',
  });
  const { accessKey, secretKey } = ROOT_KEYS;
  await mc('alias set az', `http://${server.process.address}`, accessKey, secretKey);
  mkdirSync(join(server.directory, 'files'));
  writeFileSync(join(server.directory, 'files/small'), 'small');
  writeFileSync(join(server.directory, 'files/large'), Buffer.alloc(70_000_000));
}, 600_000);
afterAll(() => server.remove());

it('ready and ping succeed, also beside a bucket with the name minio', async () => {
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

it('event add, ls and rm work with the default events', async () => {
  const bodies: string[] = [];
  const hook = createServer((request, response) => {
    void text(request).then((body) => response.end(String(bodies.push(body))));
  });
  await once(hook.listen(0, '127.0.0.1'), 'listening');
  const url = `http://127.0.0.1:${(hook.address() as AddressInfo).port}`;
  await server.azimuth('notification', 'target', 'set', '_', '--url', url);
  const rule = 'az/photos arn:minio:sqs::_:webhook';
  try {
    await expect(mc(`event add ${rule} --event get`)).rejects.toThrow('access logs have the reads');
    await mc(`event add ${rule}`);
    await mc(`event add ${rule} --ignore-existing`);
    await mc('cp files/small az/photos');
    await eventually('the event', 30_000, () =>
      bodies.some((body) => body.includes('ObjectCreated:Put')),
    );
    expect(await mc('event ls az/photos')).toContain('s3:ObjectRemoved:*,s3:ObjectAccessed:*');
    await mc(`event rm ${rule} --event put,delete,get`);
    expect(await mc('event ls az/photos')).toBe('');
    await mc('event add az/photos arn:minio:sqs:us-east-1:_:kafka --suffix .jpg');
    await mc('event rm az/photos --force');
    expect(await mc('event ls az/photos')).toBe('');
  } finally {
    hook.close();
  }
});

it('watch shows the changes of a bucket', async () => {
  const { output } = running('watch az/watched --json');
  await putUntil('watched', 'first', () => output().includes('/first'));
  await mc('cp files/large', 'az/watched/dir/ü +1');
  await mc('cp', 'az/watched/first', 'az/watched/copy');
  await mc('rm', 'az/watched/dir/ü +1');
  await eventually('the removal', 30_000, () => output().includes('ObjectRemoved'));
  const lines = output().trim().split('\n').slice(-3);
  const at = `http://${server.process.address}/watched`;
  expect(lines.map((line) => (JSON.parse(line) as { events: unknown }).events)).toMatchObject([
    { type: 's3:ObjectCreated:Put', path: `${at}/dir/ü +1`, size: 70_000_000 },
    { type: 's3:ObjectCreated:Copy', path: `${at}/copy` },
    { type: 's3:ObjectRemoved:Delete', path: `${at}/dir/ü +1` },
  ]);
});

it('watch misses and repeats nothing while the index groups split', async () => {
  const { output } = running('watch az/watched');
  await putUntil('watched', 'before', () => output().includes('/before'));
  const split = { isDone: false };
  const splitting = server.azimuth('metadata', 'split', '--to', '4').finally(() => {
    split.isDone = true;
  });
  const keys: string[] = [];
  for (let later = 0; later < 50; later += split.isDone ? 1 : 0) {
    keys.push(`split-${keys.length}`);
    await server.s3.putObject({ Bucket: 'watched', Key: keys.at(-1), Body: 'x' });
  }
  await splitting;
  const seen = () => output().match(/split-\d+/g) ?? [];
  await eventually('all events', 30_000, () => seen().length >= keys.length);
  expect(seen().sort()).toEqual(keys.sort());
});

it('watch of all buckets is refused', async () => {
  const { output } = running('watch az');
  await eventually('the error', 30_000, () => output().includes('`Watch` is not supported'));
});

it('mirror --watch follows a bucket', async () => {
  await mc('cp files/small az/mirrored');
  const has = (name: string) => () => existsSync(join(server.directory, 'copies', name));
  mkdirSync(join(server.directory, 'copies'));
  running('mirror --watch --overwrite --remove az/mirrored copies');
  await eventually('the first pass', 30_000, has('small'));
  await putUntil('mirrored', 'later', has('later'));
  await mc('rm az/mirrored/small');
  await eventually('the removal', 30_000, () => !has('small')());
});

it('the curator removes what the listeners of a killed server have left', async () => {
  const { output } = running('watch az/watched');
  await putUntil('watched', 'last', () => output().includes('/last'));
  await server.restart({}, 'SIGKILL');
  const consumers = () => server.azimuth('bucket', 'consumers', 'watched');
  expect(await consumers()).toContain('listeners');
  await eventually('the sweep', 120_000, async () => !(await consumers()).includes('listeners'));
}, 240_000);
