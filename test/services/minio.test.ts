/** Replication to a real MinIO (`--kind s3`), as a user with the permissions that our docs list. */
import { createHash, randomBytes } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { S3 } from '@aws-sdk/client-s3';
import type { PutObjectCommandInput } from '@aws-sdk/client-s3';
import { Upload } from '@aws-sdk/lib-storage';
import { freePort } from '@azimuth/testkit';

import { soon } from '../chaos/eventually';
import { SingleServer } from '../integration/single-server';
import { fromConda, outputOf, Service } from './service';

const ROOT = { accessKeyId: 'minio-root', secretAccessKey: 'minio-root-secret' };
/** The target's region name. A MinIO without a configured region accepts any. */
const REGION = 'elsewhere';
const SECRET_KEY = 'secret-of-a-user';
const DAY_MS = 86_400_000;
const WAIT_MS = 60_000;
const DOCS = readFileSync(join(__dirname, '../../docs/operations/replication-targets.md'), 'utf8');

let service: Service;
let server: SingleServer;
let minio: S3;
let prefix: string;
let Bucket: string;
let count = 0;

async function startMinio(): Promise<void> {
  const args = ['server', 'data', '--address', `127.0.0.1:${service.port}`];
  await service.start(join(prefix, 'bin/minio'), args, {
    MINIO_ROOT_USER: ROOT.accessKeyId,
    MINIO_ROOT_PASSWORD: ROOT.secretAccessKey,
    MINIO_BROWSER: 'off',
    MINIO_UPDATE: 'off',
  });
  await soon(WAIT_MS, () => minio.listBuckets());
}

beforeAll(async () => {
  prefix = fromConda('minio-server=2025.01.20.14.49.07', 'minio-client=2025.08.13.08.35.41');
  service = new Service(await freePort(1));
  const endpoint = `http://127.0.0.1:${service.port}`;
  minio = new S3({ endpoint, region: REGION, credentials: ROOT });
  await startMinio();
  server = await SingleServer.start({ AZIMUTH_LIFECYCLE_DAY_SECONDS: '2' });
}, 600_000);
beforeEach(() => void (Bucket = `bucket-${(count += 1)}`));
afterAll(() => service.remove().then(() => server.remove()));

/** Returns the actions that the paragraph with these words names. */
function documented(words: string): string[] {
  const paragraph = DOCS.split('\n\n').find((each) => each.includes(words))!;
  return paragraph.slice(paragraph.indexOf(words)).match(/s3:\w+/g)!;
}

const PLAIN = documented('Use `--kind s3`');
const LOCKED = [
  ...PLAIN,
  ...documented('A bucket with Object Lock also needs'),
  ...documented('With Object Lock, it also needs'),
];

async function createBucket(s3: S3, isLocked = false): Promise<void> {
  await s3.createBucket({ Bucket, ObjectLockEnabledForBucket: isLocked });
  await s3.putBucketVersioning({ Bucket, VersioningConfiguration: { Status: 'Enabled' } });
}

/** Gives the user of the bucket in MinIO these actions and no others. */
async function allow(Action: readonly string[]): Promise<void> {
  const Resource = [`arn:aws:s3:::${Bucket}`, `arn:aws:s3:::${Bucket}/*`];
  const policy = { Version: '2012-10-17', Statement: [{ Effect: 'Allow', Action, Resource }] };
  writeFileSync(join(service.directory, 'policy.json'), JSON.stringify(policy));
  await admin('policy', 'create', 'minio', Bucket, 'policy.json');
}

function admin(...args: string[]): Promise<string> {
  const { directory, port } = service;
  const url = `http://${ROOT.accessKeyId}:${ROOT.secretAccessKey}@127.0.0.1:${port}`;
  const env = { HOME: directory, MC_HOST_minio: url };
  return outputOf(join(prefix, 'bin/mc'), ['admin', ...args], { cwd: directory, env });
}

