import { createHash } from 'node:crypto';

import { ANONYMOUS } from '@azimuth/iam';
import type { Principal } from '@azimuth/iam';
import { locateObject } from '@azimuth/objects';
import { encodeReplicaHeader, REPLICA_HEADER } from '@azimuth/records';

import { ROUTES } from '../../../src/http/router';
import { isRefused, OPERATIONS } from '../../../src/s3/operations';
import { BUCKET, documentOf, Harness, OWNER, text } from '../harness';
import type { Call } from '../harness';

const KEY = 'a key';
const SENDER: Principal = {
  ...OWNER,
  kind: 'user',
  arn: `arn:aws:iam::${OWNER.accountId}:user/replication/from-one`,
};
const UPLOAD_ID = 'a'.repeat(44);
const COPY = { 'x-amz-copy-source': `/${BUCKET}/${encodeURIComponent(KEY)}` };
const FORM = [
  ...['--b', 'Content-Disposition: form-data; name="key"', '', KEY],
  ...['--b', 'Content-Disposition: form-data; name="file"; filename="f"', '', 'text', '--b--', ''],
].join('\r\n');

/** What an operation needs besides bucket and key. */
const DETAILS: Readonly<Record<string, Call>> = {
  CopyObject: { headers: COPY },
  UploadPart: { query: { uploadId: UPLOAD_ID, partNumber: '1' } },
  UploadPartCopy: { query: { uploadId: UPLOAD_ID, partNumber: '1' }, headers: COPY },
  CompleteMultipartUpload: { query: { uploadId: UPLOAD_ID } },
  AbortMultipartUpload: { query: { uploadId: UPLOAD_ID } },
  PostObject: {
    principal: ANONYMOUS,
    key: null,
    body: FORM,
    headers: { 'content-type': 'multipart/form-data; boundary=b' },
  },
  DeleteObjects: { key: null },
};

/** Write operations that always fail or never change anything. */
const WITHOUT_EFFECT = [
  ...['PutObjectLegalHold', 'PutObjectRetention', 'RestoreObject', 'DeleteObjectAnnotation'],
];

/** Every operation that changes objects or uploads, as the router knows them. */
const WRITES = new Set(
  ROUTES.filter(
    ({ operation, method, scope }) =>
      (scope === 'object' && method !== 'GET' && method !== 'HEAD') ||
      ['PostObject', 'DeleteObjects'].includes(operation),
  )
    .map(({ operation }) => OPERATIONS.get(operation)!)
    .filter((operation) => !isRefused(operation) && !WITHOUT_EFFECT.includes(operation.name))
    .map(({ name }) => name),
);

let harness: Harness;

beforeEach(async () => {
  harness = await Harness.create(1);
  await harness.bucket();
  await harness.setVersioning('enabled');
  await harness.put(KEY, 'text');
  await harness.metadata.root('SetRegionMode', { mode: 'passive', expectedEpoch: 0 });
});

describe('a passive region', () => {
  it('has writes to refuse', () => {
    expect(WRITES.size).toBeGreaterThan(12);
  });

  it.each([...WRITES])('refuses %s with 503, before it reads a document', async (name) => {
    const reply = await harness.send(name, { key: KEY, ...DETAILS[name] });
    expect(reply).toMatchObject({ status: 503, code: 'ServiceUnavailable' });
    expect(reply.message).toContain('region is passive');
    // The retry then goes through the load balancer again.
    expect(reply.headers).toMatchObject({ connection: 'close', 'retry-after': '1' });
  });

  it('serves reads, and its buckets can be prepared for the day when it becomes active', async () => {
    expect((await harness.get(KEY)).bytes.toString()).toBe('text');
    expect(await harness.send('ListObjectsV2')).toMatchObject({ status: 200 });
    await harness.bucket('another-bucket');
    const body = '<Tagging><TagSet><Tag><Key>a</Key><Value>b</Value></Tag></TagSet></Tagging>';
    const headers = { 'content-md5': createHash('md5').update(body).digest('base64') };
    expect(await harness.send('PutBucketTagging', { body, headers })).toMatchObject({ code: null });
  });

  it('takes replicas', async () => {
    const { context } = harness;
    const bucket = (await context.view.bucket(BUCKET))!;
    const { group, address } = locateObject(bucket, KEY, context);
    await harness.metadata.index(group, 'FenceRegion', { mode: 'passive', epoch: 1 });
    const args = { ...address, versionId: null, withBody: false };
    const { head } = (await context.metadata.queryIndex(group, 'GetVersion', args))!;
    const headers = { [REPLICA_HEADER]: encodeReplicaHeader(head, 'one') };
    const reply = await harness.put(KEY, 'text', { principal: SENDER, headers });
    expect(reply).toMatchObject({ status: 200 });
    // The region's write fence applies to replication users too: they may write only replicas.
    const written = await harness.put(KEY, 'text', { principal: SENDER });
    expect(written).toMatchObject({ code: 'ServiceUnavailable' });
  });

  it('takes writes again when it is active', async () => {
    await harness.metadata.root('SetRegionMode', { mode: 'active', expectedEpoch: 1 });
    expect(await harness.put(KEY, 'text')).toMatchObject({ status: 200 });
    const begun = documentOf(await harness.send('CreateMultipartUpload', { key: KEY }));
    expect(text(begun, 'UploadId')).not.toBeNull();
  });
});
