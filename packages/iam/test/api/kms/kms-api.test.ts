import { IAM } from '@aws-sdk/client-iam';
import { KMS } from '@aws-sdk/client-kms';
import { S3 } from '@aws-sdk/client-s3';
import { lockEndOfKey } from '@azimuth/cluster-client';

import {
  allow,
  ClusterGateway,
  refusalOf,
  ROOT,
} from '../../../../gateway/test/support/cluster-gateway';

const [Bucket, Key, Body] = ['vault', 'k', 'secret'];
const Plaintext = Buffer.from(Body);
const EncryptionContext = { team: 'a', floor: '1' };
let gateway: ClusterGateway;
let kms: KMS;
let s3: S3;
let KeyId: string;

const clientsOf = (keys = ROOT) => ({
  kms: new KMS(gateway.settings(keys)),
  s3: new S3({ ...gateway.settings(keys), forcePathStyle: true }),
});
const put = (client = s3, BucketKeyEnabled = false) =>
  client.putObject({
    Bucket,
    Key,
    Body,
    ServerSideEncryption: 'aws:kms',
    SSEKMSKeyId: KeyId,
    BucketKeyEnabled,
  });
const get = async (client = s3) =>
  (await client.getObject({ Bucket, Key })).Body!.transformToString();

const maintain = (nowMs: number) => {
  const { metadata } = gateway;
  const cluster = { metadata, view: metadata.view };
  return gateway.keys().kms.keyring.maintain(nowMs, (arn) => lockEndOfKey(cluster, arn));
};

async function user(UserName: string, ...actions: string[]) {
  const iam = new IAM(gateway.settings(ROOT));
  const { User } = await iam.createUser({ UserName });
  await iam.putUserPolicy({
    UserName,
    PolicyName: 'p',
    PolicyDocument: allow(['s3:*', ...actions]),
  });
  const { AccessKey } = await iam.createAccessKey({ UserName });
  return {
    arn: User!.Arn!,
    ...clientsOf({
      accessKeyId: AccessKey!.AccessKeyId!,
      secretAccessKey: AccessKey!.SecretAccessKey!,
    }),
  };
}

beforeEach(async () => {
  gateway = await ClusterGateway.start();
  ({ kms, s3 } = clientsOf());
  KeyId = (await kms.createKey({})).KeyMetadata!.Arn!;
  await s3.createBucket({ Bucket, ObjectLockEnabledForBucket: true });
});
afterEach(() => gateway.close());

it('reads an object with any context that it has accepted, and refuses the others', async () => {
  const context = {
    2: '":',
    1: '\\',
    '': '\0',
    ['__proto__']: 'x',
    constructor: '😀',
    toJSON: '\u2028',
  };
  const SSEKMSEncryptionContext = Buffer.from(JSON.stringify(context)).toString('base64');
  for (const BucketKeyEnabled of [false, true]) {
    const choice = { SSEKMSKeyId: KeyId, SSEKMSEncryptionContext, BucketKeyEnabled };
    await s3.putObject({ Bucket, Key, Body, ServerSideEncryption: 'aws:kms', ...choice });
    expect(await get()).toBe(Body);
  }
  const illFormed = kms.encrypt({ KeyId, Plaintext, EncryptionContext: { a: '\ud800' } });
  expect(await refusalOf(illFormed)).toBe('ValidationException');
});