/** Creates the bucket in both stores, a user for it in MinIO, and the target. */
async function prepare(actions = PLAIN, kind = 's3'): Promise<void> {
  for (const s3 of [server.s3, minio]) await createBucket(s3, actions !== PLAIN);
  await allow(actions);
  await admin('user', 'add', 'minio', Bucket, SECRET_KEY);
  await admin('policy', 'attach', 'minio', Bucket, '--user', Bucket);
  await server.azimuthWith(
    { AZIMUTH_TARGET_SECRET_KEY: SECRET_KEY },
    ...['replication', 'target', 'set', Bucket, Bucket, '--kind', kind, '--access-key', Bucket],
    ...['--endpoint', `http://127.0.0.1:${service.port}`, '--target-region', REGION],
  );
}

function addRule(): Promise<unknown> {
  const rule = {
    Status: 'Enabled',
    Priority: 1,
    Filter: {},
    DeleteMarkerReplication: { Status: 'Enabled' },
    Destination: { Bucket: `arn:aws:s3:::${Bucket}` },
  } as const;
  return server.s3.putBucketReplication({
    Bucket,
    ReplicationConfiguration: { Role: '', Rules: [rule] },
  });
}

const put = (Key: string, Body: string, more: Partial<PutObjectCommandInput> = {}) =>
  server.s3.putObject({ Bucket, Key, Body, ...more });
const remove = (Key: string) => server.s3.deleteObject({ Bucket, Key });
const replication = (...args: string[]) => server.azimuth('replication', ...args, Bucket);
const copied = () => soon(WAIT_MS, () => replication('verify'));

/** What a client sees in a store: each key with its content hash, metadata and tags. */
async function contentOf(s3: S3): Promise<object[]> {
  const { Contents = [] } = await s3.listObjectsV2({ Bucket });
  return Promise.all(
    Contents.map(async ({ Key }) => {
      const { Body, ETag, ContentType, Metadata } = await s3.getObject({ Bucket, Key });
      const hash = createHash('sha256').update(await Body!.transformToByteArray());
      const metadata = { ...Metadata, 'azimuth-version-id': undefined };
      const { TagSet = [] } = await s3.getObjectTagging({ Bucket, Key });
      return { Key, hash: hash.digest('hex'), ETag, ContentType, metadata, TagSet };
    }),
  );
}

async function expectSameContent(keys: readonly string[]): Promise<void> {
  await copied();
  expect(await server.keys(Bucket)).toEqual(keys);
  expect(await contentOf(minio)).toEqual(await contentOf(server.s3));
}

it('copies bytes, parts, metadata, tags and markers, also those of an outage', async () => {
  await prepare();
  await addRule();
  const strange = 'a b+c/ü&%20?';
  await put(strange, 'text', { ContentType: 'text/x', Metadata: { a: 'b' }, Tagging: 'c=d+e' });
  await put('empty', '', { ContentLength: 0 });
  await put('gone', 'text');
  await copied();

  await service.kill();
  await remove('gone');
  const TagSet = [{ Key: 'changed', Value: 'a+b c' }];
  await server.s3.putObjectTagging({ Bucket, Key: strange, Tagging: { TagSet } });
  const params = { Bucket, Key: 'parts', Body: randomBytes(11 * 2 ** 20) };
  await new Upload({ client: server.s3, params }).done();
  await expect(replication('verify')).rejects.toThrow();
  await startMinio();

  await expectSameContent([strange, 'empty', 'parts']);
  expect((await minio.listObjectVersions({ Bucket, Prefix: 'a' })).Versions).toHaveLength(1);
});

it.each(['CRC32', 'CRC32C', 'CRC64NVME', 'SHA1', 'SHA256'] as const)(
  'copies objects with a checksum of the kind %s',
  async (ChecksumAlgorithm) => {
    await prepare();
    await addRule();
    await put('one', 'text', { ChecksumAlgorithm });
    const params = { Bucket, Key: 'parts', Body: randomBytes(6 * 2 ** 20), ChecksumAlgorithm };
    await new Upload({ client: server.s3, params }).done();
    await expectSameContent(['one', 'parts']);
  },
);

