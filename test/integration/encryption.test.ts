/** Encryption on a real server: its files, its curator and its commands. */
import { randomBytes } from 'node:crypto';
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';

import { formatRootKey } from '@azimuth/common';

import { soon } from '../chaos/eventually';
import { SingleServer } from './single-server';

const Bucket = 'secrets';
/** Object sizes that are stored inline, replicated and erasure-coded. */
const SIZES = [200, 20_000, 1_500_000];
const ROOT_KEY = randomBytes(32);

let server: SingleServer;
let written: Map<string, Buffer>;

beforeEach(async () => {
  server = await SingleServer.start({
    AZIMUTH_ROOT_KEY: formatRootKey(ROOT_KEY),
    AZIMUTH_ENCRYPT_BY_DEFAULT: 'false',
    AZIMUTH_LIFECYCLE_DAY_SECONDS: '1',
    AZIMUTH_LOG_LEVEL: 'debug',
  });
  written = new Map();
  await server.s3.createBucket({ Bucket });
});

afterEach(() => server.remove());

async function write(prefix: string, choice: object = {}): Promise<void> {
  const { s3 } = server;
  for (const size of SIZES) {
    const [Key, Body] = [`${prefix}/${size}`, randomBytes(size)];
    await s3.putObject({ Bucket, Key, Body, ...choice });
    written.set(Key, Body);
  }
  const [Key, Body] = [`${prefix}/parts`, randomBytes(200_000)];
  const { UploadId } = await s3.createMultipartUpload({ Bucket, Key, ...choice });
  const { ETag } = await s3.uploadPart({ Bucket, Key, UploadId, PartNumber: 7, Body });
  await s3.completeMultipartUpload({
    Bucket,
    Key,
    UploadId,
    MultipartUpload: { Parts: [{ PartNumber: 7, ETag }] },
  });
  written.set(Key, Body);
}

async function expectAllObjects(): Promise<void> {
  for (const [key, bytes] of written)
    expect([key, bytes.equals(await server.read(Bucket, key))]).toEqual([key, true]);
}

/** The names of the secrets whose beginning is in any file, or in the output of the server. */
function leaked(secrets: Iterable<readonly [string, Buffer]>): string[] {
  const paths = readdirSync(server.directory, { recursive: true, encoding: 'utf8' }).map((name) =>
    join(server.directory, name),
  );
  const files = [
    Buffer.from(server.process.output),
    ...paths.filter((path) => statSync(path).isFile()).map((path) => readFileSync(path)),
  ];
  const isIn = (start: Buffer): boolean =>
    [start, start.toString('hex'), start.toString('base64')].some((form) =>
      files.some((file) => file.includes(form)),
    );
  return [...secrets].filter(([, bytes]) => isIn(bytes.subarray(0, 24))).map(([name]) => name);
}

it('leaves no byte and no key in plaintext, through the rotation of the keys below the root key', async () => {
  const { kms } = server;
  const KeyId = (await kms.createKey({})).KeyMetadata!.Arn!;
  // Unencrypted objects prove that the scan can find plaintext.
  await write('plain');
  const plain = [...written.keys()];
  await write('s3', { ServerSideEncryption: 'AES256' });
  await write('kms', { ServerSideEncryption: 'aws:kms', SSEKMSKeyId: KeyId });
  await write('bucket-key', {
    ServerSideEncryption: 'aws:kms',
    SSEKMSKeyId: KeyId,
    BucketKeyEnabled: true,
  });
  await write('dsse', { ServerSideEncryption: 'aws:kms:dsse', SSEKMSKeyId: KeyId });

  expect(await server.azimuth('kms', 'impact', KeyId)).toMatch(/secrets +12 +0 +5160600/);
  await server.azimuth('kms', 'rotate', KeyId);
  expect(await server.azimuth('kms', 'rewrap')).toContain('16 re-wrapped, 0 failed');
  await server.restart({}, 'SIGKILL');
  await expectAllObjects();
  await server.azimuth('backup', 'create');
  expect(await server.azimuth('kms', 'restore')).toContain('restored 0 keys');

  await kms.disableKey({ KeyId });
  await soon(5_000, () =>
    expect(server.read(Bucket, 'bucket-key/200')).rejects.toThrow(/disabled/),
  );
  await server.process.stop('SIGTERM');
  expect(leaked([...written, ['root key', ROOT_KEY]])).toEqual(plain);
});

it('lets the operator recover a key that its account has locked everybody out of', async () => {
  const { kms } = server;
  const KeyId = (await kms.createKey({})).KeyMetadata!.Arn!;
  await write('kms', { ServerSideEncryption: 'aws:kms', SSEKMSKeyId: KeyId });
  const Statement = [{ Effect: 'Deny', Principal: '*', Action: 'kms:*', Resource: '*' }];
  const Policy = JSON.stringify({ Version: '2012-10-17', Statement });
  await kms.scheduleKeyDeletion({ KeyId });
  await server.azimuth('kms', 'enable', KeyId);
  await soon(5_000, async () => {
    await kms.putKeyPolicy({ KeyId, Policy, BypassPolicyLockoutSafetyCheck: true });
  });
  await soon(5_000, () => expect(server.read(Bucket, 'kms/200')).rejects.toThrow());

  await server.azimuth('kms', 'reset-policy', KeyId);
  await soon(5_000, expectAllObjects);
  expect((await kms.describeKey({ KeyId })).KeyMetadata?.DeletionDate).toBeUndefined();
});

it('encrypts plain versions online, and archives and restores them afterwards', async () => {
  const { s3 } = server;
  await s3.putBucketVersioning({ Bucket, VersioningConfiguration: { Status: 'Enabled' } });
  await write('old');
  const { Versions } = await s3.listObjectVersions({ Bucket });

  expect(await server.azimuth('encrypt', Bucket)).toContain('4 encrypted, 0 failed');
  expect((await s3.listObjectVersions({ Bucket })).Versions).toEqual(Versions);
  for (const Key of written.keys())
    expect((await s3.headObject({ Bucket, Key })).ServerSideEncryption).toBe('AES256');
  await expectAllObjects();

  await write('dsse', { ServerSideEncryption: 'aws:kms:dsse' });
  await s3.putBucketLifecycleConfiguration({
    Bucket,
    LifecycleConfiguration: {
      Rules: [
        {
          Status: 'Enabled',
          Filter: { ObjectSizeGreaterThan: 1 },
          Transitions: [{ Days: 0, StorageClass: 'GLACIER' }],
        },
      ],
    },
  });
  for (const Key of written.keys())
    await soon(30_000, () => s3.restoreObject({ Bucket, Key, RestoreRequest: { Days: 1_000 } }));
  await soon(30_000, expectAllObjects);
});
