import { createHash } from 'node:crypto';

import { required } from '@azimuth/common';
import { S3Error, targetSecretPurpose } from '@azimuth/s3-protocol';

import { BUCKET, documentOf, Harness, STRANGER, text, texts } from '../harness';
import type { Call, Reply } from '../harness';

const TARGET = {
  endpoint: 'http://west.test',
  region: 'us-west-2',
  kind: 'azimuth',
  accessKey: 'AZREPLICATION',
  sealedSecretKey: 'sealed',
} as const;

let harness: Harness;

beforeEach(async () => {
  harness = await Harness.create();
  await harness.bucket();
  await harness.setVersioning('enabled');
  await setTargets({ [BUCKET]: TARGET, other: TARGET });
  harness.destinationStates.set(BUCKET, 'ready').set('other', 'ready');
});

async function setTargets(targets: object): Promise<void> {
  const { bucketId } = required(await harness.metadata.view.bucket(BUCKET), 'bucket');
  await harness.metadata.root('SetBucketConfiguration', {
    name: BUCKET,
    bucketId,
    configuration: 'replication-targets',
    document: JSON.stringify(targets),
  });
}

function rule(priority = 1, bucket = BUCKET, more = ''): string {
  return (
    `<Rule><ID>r${priority}</ID><Priority>${priority}</Priority><Filter><Prefix>p/${priority}/` +
    `</Prefix></Filter><Status>Enabled</Status><Destination><Bucket>arn:aws:s3:::${bucket}` +
    `</Bucket>${more}</Destination><DeleteMarkerReplication><Status>Disabled</Status>` +
    '</DeleteMarkerReplication></Rule>'
  );
}

function put(rules: string, call: Call = {}, role = ''): Promise<Reply> {
  const body = `<ReplicationConfiguration><Role>${role}</Role>${rules}</ReplicationConfiguration>`;
  const headers = {
    'content-md5': createHash('md5').update(body).digest('base64'),
    ...call.headers,
  };
  return harness.send('PutBucketReplication', { ...call, body, headers });
}

async function storedIds(): Promise<readonly string[]> {
  const reply = await harness.send('GetBucketReplication');
  if (reply.code === 'ReplicationConfigurationNotFoundError') return [];
  return texts(documentOf(reply), 'Rule', 'ID');
}

describe('the replication of a bucket', () => {
  it('is put, replaced, returned and deleted', async () => {
    expect(await put(rule(1))).toMatchObject({ status: 200 });
    expect(await put(rule(2) + rule(3, 'other'))).toMatchObject({ status: 200 });
    expect(await storedIds()).toEqual(['r2', 'r3']);
    for (let time = 0; time < 2; time += 1) {
      expect(await harness.send('DeleteBucketReplication')).toMatchObject({ status: 204 });
    }
    expect(await harness.send('GetBucketReplication')).toMatchObject({
      status: 404,
      code: 'ReplicationConfigurationNotFoundError',
      detail: { BucketName: BUCKET },
    });
  });

  it('R-3: gives a rule without an id one that stays', async () => {
    await put(rule(1).replace(/<ID>.*<\/ID>/, '') + rule(2).replace(/<ID>.*<\/ID>/, '<ID/>'));
    const ids = await storedIds();
    expect(new Set(ids).size).toBe(2);
    for (const id of ids) expect(id).toMatch(/^[\w-]{16}$/);
    expect(await storedIds()).toEqual(ids);
  });

  it('R-3: accepts a thousand rules', async () => {
    const rules = Array.from({ length: 1_000 }, (_, i) => rule(i)).join('');
    expect(await put(rules)).toMatchObject({ status: 200 });
    expect(await storedIds()).toHaveLength(1_000);
    expect(harness.inspected).toHaveLength(1);
  });

  it('ignores a token for Object Lock', async () => {
    const headers = { 'x-amz-bucket-object-lock-token': 'token' };
    expect(await put(rule(), { headers })).toMatchObject({ status: 200 });
  });

  it('R-1: needs versions, and keeps them on', async () => {
    await harness.setVersioning('suspended');
    expect(await put(rule())).toMatchObject({
      status: 400,
      code: 'InvalidRequest',
      message: "Versioning must be 'Enabled' on the bucket to apply a replication configuration",
    });
    await harness.setVersioning('enabled');
    await put(rule());
    const body = '<VersioningConfiguration><Status>Suspended</Status></VersioningConfiguration>';
    expect(await harness.send('PutBucketVersioning', { body })).toMatchObject({
      status: 409,
      code: 'InvalidBucketState',
      message: expect.stringContaining('first delete the replication configuration') as string,
    });
    const enabled = { body: body.replace('Suspended', 'Enabled') };
    expect(await harness.send('PutBucketVersioning', enabled)).toMatchObject({ status: 200 });
    await harness.send('DeleteBucketReplication');
    expect(await harness.send('PutBucketVersioning', { body })).toMatchObject({ status: 200 });
  });

  it('R-22: goes with its bucket', async () => {
    await put(rule());
    expect(await harness.send('DeleteBucket')).toMatchObject({ status: 204 });
  });
});