it('decrypts only with the same key and context, also after a rotation and a ReEncrypt', async () => {
  const other = (await kms.createKey({})).KeyMetadata!.KeyId;
  const { CiphertextBlob, Plaintext: dataKey } = await kms.generateDataKey({
    KeyId,
    KeySpec: 'AES_256',
    EncryptionContext,
  });
  await kms.rotateKeyOnDemand({ KeyId });
  expect((await kms.listKeyRotations({ KeyId })).Rotations).toMatchObject([
    { RotationType: 'ON_DEMAND' },
  ]);
  expect(
    await kms.decrypt({ CiphertextBlob, EncryptionContext: { floor: '1', team: 'a' } }),
  ).toMatchObject({ KeyId, Plaintext: dataKey });
  expect(await refusalOf(kms.decrypt({ CiphertextBlob }))).toBe('InvalidCiphertextException');
  expect(await refusalOf(kms.decrypt({ CiphertextBlob: Plaintext }))).toBe(
    'InvalidCiphertextException',
  );
  expect(await refusalOf(kms.decrypt({ CiphertextBlob, EncryptionContext, KeyId: other }))).toBe(
    'IncorrectKeyException',
  );
  const moved = await kms.reEncrypt({
    CiphertextBlob,
    SourceEncryptionContext: EncryptionContext,
    DestinationKeyId: other,
  });
  expect(
    (await kms.decrypt({ CiphertextBlob: moved.CiphertextBlob, KeyId: other })).Plaintext,
  ).toEqual(dataKey);
});

it('refuses an account whose keys fill its share, and still serves what it has', async () => {
  const refusals = [];
  for (const length of [8_192, 500, 0]) {
    const fields = { accountId: KeyId.split(':')[4]!, policy: '', tags: {} };
    const { keyring } = gateway.keys().kms;
    const description = '\u0001'.repeat(length);
    while (await keyring.create({ ...fields, description }).catch(() => null));
    refusals.push(await refusalOf(kms.createKey({ Description: description })));
  }
  refusals.push(await refusalOf(kms.updateKeyDescription({ KeyId, Description: 'x'.repeat(999) })));
  const AliasName = `alias/${'x'.repeat(250)}`;
  refusals.push(await refusalOf(kms.createAlias({ AliasName, TargetKeyId: KeyId })));
  expect(new Set(refusals)).toEqual(new Set(['LimitExceededException']));
  await s3.putObject({ Bucket, Key, Body, ServerSideEncryption: 'aws:kms' });
  await kms.disableKey({ KeyId });
  await kms.scheduleKeyDeletion({ KeyId });
});

it('names keys by aliases, and lists them in pages', async () => {
  const [AliasName, other] = ['alias/main', (await kms.createKey({})).KeyMetadata!.Arn];
  await kms.createAlias({ AliasName, TargetKeyId: KeyId });
  expect(await refusalOf(kms.createAlias({ AliasName, TargetKeyId: other }))).toBe(
    'AlreadyExistsException',
  );
  await kms.updateAlias({ AliasName, TargetKeyId: other });
  expect(
    (await kms.encrypt({ KeyId: (await kms.listAliases({})).Aliases![0]!.AliasArn, Plaintext }))
      .KeyId,
  ).toBe(other);
  await kms.deleteAlias({ AliasName });
  expect(await refusalOf(kms.describeKey({ KeyId: AliasName }))).toBe('NotFoundException');
  const { NextMarker } = await kms.listKeys({ Limit: 1 });
  expect(await kms.listKeys({ Marker: NextMarker })).toMatchObject({
    Keys: [{}],
    Truncated: false,
  });
});

it.each([true, false])(
  'the state of a key decides at once about its objects (bucket key: %s)',
  async (hasBucketKey) => {
    const refusals = async () => [
      await refusalOf(get()),
      await refusalOf(put(s3, hasBucketKey)),
      `KMS.${await refusalOf(kms.encrypt({ KeyId, Plaintext }))}`,
    ];
    await put(s3, hasBucketKey);
    await kms.scheduleKeyDeletion({ KeyId, PendingWindowInDays: 7 });
    expect(await refusals()).toEqual(Array(3).fill('KMS.KMSInvalidStateException'));
    await kms.cancelKeyDeletion({ KeyId });
    await maintain(Number.MAX_SAFE_INTEGER);
    expect(await refusals()).toEqual(Array(3).fill('KMS.DisabledException'));
    await kms.enableKey({ KeyId });
    expect(await get()).toBe(Body);
    const { DeletionDate } = await kms.scheduleKeyDeletion({ KeyId });
    await maintain(DeletionDate!.getTime() + 1);
    expect(await refusals()).toEqual(Array(3).fill('KMS.NotFoundException'));
  },
);

