/** Imports from a real MinIO while clients write to it, and both sides are killed. */
import { execFileSync } from 'node:child_process';
import { hash, randomBytes } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';

import { IAM } from '@aws-sdk/client-iam';
import type { ListObjectVersionsOutput, S3 } from '@aws-sdk/client-s3';
import type { ResultOf } from '@azimuth/admin';
import { mapLimited, sumOf } from '@azimuth/common';

import { eventually, pause, soon } from '../chaos/eventually';
import { ROOT_KEYS, SingleServer } from '../integration/single-server';
import { addBuckets, differences, KNOWN_LOSSES, rightsIn } from './minio-rights';
import { MINIO_ROOT, MinioServer } from './minio-server';
import { addIdentities, BUCKET_POLICY, SHARED } from './minio-users';

const OBJECTS = Number(process.env['IMPORT_OBJECTS'] ?? 20_000);
const BUCKETS = ['plain', 'versioned', 'locked', 'encrypted', 'traps'];
const HIDDEN = ['a/b', 'a/c/d', 'a/two\nlines'];
const MIB = 1024 ** 2;
const [WAIT_MS, TEST_MS] = [240_000, 1_800_000];
const UNTIL = '2099-01-02T03:04:05.678Z';

jest.setTimeout(TEST_MS);

let minio: MinioServer;
let server: SingleServer;

const command = (...args: string[]): Promise<string> =>
  server.azimuthWith({ AZIMUTH_SOURCE_SECRET_KEY: MINIO_ROOT.secretAccessKey }, 'import', ...args);
const failureOf = (output: Promise<string>): Promise<string> =>
  output.then(() => 'it succeeded', String);
const status = async () =>
  JSON.parse(await command('status', '--json')) as NonNullable<ResultOf<'GetImportStatus'>>;
const textOf = async (s3: S3, Bucket: string, Key: string) =>
  (await s3.getObject({ Bucket, Key })).Body!.transformToString();
const times = (count: number) => Array.from({ length: count }, (_, at) => at);

function put(path: string, body: Buffer | string, headers: Record<string, string> = {}) {
  const md5 = { 'content-md5': hash('md5', body, 'base64') };
  return minio.put(path, Buffer.from(body), { ...md5, ...headers });
}

async function putParts(Bucket: string, Key: string, numbers: readonly number[], more = {}) {
  const { UploadId } = await minio.root.createMultipartUpload({ Bucket, Key, ...more });
  const Parts = await mapLimited(numbers, 1, async (PartNumber, at) => {
    const Body = randomBytes(at === numbers.length - 1 ? 1_000 : 5 * MIB + at);
    const part = await minio.root.uploadPart({ Bucket, Key, UploadId, PartNumber, Body });
    const checksum = 'ChecksumAlgorithm' in more && { ChecksumCRC32: part.ChecksumCRC32 };
    return { PartNumber, ETag: part.ETag, ...checksum };
  });
  await minio.root.completeMultipartUpload({ Bucket, Key, UploadId, MultipartUpload: { Parts } });
}