describe('the destination of a replication rule', () => {
  it.each([
    ['missing', 400, 'InvalidRequest', 'Destination bucket must exist.'],
    ['unversioned', 400, 'InvalidRequest', 'Destination bucket must have versioning enabled.'],
    ['refused', 400, 'InvalidRequest', 'refuses the credentials of its replication target'],
    ['other-owner', 400, 'InvalidArgument', 'must match the destination bucket owner'],
    ['unreachable', 503, 'ServiceUnavailable', 'cannot be reached now'],
  ] as const)('R-1: %s: %d %s, and nothing changes', async (state, status, code, message) => {
    await put(rule(1));
    harness.destinationStates.set('other', state);
    const reply = await put(rule(2) + rule(3, 'other'));
    expect(reply).toMatchObject({ status, code });
    expect(reply.message).toContain(message);
    expect(await storedIds()).toEqual(['r1']);
  });

  it('is asked through the target that an operator has set, with the account of the rule', async () => {
    await put(rule(1) + rule(2, BUCKET, '<Account>000000000002</Account>'));
    const { bucketId } = required(await harness.metadata.view.bucket(BUCKET), 'bucket');
    expect(harness.inspected).toEqual([
      {
        bucket: BUCKET,
        accountId: '000000000002',
        target: TARGET,
        secretPurpose: targetSecretPurpose(bucketId, BUCKET),
        needsLock: false,
      },
    ]);
  });

  it('without a target is asked nothing', async () => {
    for (const bucket of ['elsewhere', 'constructor']) {
      const reply = await put(rule(1, bucket));
      expect(reply).toMatchObject({ status: 400, code: 'InvalidRequest' });
      expect(reply.message).toContain(`No replication target leads to the destination bucket`);
    }
    expect(harness.inspected).toEqual([]);
  });

  it('is not the bucket itself', async () => {
    await setTargets({ [BUCKET]: { ...TARGET, region: 'us-east-1' } });
    expect(await put(rule())).toMatchObject({
      code: 'InvalidRequest',
      message: 'Destination bucket cannot be the same as the source bucket.',
    });
  });

  it('has one owner', async () => {
    const accounts = ['000000000002', '000000000003'].map((id) => `<Account>${id}</Account>`);
    expect(await put(accounts.map((each, i) => rule(i, BUCKET, each)).join(''))).toMatchObject({
      code: 'InvalidArgument',
      detail: { ArgumentName: 'Account' },
    });
  });

  it('can be out of reach when its rules are disabled', async () => {
    await put(rule());
    harness.destinationStates.set(BUCKET, 'unreachable');
    expect(await put(rule().replace('Enabled', 'Disabled'))).toMatchObject({ status: 200 });
    const read = documentOf(await harness.send('GetBucketReplication'));
    expect(text(read, 'Rule', 'Status')).toBe('Disabled');
  });
});

describe('the role of a replication configuration', () => {
  const ROLE = 'arn:aws:iam::000000000001:role/copy';

  it('R-21: must be one that the caller may pass to S3', async () => {
    const asked: unknown[] = [];
    const access = {
      isAllowed: () => Promise.resolve(false),
      require: (action: string, { arn }: { arn?: string }, conditions: unknown) => {
        asked.push([action, arn, conditions]);
        return Promise.reject(new S3Error('AccessDenied'));
      },
    };
    expect(await put(rule(), { access }, ROLE)).toMatchObject({ code: 'AccessDenied' });
    expect(asked).toEqual([
      ['iam:PassRole', ROLE, { 'iam:PassedToService': ['s3.amazonaws.com'] }],
    ]);
    expect(await put(rule(), {}, ROLE)).toMatchObject({ status: 200 });
    expect(await put(rule(), { principal: STRANGER }, ROLE)).toMatchObject({
      code: 'AccessDenied',
    });
  });

  it.each(['copy', 'arn:aws:iam::000000000001:user/copy', 'arn:aws:s3:::copy'])(
    'R-3: cannot be %s',
    async (role) => {
      expect(await put(rule(), {}, role)).toMatchObject({
        code: 'InvalidArgument',
        message: 'Invalid Role specified in replication configuration',
      });
    },
  );
});