it('copies a version with 2,030 bytes of user metadata', async () => {
  await prepare();
  await addRule();
  await put('full', 'text', { Metadata: { m: 'x'.repeat(2_029) } });
  await expectSameContent(['full']);
});

it('R-24: a backfill leaves the newest version on top', async () => {
  await prepare();
  for (const key of ['changed', 'deleted', 'revived', 'untouched']) await put(key, 'old');
  await remove('revived');
  await addRule();
  for (const key of ['changed', 'revived']) await put(key, 'new');
  await remove('deleted');
  await copied();

  await replication('backfill');
  await expectSameContent(['changed', 'revived', 'untouched']);
  const { Versions } = await minio.listObjectVersions({ Bucket, Prefix: 'deleted' });
  expect(Versions).toHaveLength(1);
});

it('R-7: a backfill leaves out the delete markers of lifecycle', async () => {
  await prepare();
  await put('expired', 'old');
  await server.s3.putBucketLifecycleConfiguration({
    Bucket,
    LifecycleConfiguration: { Rules: [{ Status: 'Enabled', Filter: {}, Expiration: { Days: 1 } }] },
  });
  await soon(WAIT_MS, async () => expect(await server.keys(Bucket)).toEqual([]));
  await addRule();

  expect(await replication('backfill')).toContain('1 version,');
  expect(await copied()).toContain('still serves 1 deleted key');
  expect(await contentOf(minio)).toMatchObject([{ Key: 'expired' }]);
});

it('R-24: a backfill puts no old version in the place of an archive', async () => {
  await prepare();
  await put('k', 'old');
  await put('k', 'new', { StorageClass: 'GLACIER' });
  await addRule();
  await replication('backfill');
  await soon(WAIT_MS, async () =>
    expect(await replication('status')).toContain('SrcObjectNotEligible'),
  );
  expect(await contentOf(minio)).toEqual([]);
  await expect(replication('verify')).rejects.toThrow('FAILED');
});

it('copies folder keys, of which MinIO keeps no versions', async () => {
  await prepare();
  await addRule();
  for (const m of ['old', 'new'])
    for (const key of ['gone/', 'kept/']) await put(key, '', { ContentLength: 0, Metadata: { m } });
  await remove('gone/');
  await expectSameContent(['kept/']);
  expect(await copied()).toContain('3 versions replaced there');
});

it('R-26: keys that MinIO takes for other keys are FAILED, and change nothing', async () => {
  await prepare();
  await addRule();
  await put('k', 'text');
  await copied();
  for (const key of ['/k', 'a//b', 'k__XLDIR__']) await put(key, 'other');
  await remove('/k');
  await soon(WAIT_MS, () =>
    expect(replication('verify')).rejects.toThrow('4 versions not copied: FAILED'),
  );
  expect((await minio.listObjectVersions({ Bucket })).Versions).toHaveLength(1);
  expect(await (await minio.getObject({ Bucket, Key: 'k' })).Body!.transformToString()).toBe(
    'text',
  );
});

it('R-26: a folder key with bytes is FAILED, because its next version would replace it', async () => {
  await prepare();
  await addRule();
  await put('folder/', 'text');
  await soon(WAIT_MS, async () =>
    expect(await replication('status')).toContain('DstCannotTakeKey'),
  );
});

it('R-28: refuses rules when the target calls MinIO an Azimuth region', async () => {
  await prepare(PLAIN, 'azimuth');
  await expect(addRule()).rejects.toThrow('--kind s3');
});