it('a gateway whose clock is behind the cluster does not shorten the wait of a key', async () => {
  const { expiresMs } = await gateway.metadata.root('AcquireLease', {
    name: 'curator',
    holder: 'c',
    ttlMs: 3_600_000,
  });
  const { DeletionDate } = await kms.scheduleKeyDeletion({ KeyId, PendingWindowInDays: 7 });
  expect(DeletionDate!.getTime()).toBe(expiresMs + 7 * 86_400_000);
});

describe('E-12: the key of a locked version', () => {
  const RetainUntilDate = new Date('2126-01-01T00:00:00Z');
  const retain = (Mode: 'COMPLIANCE' | 'GOVERNANCE') =>
    s3.putObjectRetention({ Bucket, Key, Retention: { Mode, RetainUntilDate } });
  const hold = (Status: 'ON' | 'OFF') =>
    s3.putObjectLegalHold({ Bucket, Key, LegalHold: { Status } });
  const schedule = () => refusalOf(kms.scheduleKeyDeletion({ KeyId }));

  it('cannot be scheduled for deletion until its last lock is gone', async () => {
    const { VersionId } = await put(s3, true);
    await hold('ON');
    expect(await schedule()).toBe('KMSInvalidStateException');
    await retain('GOVERNANCE');
    await hold('OFF');
    await expect(kms.scheduleKeyDeletion({ KeyId })).rejects.toThrow('until 2126-01-01');
    await s3.deleteObject({ Bucket, Key, VersionId, BypassGovernanceRetention: true });
    expect(await schedule()).toBe('it was allowed');
  });

  it('is kept for an upload in parts under a default retention, and no other key is', async () => {
    const Rule = { DefaultRetention: { Mode: 'COMPLIANCE' as const, Days: 1 } };
    await s3.putObjectLockConfiguration({
      Bucket,
      ObjectLockConfiguration: { ObjectLockEnabled: 'Enabled', Rule },
    });
    const { UploadId } = await s3.createMultipartUpload({
      Bucket,
      Key,
      ServerSideEncryption: 'aws:kms',
      SSEKMSKeyId: KeyId,
    });
    const { ETag } = await s3.uploadPart({ Bucket, Key, UploadId, PartNumber: 1, Body });
    await s3.completeMultipartUpload({
      Bucket,
      Key,
      UploadId,
      MultipartUpload: { Parts: [{ PartNumber: 1, ETag }] },
    });
    expect(await schedule()).toBe('KMSInvalidStateException');
    KeyId = (await kms.createKey({})).KeyMetadata!.Arn!;
    expect(await schedule()).toBe('it was allowed');
  });

  it('outlasts a lock that came after its deletion was scheduled', async () => {
    await put();
    await schedule();
    await retain('COMPLIANCE');
    expect(await maintain(RetainUntilDate.getTime() - 1)).toEqual([]);
    expect(await maintain(RetainUntilDate.getTime())).toHaveLength(1);
  });
});

it('needs a permission on the key, besides the one on the object', async () => {
  const [writer, reader] = [
    await user('writer', 'kms:GenerateDataKey'),
    await user('reader', 'kms:Decrypt'),
  ];
  await put(writer.s3);
  expect(await get(reader.s3)).toBe(Body);
  expect(await refusalOf(get(writer.s3))).toBe('AccessDenied');
  expect(await refusalOf(put(reader.s3))).toBe('AccessDenied');
  expect(
    await refusalOf(writer.s3.copyObject({ Bucket, Key: 'copy', CopySource: `${Bucket}/${Key}` })),
  ).toBe('AccessDenied');
  expect(await refusalOf(reader.kms.disableKey({ KeyId }))).toBe('AccessDeniedException');
  expect(await refusalOf(reader.kms.createKey({}))).toBe('AccessDeniedException');
});

