/**
 * `npm run generate format-fixture` writes the fixture of this release. When you add a kind of
 * record or file, write one here, and add the read that shows it.
 *
 * Nothing in a fixture may expire: no session, no rule that matches, and locks that last for ages.
 */
import { strict as assert } from 'node:assert';
import { randomBytes } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { readdir } from 'node:fs/promises';
import { join } from 'node:path';

import { mapLimited } from '@azimuth/common';

import { soon } from '../chaos/eventually';
import { MINIO_ROOT, MinioServer } from '../services/minio-server';
import { FIXTURES, FixtureServer, OWN_FIXTURE } from './fixture';
import type { Read } from './fixture';

const KIB = 1024;
/** Object sizes that are stored inline, in a value file, replicated and erasure-coded. */
const SIZES = [0, 100, 2 * KIB, 9 * KIB, 129 * KIB];
/** Settings that make each Raft group take a snapshot early. */
const FIRST_RUN = {
  AZIMUTH_PROFILE: '2+1',
  AZIMUTH_SNAPSHOT_LOG_BYTES: '4096',
  AZIMUTH_ENCRYPT_BY_DEFAULT: 'false',
};
/** Settings that keep the fixture small, by disabling the space reserve files. */
const SMALL = { AZIMUTH_RESERVE_BYTES: '0' };

const s3Read = (method: string, input: object): Read => ({ service: 's3', method, input });
const adminRead = (method: string, input = {}): Read => ({ service: 'admin', method, input });

/** Writes unencrypted objects with repetitive bodies, which compress well in the zip file. */
async function writePlaintextObjects(server: FixtureServer): Promise<Read[]> {
  const { s3 } = server.clients();
  const Bucket = 'clear';
  await s3.createBucket({ Bucket });
  for (const size of SIZES)
    await s3.putObject({ Bucket, Key: `${size}`, Body: Buffer.alloc(size, `${size} bytes.`) });
  const upload = async (Key: string, sizes: readonly number[]) => {
    const { UploadId } = await s3.createMultipartUpload({ Bucket, Key });
    const Parts = await mapLimited([...sizes.entries()], 1, async ([index, size]) => {
      const [PartNumber, Body] = [index + 1, Buffer.alloc(size, `part ${index}.`)];
      const { ETag } = await s3.uploadPart({ Bucket, Key, UploadId, PartNumber, Body });
      return { PartNumber, ETag };
    });
    return { Bucket, Key, UploadId, MultipartUpload: { Parts } };
  };
  await s3.completeMultipartUpload(await upload('multipart', [5 * KIB * KIB, 20 * KIB]));
  const { Key, UploadId } = await upload('unfinished', [20 * KIB]);
  return [
    s3Read('getObject', { Bucket, Key: 'multipart', PartNumber: 2 }),
    s3Read('listParts', { Bucket, Key, UploadId }),
  ];
}

async function writeEncryptedVersions(server: FixtureServer): Promise<Read[]> {
  const { s3, kms } = server.clients();
  const Bucket = 'encrypted';
  await s3.createBucket({ Bucket, ObjectLockEnabledForBucket: true });
  const put = (Key: string, size: number, more = {}) =>
    s3.putObject({ Bucket, Key, Body: randomBytes(size), ...more });
  for (const size of SIZES) await put('versions', size);
  await s3.deleteObject({ Bucket, Key: 'versions' });
  await put('described ü', 100, { Metadata: { a: 'b' }, Tagging: 'c=d', ContentType: 'text/csv' });
  const { KeyId } = (await kms.createKey({})).KeyMetadata!;
  for (const ServerSideEncryption of ['aws:kms', 'aws:kms:dsse'])
    await put(ServerSideEncryption, 9 * KIB, { ServerSideEncryption, SSEKMSKeyId: KeyId });
  const { VersionId } = await put('locked', 100, {
    ObjectLockMode: 'COMPLIANCE',
    ObjectLockRetainUntilDate: new Date('2120-01-01'),
  });
  await put('held', 100, { ObjectLockLegalHoldStatus: 'ON' });
  const Rules = [
    { Status: 'Enabled' as const, Filter: { Prefix: 'nothing/' }, Expiration: { Days: 1 } },
  ];
  await s3.putBucketLifecycleConfiguration({ Bucket, LifecycleConfiguration: { Rules } });
  return [
    s3Read('deleteObject', { Bucket, Key: 'locked', VersionId }),
    s3Read('getObjectTagging', { Bucket, Key: 'described ü' }),
    s3Read('getObjectLockConfiguration', { Bucket }),
    s3Read('getBucketLifecycleConfiguration', { Bucket }),
    { service: 'kms', method: 'describeKey', input: { KeyId } },
  ];
}