it('`verify --repair` finds the loss of a copy over one with the same bytes', async () => {
  await prepare();
  await addRule();
  for (const m of ['old', 'new']) await put('k', 'text', { Metadata: { m } });
  await copied();
  const { VersionId } = await minio.headObject({ Bucket, Key: 'k' });
  await minio.deleteObject({ Bucket, Key: 'k', VersionId });
  await expect(replication('verify', '--repair')).rejects.toThrow('copies of 1 version');
  await expectSameContent(['k']);
});

it('`verify --repair` fills a destination that was deleted and made anew', async () => {
  await prepare();
  await addRule();
  for (const text of ['old', 'new']) for (const key of ['deleted', 'kept']) await put(key, text);
  await remove('deleted');
  await copied();
  const { Versions, DeleteMarkers } = await minio.listObjectVersions({ Bucket });
  for (const { Key, VersionId } of [...Versions!, ...DeleteMarkers!])
    await minio.deleteObject({ Bucket, Key, VersionId });
  await minio.deleteBucket({ Bucket });
  await createBucket(minio);

  await expect(replication('verify', '--repair')).rejects.toThrow('copies of 5 versions');
  await expectSameContent(['kept']);
  const etags = async (s3: S3) =>
    new Set((await s3.listObjectVersions({ Bucket })).Versions!.map((v) => `${v.Key} ${v.ETag}`));
  expect(await etags(minio)).toEqual(await etags(server.s3));
});

describe('O-25: a change from GOVERNANCE to a longer COMPLIANCE', () => {
  const Key = 'record';
  const inDays = (days: number) => new Date(Math.ceil(Date.now() / DAY_MS + days) * DAY_MS);
  const Retention = { Mode: 'COMPLIANCE', RetainUntilDate: inDays(104) } as const;

  /** Changes the lock of a version that has its copy, while the user has these actions. */
  async function tighten(actions: string[]): Promise<void> {
    await prepare(LOCKED);
    await addRule();
    await put(Key, 'text', { ObjectLockMode: 'GOVERNANCE', ObjectLockRetainUntilDate: inDays(1) });
    await copied();
    await allow(actions);
    await server.s3.putObjectRetention({ Bucket, Key, Retention, BypassGovernanceRetention: true });
  }

  async function expectLocked(): Promise<void> {
    await copied();
    const { Versions } = await minio.listObjectVersions({ Bucket });
    expect(Versions).toHaveLength(1);
    const copy = { Bucket, Key, VersionId: Versions![0]!.VersionId };
    expect((await minio.getObjectRetention(copy)).Retention).toEqual(Retention);
    await expect(minio.deleteObject({ ...copy, BypassGovernanceRetention: true })).rejects.toThrow(
      'WORM protected',
    );
  }

  it('locks the copy, and a legal hold follows too', async () => {
    await tighten(LOCKED);
    await expectLocked();
    await server.s3.putObjectLegalHold({ Bucket, Key, LegalHold: { Status: 'ON' } });
    await copied();
    expect((await minio.getObjectLegalHold({ Bucket, Key })).LegalHold).toEqual({ Status: 'ON' });
  });

  it('`verify --repair` restores a lock that somebody has weakened there', async () => {
    await prepare(LOCKED);
    await addRule();
    await put(Key, 'text', { ObjectLockLegalHoldStatus: 'ON' });
    await copied();
    await minio.putObjectLegalHold({ Bucket, Key, LegalHold: { Status: 'OFF' } });
    await expect(replication('verify', '--repair')).rejects.toThrow('different there (lock)');
    await copied();
    expect((await minio.getObjectLegalHold({ Bucket, Key })).LegalHold).toEqual({ Status: 'ON' });
  });

  it('is FAILED while the user may not change retentions', async () => {
    await tighten(PLAIN);
    await soon(WAIT_MS, async () =>
      expect(await replication('status')).toContain('DstPutRetentionNotPermitted'),
    );
    await allow(LOCKED);
    await replication('retry');
    await expectLocked();
  });
});