it('lets the account use its managed key, but only through S3', async () => {
  const { s3: client } = await user('plain');
  const { SSEKMSKeyId } = await client.putObject({
    Bucket,
    Key,
    Body,
    ServerSideEncryption: 'aws:kms',
  });
  expect(await get(client)).toBe(Body);
  expect(await refusalOf(kms.scheduleKeyDeletion({ KeyId: SSEKMSKeyId }))).toBe(
    'AccessDeniedException',
  );
});

it('lets a key policy shut out even the root, but not by mistake', async () => {
  const keeper = await user('keeper');
  const Policy = JSON.stringify({
    Statement: [
      { Effect: 'Allow', Principal: { AWS: keeper.arn }, Action: 'kms:*', Resource: '*' },
    ],
  });
  await put();
  expect(await refusalOf(kms.putKeyPolicy({ KeyId, Policy }))).toBe(
    'MalformedPolicyDocumentException',
  );
  await kms.putKeyPolicy({ KeyId, Policy, BypassPolicyLockoutSafetyCheck: true });
  expect(await refusalOf(get())).toBe('AccessDenied');
  expect(await get(keeper.s3)).toBe(Body);
  expect((await keeper.kms.getKeyPolicy({ KeyId })).Policy).toBe(Policy);
});

it('grants operations within a context, until the grant is revoked', async () => {
  const guest = await user('guest');
  const Constraints = {
    EncryptionContextSubset: { 'aws:s3:arn': `arn:aws:s3:::${Bucket}/${Key}` },
  };
  const { GrantId } = await kms.createGrant({
    KeyId,
    GranteePrincipal: guest.arn,
    Operations: ['Decrypt'],
    Constraints,
  });
  await put(s3, true);
  // E-6: with a bucket key, the context names the bucket.
  expect(await refusalOf(get(guest.s3))).toBe('AccessDenied');
  await put();
  expect(await get(guest.s3)).toBe(Body);
  expect((await kms.listGrants({ KeyId })).Grants).toMatchObject([{ GranteePrincipal: guest.arn }]);
  await kms.revokeGrant({ KeyId, GrantId });
  expect(await refusalOf(get(guest.s3))).toBe('AccessDenied');
});

it('E-9: moves an object to a KMS key in place, unless it is locked', async () => {
  const update = () =>
    s3.updateObjectEncryption({ Bucket, Key, ObjectEncryption: { SSEKMS: { KMSKeyArn: KeyId } } });
  const { ETag, VersionId } = await s3.putObject({ Bucket, Key, Body });
  await update();
  expect(await s3.headObject({ Bucket, Key })).toMatchObject({
    ETag,
    VersionId,
    SSEKMSKeyId: KeyId,
  });
  expect(await get()).toBe(Body);
  await s3.putObjectLegalHold({ Bucket, Key, LegalHold: { Status: 'ON' } });
  expect(await refusalOf(update())).toBe('AccessDenied');
});

it('refuses strangers and bad input', async () => {
  expect(await refusalOf(clientsOf({ ...ROOT, secretAccessKey: 'wrong' }).kms.listKeys({}))).toBe(
    'InvalidSignatureException',
  );
  expect(await refusalOf(kms.createKey({ KeySpec: 'RSA_2048' }))).toBe('ValidationException');
  expect(await refusalOf(kms.scheduleKeyDeletion({ KeyId, PendingWindowInDays: 1 }))).toBe(
    'ValidationException',
  );
  expect(await refusalOf(kms.encrypt({ KeyId, Plaintext: Buffer.alloc(4_097) }))).toBe(
    'ValidationException',
  );
});