async function fill(): Promise<void> {
  const { root } = minio;
  for (const Bucket of [...BUCKETS, 'xn--odd'])
    await root.createBucket({ Bucket, ObjectLockEnabledForBucket: Bucket === 'locked' });
  await put('versioned/null-between', 'before versioning');
  await minio.mc(['version', 'enable', 'minio/versioned']);
  await minio.mc(['encrypt', 'set', 'sse-s3', 'minio/encrypted']);
  await mapLimited(times(OBJECTS), 16, (n) => {
    const bucket = BUCKETS[n % 4]!;
    const lock = {
      'x-amz-object-lock-mode': n % 3 === 0 ? 'COMPLIANCE' : 'GOVERNANCE',
      'x-amz-object-lock-retain-until-date': UNTIL,
      ...(n % 7 === 0 && { 'x-amz-object-lock-legal-hold': 'ON' }),
    };
    return put(
      `${bucket}/d${n % 50}/k${bucket === 'versioned' ? n % (OBJECTS / 4) : n}`,
      randomBytes(n % 97 === 0 ? 300_000 : n % 9_000),
      {
        'content-type': 'text/x-test',
        'x-amz-meta-number': String(n),
        ...(n % 5 === 0 && { 'x-amz-tagging': `n=${n}&team=a+b` }),
        ...(bucket === 'locked' && n % 11 !== 0 && lock),
      },
    );
  });
  await minio.mc(['retention', 'set', '--default', 'governance', '1d', 'minio/locked']);
  await minio.mc(['tag', 'set', 'minio/plain', 'team=blue']);
  await minio.mc(['quota', 'set', 'minio/plain', '--size', '10GiB']);
  await minio.mc(['ilm', 'rule', 'add', '--expire-days', '3000', 'minio/versioned']);
  await minio.mc([
    'ilm',
    'rule',
    'add',
    '--noncurrent-expire-newer',
    '5000',
    '--prefix',
    'x',
    'minio/versioned',
  ]);
}

async function addTraps(): Promise<void> {
  const logs = [
    ...times(100).map((n) => `logs-${n}`),
    ...times(2_500).map((n) => `logs/${1e4 + n}`),
  ];
  await mapLimited(logs, 16, (key) => put(`traps/${key}`, key));
  for (const key of [...HIDDEN, 'a', 'folder/', 'with space+plus', 'con\u0001trol', 'last\uffff'])
    await put(`traps/${key}`, key);
  await put('traps/meta', '', {
    'x-amz-meta-name': Buffer.from('Jörg').toString('latin1'),
    expires: 'Fri, 01 Jan 2100 00:00:00 GMT',
  });
  await put('traps/lost-data', randomBytes(MIB));
  execFileSync('sh', ['-c', 'rm data/traps/lost-data/*/part.1'], { cwd: minio.service.directory });
  await putParts('traps', 'parts', [1, 2, 3], { ChecksumAlgorithm: 'CRC32' });
  await putParts('traps', 'gaps', [1, 3, 7]);
  await putParts('encrypted', 'parts', [1, 2]);
  await put('encrypted/kms', 'kms', { 'x-amz-server-side-encryption': 'aws:kms' });
  await put('versioned/null-between', 'second');
  await minio.mc(['version', 'suspend', 'minio/versioned']);
  await put('versioned/null-between', 'null again');
  await minio.mc(['version', 'enable', 'minio/versioned']);
  await put('versioned/null-between', 'newest');
  for (const n of times(5))
    await put('versioned/one-time', `${n}`, { 'x-minio-source-mtime': '1999-01-01T00:00:00Z' });
  await mapLimited(times(1_100), 4, (n) => put('versioned/many', `${n}`));
  await minio.root.deleteObject({ Bucket: 'versioned', Key: 'many' });
}

/** Changes the source in each way until `signal` aborts. */
async function keepWriting(signal: AbortSignal): Promise<void> {
  const { root } = minio;
  for (let n = 0; !signal.aborted; n += 4) {
    const Key = (offset: number) => `d${(n + offset) % 50}/k${n + offset}`;
    const { Versions = [] } = await soon(WAIT_MS, () =>
      root.listObjectVersions({ Bucket: 'versioned', Prefix: Key(1), MaxKeys: 2 }),
    );
    const version = {
      Bucket: 'versioned',
      Key: Versions[1]?.Key ?? 'none',
      VersionId: Versions[1]?.VersionId,
    };
    const changes = [
      () => put(`plain/new-${n}`, `${n}`),
      () =>
        n % 8 === 0
          ? put(`plain/${Key(0)}`, 'again')
          : root.deleteObject({ Bucket: 'plain', Key: Key(0) }),
      () => root.deleteObject(n % 8 === 0 ? version : { Bucket: 'versioned', Key: Key(1) }),
      () =>
        root.putObjectLegalHold({
          Bucket: 'locked',
          Key: Key(2),
          LegalHold: { Status: n % 8 === 0 ? 'ON' : 'OFF' },
        }),
      () =>
        root.putObjectTagging({
          Bucket: 'encrypted',
          Key: Key(3),
          Tagging: { TagSet: [{ Key: 'new', Value: `${n}` }] },
        }),
    ];
    // The source is killed meanwhile.
    for (const change of changes) await change().catch(() => undefined);
    await pause(200);
  }
}