async function writeIdentities(server: FixtureServer): Promise<Read[]> {
  const { s3, iam } = server.clients();
  const [UserName, GroupName, RoleName, Bucket] = ['alice', 'readers', 'auditor', 'clear'];
  const allow = (rule: object) =>
    JSON.stringify({ Version: '2012-10-17', Statement: [{ Effect: 'Allow', ...rule }] });
  const Resource = `arn:aws:s3:::${Bucket}`;
  const Principal = { AWS: (await iam.createUser({ UserName })).User!.Arn };
  const { AccessKey: key } = await iam.createAccessKey({ UserName });
  await iam.createGroup({ GroupName });
  await iam.addUserToGroup({ UserName, GroupName });
  const PolicyDocument = allow({ Action: 's3:GetObject', Resource: `${Resource}/*` });
  const { Policy } = await iam.createPolicy({ PolicyName: 'read', PolicyDocument });
  await iam.attachGroupPolicy({ GroupName, PolicyArn: Policy!.Arn });
  const AssumeRolePolicyDocument = allow({ Principal, Action: 'sts:AssumeRole' });
  await iam.createRole({ RoleName, AssumeRolePolicyDocument });
  const mayList = allow({ Principal, Action: 's3:ListBucket', Resource });
  await s3.putBucketPolicy({ Bucket, Policy: mayList });
  const credentials = { accessKeyId: key!.AccessKeyId!, secretAccessKey: key!.SecretAccessKey! };
  return [
    { service: 'iam', method: 'getRole', input: { RoleName } },
    { ...s3Read('getObject', { Bucket, Key: '100' }), credentials },
    { ...s3Read('listObjectsV2', { Bucket }), credentials },
    { ...s3Read('listObjectsV2', { Bucket: 'encrypted' }), credentials },
  ];
}

/** Completes an import, which leaves versions with the version ids of their source. */
async function writeImportedVersions(server: FixtureServer): Promise<void> {
  const minio = await MinioServer.start();
  try {
    await minio.root.createBucket({ Bucket: 'imported', ObjectLockEnabledForBucket: true });
    await minio.put('imported/k', randomBytes(100), { 'x-amz-server-side-encryption': 'aws:kms' });
    await minio.root.deleteObject({ Bucket: 'imported', Key: 'k' });
    await minio.put('imported/k', randomBytes(100));
    const { accessKeyId: accessKey, secretAccessKey: secretKey } = MINIO_ROOT;
    await server.admin('StartImport', { endpoint: minio.endpoint, accessKey, secretKey });
    assert.ok((await server.admin('FinishImport', {})).isFinished);
  } finally {
    await minio.remove();
  }
}

/** Runs the admin operations. The backup follows the split, so it has both index groups. */
async function writeAsOperator(server: FixtureServer): Promise<Read[]> {
  const name = 'clear';
  await server.clients().s3.createBucket({ Bucket: 'full' });
  await server.admin('SetQuota', { name: 'full', bytes: 0 });
  await server.admin('SetRateLimit', { name, requestsPerSecond: 100_000 });
  await server.admin('SetRecoveryWindow', { bucket: name, days: 7 });
  await server.admin('SplitIndexGroups', { to: 2, wait: true });
  const { backup } = await server.admin('CreateBackup', {});
  // A scheduled backup would replace the fixture's backup.
  await server.admin('ConfigureBackups', { everyMinutes: 0 });
  return [
    s3Read('putObject', { Bucket: 'full', Key: 'refused', Body: 'x' }),
    adminRead('ListRateLimits'),
    adminRead('ListRecoveryWindows'),
    adminRead('VerifyBackup', { id: backup.id }),
  ];
}

async function readsOfAllVersions(server: FixtureServer): Promise<Read[]> {
  const { s3 } = server.clients();
  const reads = [s3Read('listBuckets', {})];
  for (const { Name: Bucket } of (await s3.listBuckets()).Buckets!) {
    reads.push(s3Read('listObjectVersions', { Bucket }));
    for (const { Key, VersionId } of (await s3.listObjectVersions({ Bucket })).Versions ?? [])
      reads.push(s3Read('getObject', { Bucket, Key, VersionId, ChecksumMode: 'ENABLED' }));
  }
  return reads;
}

async function makeFixture(server: FixtureServer): Promise<void> {
  await server.start({ ...SMALL, ...FIRST_RUN });
  const reads = [...(await writePlaintextObjects(server)), ...(await writeIdentities(server))];
  for (const group of ['root', 'index-0']) {
    const folder = join(server.process.data, 'metadata', 'snapshots', group);
    await soon(30_000, async () => {
      assert.ok((await readdir(folder)).some((name) => !name.endsWith('.group')));
    });
  }
  await server.process.stop('SIGTERM');

  // Writes after the split are only in the Raft log, not in a snapshot.
  await server.start(SMALL);
  reads.push(...(await writeAsOperator(server)));
  await writeImportedVersions(server);
  reads.push(...(await writeEncryptedVersions(server)), ...(await readsOfAllVersions(server)));
  const recorded = await mapLimited(reads, 1, async (read) => ({
    ...read,
    answer: await server.read(read),
  }));
  // An unintended error would be frozen as the expected response.
  const errors = recorded.flatMap(({ answer: response }) =>
    'error' in response ? [response.error] : [],
  );
  assert.deepEqual(errors, ['AccessDenied', 'QuotaExceeded', 'AccessDenied']);
  await server.process.stop('SIGTERM');

  const zip = server.pack(recorded);
  writeFileSync(join(FIXTURES, OWN_FIXTURE), zip);
  console.log(`${join(FIXTURES, OWN_FIXTURE)}: ${zip.length} bytes, ${recorded.length} reads`);
}

void FixtureServer.create().then((server) => makeFixture(server).finally(() => server.remove()));