/** All that the SDK can see of each version. It shares no code with the import. */
async function contentsOf(s3: S3, Bucket: string): Promise<string[]> {
  const listed = [];
  for (let markers: object | null = {}; markers !== null;) {
    const page: ListObjectVersionsOutput = await s3.listObjectVersions({
      Bucket,
      EncodingType: 'url',
      ...markers,
    });
    const decoded = (key = '') => decodeURIComponent(key.replaceAll('+', ' '));
    for (const each of [...(page.Versions ?? []), ...(page.DeleteMarkers ?? [])])
      listed.push({ ...each, Key: decoded(each.Key), isMarker: !('ETag' in each) });
    const next = {
      KeyMarker: decoded(page.NextKeyMarker),
      VersionIdMarker: page.NextVersionIdMarker || undefined,
    };
    markers = page.IsTruncated === true ? next : null;
  }
  const wanted = listed.filter(({ Key }) => ![...HIDDEN, 'lost-data'].includes(Key));
  const places = new Map<string, number>();
  const lines = await mapLimited(
    wanted,
    16,
    async ({ Key, VersionId, IsLatest, LastModified, isMarker }) => {
      const place = places.get(`${isMarker} ${Key}`) ?? 0;
      places.set(`${isMarker} ${Key}`, place + 1);
      // Like AWS, Azimuth lists times in whole seconds.
      const facts = [Key, place, VersionId, IsLatest, LastModified?.toUTCString()];
      if (isMarker) return JSON.stringify(facts);
      const got = await s3.getObject({ Bucket, Key, VersionId });
      const digest = hash('md5', await got.Body!.transformToByteArray());
      const tags =
        (got.TagCount ?? 0) > 0
          ? (await s3.getObjectTagging({ Bucket, Key, VersionId })).TagSet
          : [];
      const {
        ETag,
        ContentType,
        ExpiresString,
        ObjectLockMode,
        ObjectLockRetainUntilDate: until,
      } = got;
      const sorted = tags?.map((tag) => `${tag.Key}=${tag.Value}`).sort();
      const lock = [ObjectLockMode, until, got.ObjectLockLegalHoldStatus === 'ON'];
      return JSON.stringify([
        ...facts,
        digest,
        ETag,
        ContentType,
        ExpiresString,
        got.Metadata?.['number'],
        sorted,
        lock,
      ]);
    },
  );
  return lines.sort();
}

beforeAll(async () => {
  [minio, server] = await Promise.all([MinioServer.start(), SingleServer.start()]);
  const admin = (...args: string[]) => minio.mc(['admin', ...args]);
  await addIdentities({
    admin,
    directory: minio.service.directory,
    rootUser: MINIO_ROOT.accessKeyId,
  });
  await addBuckets(minio.root);
  await minio.root.putBucketPolicy({ Bucket: SHARED, Policy: BUCKET_POLICY });
  await fill();
  await addTraps();
}, TEST_MS);
afterAll(async () => {
  await minio.remove().then(() => server.remove());
});

it('refuses wrong keys, and plans without a change', async () => {
  const wrong = { AZIMUTH_SOURCE_SECRET_KEY: 'not the secret' };
  const start = server.azimuthWith(wrong, 'import', 'start', ...minio.sourceOptions);
  expect(await failureOf(start)).toContain('403 SignatureDoesNotMatch');

  const plan = await command('plan', ...minio.sourceOptions);

  expect(plan).not.toContain('logging');
  expect(plan).toContain('bucket xn--odd: its name is not allowed here');
  expect(plan).toMatch(/bucket versioned: the lifecycle rule \w+ is left out/);
  expect(plan).toMatch(new RegExp(`plain +${OBJECTS / 4} +${OBJECTS / 4} `));
  expect((await server.s3.listBuckets()).Buckets).toEqual([]);
});

it('serves from the source what has not arrived, and keeps what clients do here', async () => {
  const Bucket = 'traps';
  await server.azimuth('jobs', 'pause', 'import');
  await command('start', ...minio.sourceOptions);
  for (const Key of ['written', 'deleted']) await put(`traps/${Key}`, 'there');

  await server.s3.putObject({ Bucket, Key: 'written', Body: 'here' });
  await server.s3.deleteObject({ Bucket, Key: 'deleted' });
  await server.azimuth('metadata', 'split', '--to', '2');

  expect(await textOf(server.s3, Bucket, 'a/b')).toBe('a/b');
  expect(await server.keys(Bucket, 'de')).toEqual([]);
  const after = await server.s3.listObjectsV2({ Bucket, StartAfter: 'logs/10000' });
  expect([after.KeyCount, after.IsTruncated]).toEqual([1_000, true]);
  await expect(textOf(server.s3, Bucket, '/a')).rejects.toThrow('does not exist');
  const from = async (StartAfter: string) =>
    (await server.s3.listObjectsV2({ Bucket, Prefix: 'me', StartAfter })).KeyCount;
  expect([await from('b'), await from('z')]).toEqual([1, 0]);
  const long = 'x'.repeat(300);
  await server.s3.putObject({ Bucket, Key: long, Body: 'x', IfNoneMatch: '*' });
  await server.s3.deleteObject({ Bucket, Key: long });
  await server.azimuth('jobs', 'resume', 'import');
});

it('follows a source that is written to, through a kill of each side', async () => {
  const stop = new AbortController();
  const writing = keepWriting(stop.signal);
  const reaches = (share: number) =>
    eventually(`${share} of the versions`, WAIT_MS, async () => {
      const { buckets } = await status();
      return sumOf(buckets.map(({ versions }) => versions)) > share * OBJECTS;
    });

  try {
    await reaches(0.1);
    await minio.restart();
    await reaches(0.4);
    await server.restart({}, 'SIGKILL');
    await eventually('a pass over each bucket', WAIT_MS, async () =>
      (await status()).buckets.every(({ completeAsOfMs }) => completeAsOfMs !== null),
    );
  } finally {
    stop.abort();
    await writing;
  }
});

it('names the differences, byte for byte, and finds hidden keys on the drives', async () => {
  const { directory } = minio.service;
  const page = readFileSync(join(__dirname, '../../docs/operations/import.md'), 'utf8');
  const find = /^find .*$/m.exec(page)![0];
  execFileSync('sh', ['-c', find.replace('keys.txt', '../keys')], { cwd: join(directory, 'data') });

  const report = await failureOf(
    command('verify', '--bytes', '--keys-from', join(directory, 'keys')),
  );

  const lines = report.split('\n').filter((line) => !/^note: |looking for/.test(line));
  expect(lines.filter(Boolean)).toEqual([
    'bucket xn--odd: its name is not allowed here',
    expect.stringMatching(/^traps\/lost-data: version null: the source /),
    expect.stringMatching(/^2 differences in 7 buckets/),
  ]);
});

it('brings back no key that was revoked here, unless the operator says so', async () => {
  const [UserName, AccessKeyId] = ['usual', 'usual'];
  const { region, accessKey: accessKeyId, secretKey: secretAccessKey } = ROOT_KEYS;
  const endpoint = `http://${server.process.address}`;
  const iam = new IAM({ endpoint, region, credentials: { accessKeyId, secretAccessKey } });
  const stateOf = async () =>
    (await iam.listAccessKeys({ UserName })).AccessKeyMetadata?.find(
      (key) => key.AccessKeyId === AccessKeyId,
    )?.Status;
  expect(await command('start', ...minio.sourceOptions)).not.toContain('not followed');
  await iam.updateAccessKey({ UserName, AccessKeyId, Status: 'Inactive' });

  expect(await command('start', ...minio.sourceOptions)).toContain('some were changed here');
  expect(await stateOf()).toBe('Inactive');
  // Unless the import follows identities, a key that the source revokes would still work here.
  expect(await failureOf(command('verify', '--bucket', 'traps'))).toMatch(
    /^Error: the users: they are not followed.*^2 differences/ms,
  );

  await command('start', ...minio.sourceOptions, '--identities');
  expect(await stateOf()).toBe('Inactive');
  await command('start', ...minio.sourceOptions, '--overwrite-identities');
  expect(await stateOf()).toBe('Active');
});

it('moves to another name of the source, but not to another store', async () => {
  const empty = await MinioServer.start();
  try {
    await empty.root.createBucket({ Bucket: 'plain' });
    expect(await failureOf(command('start', ...empty.sourceOptions, '--moved'))).toContain(
      'this is another store',
    );
    const alias = minio.sourceOptions.map((each) => each.replace('127.0.0.1', 'localhost'));
    await command('start', ...alias, '--moved');
  } finally {
    await empty.remove();
  }
});

it('ends identical', async () => {
  expect(await failureOf(command('finish', '--skip-verify'))).toContain('the import goes on');
  expect(await command('finish', '--skip-verify', '--force')).toContain('the import is finished');

  const Bucket = 'traps';
  expect(await textOf(server.s3, Bucket, 'written')).toBe('here');
  expect(await server.keys(Bucket, 'de')).toEqual([]);
  for (const s3 of [minio.root, server.s3])
    for (const Key of ['written', 'deleted']) await s3.deleteObject({ Bucket, Key });
  for (const key of HIDDEN) expect(await textOf(server.s3, Bucket, key)).toBe(key);
  for (const bucket of BUCKETS) {
    const [theirs, ours] = await Promise.all([
      contentsOf(minio.root, bucket),
      contentsOf(server.s3, bucket),
    ]);
    const only = (lines: string[], others: Set<string>) =>
      lines.filter((line) => !others.has(line)).slice(0, 5);
    expect([only(theirs, new Set(ours)), only(ours, new Set(theirs))]).toEqual([[], []]);
    expect(ours.length).toBeGreaterThan(bucket === 'traps' ? 2_600 : OBJECTS / 5);
  }
  const parts = await server.s3.headObject({ Bucket, Key: 'parts', ChecksumMode: 'ENABLED' });
  expect(parts.ChecksumCRC32).toMatch(/-3$/);
});

it('has the settings of the buckets', async () => {
  const { s3 } = server;
  const lock = await s3.getObjectLockConfiguration({ Bucket: 'locked' });
  expect(lock.ObjectLockConfiguration?.Rule).toEqual({
    DefaultRetention: { Mode: 'GOVERNANCE', Days: 1 },
  });
  expect((await s3.getBucketTagging({ Bucket: 'plain' })).TagSet).toEqual([
    { Key: 'team', Value: 'blue' },
  ]);
  const { Rules } = await s3.getBucketLifecycleConfiguration({ Bucket: 'versioned' });
  expect(Rules).toMatchObject([{ Expiration: { Days: 3_000 } }]);
  expect((await s3.getBucketCors({ Bucket: 'plain' })).CORSRules).toMatchObject([
    { AllowedOrigins: ['*'] },
  ]);
  expect(await server.azimuth('quota', 'list')).toMatch(/plain.*10\.0 GiB/);
});

it('lets each user do what they could do before', async () => {
  const azimuth = { endpoint: `http://${server.process.address}`, root: server.s3 };
  const [before, after] = [await rightsIn(minio), await rightsIn(azimuth)];
  expect(
    differences(before, after).filter((each) => !KNOWN_LOSSES.some(({ line }) => line.test(each))),
  ).toEqual([]);
});
