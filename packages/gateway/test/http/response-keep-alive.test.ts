import { Readable } from 'node:stream';

import { S3 } from '@aws-sdk/client-s3';
import type { DataPath } from '@azimuth/cluster-client';
import { StoreError } from '@azimuth/common';

import type { Operation } from '../../src/s3/operation';
import { isRefused, OPERATIONS } from '../../src/s3/operations';
import { Harness } from '../s3/harness';
import { refusalOf } from '../support/cluster-gateway';
import { ManualClock } from '../support/manual-clock';
import { ACCESS_KEY, REGION, SECRET_KEY, startTestGateway } from '../support/test-gateway';
import type { TestGateway } from '../support/test-gateway';

const Bucket = 'copies';
const COPY = { Bucket, Key: 'target', CopySource: `${Bucket}/source` };

let gateway: TestGateway;
let s3: S3;
let clock: ManualClock;
/** How long the data path takes for a write, and whether it then fails. */
let disks: { writeMs: number; fails?: boolean };
let received: { status: number; text: string };

beforeEach(async () => {
  clock = new ManualClock(Date.now());
  disks = { writeMs: 0 };
  const { context } = await Harness.create(3, REGION);
  const dataPath: DataPath = {
    read: (...args) => context.dataPath.read(...args),
    discard: (blobs) => context.dataPath.discard(blobs),
    async write(...args) {
      clock.advance(disks.writeMs);
      if (disks.fails === true) throw new StoreError('UNAVAILABLE');
      return context.dataPath.write(...args);
    },
  };
  const operations = [...OPERATIONS.values()].filter((each): each is Operation => !isRefused(each));
  gateway = await startTestGateway({ operations, clock, context: { ...context, dataPath } });
  const credentials = { accessKeyId: ACCESS_KEY, secretAccessKey: SECRET_KEY };
  s3 = new S3({ endpoint: gateway.url, region: REGION, credentials, maxAttempts: 1 });
  s3.middlewareStack.add(
    (next) => async (args) => {
      const result = await next(args);
      const response = result.response as { statusCode: number; body: Readable };
      const chunks = await response.body.toArray();
      received = { status: response.statusCode, text: chunks.join('') };
      response.body = Readable.from(chunks);
      return result;
    },
    { step: 'deserialize', priority: 'low' },
  );
  await s3.createBucket({ Bucket });
  await s3.putObject({ Bucket, Key: 'source', Body: 'bytes' });
});

afterEach(async () => {
  s3.destroy();
  await gateway.close();
});

async function copyPart() {
  const { UploadId } = await s3.createMultipartUpload(COPY);
  const output = await s3.uploadPartCopy({ ...COPY, UploadId, PartNumber: 1 });
  return [output.CopyPartResult?.ETag, output.ServerSideEncryption];
}

async function copyObject() {
  const output = await s3.copyObject(COPY);
  return [output.CopyObjectResult?.ETag, output.ServerSideEncryption];
}

describe.each([
  ['CopyObject', copyObject],
  ['UploadPartCopy', copyPart],
])('G-22: %s', (_, copy) => {
  it('sends whitespace while it takes long, and then the same result', async () => {
    const expected = await copy();
    disks = { writeMs: 30_000 };
    expect(await copy()).toEqual(expected);
    expect(received.text).toMatch(/^<\?xml [^>]*>\n {4}<Copy/);
    expect(clock.timerCount).toBe(0);
  });

  it.each([
    [9_000, 503],
    [11_000, 200],
  ])('that fails after %d ms has status %d, and is an error', async (writeMs, status) => {
    disks = { writeMs, fails: true };
    expect(await refusalOf(copy())).toBe('ServiceUnavailable');
    expect(received.status).toBe(status);
    expect(await gateway.registry.metrics()).toContain('status="503"');
  });
});

it('G-22: a copy into a versioned bucket waits longer for the id of its version', async () => {
  await s3.putBucketVersioning({ Bucket, VersioningConfiguration: { Status: 'Enabled' } });
  disks = { writeMs: 24_000 };
  expect((await s3.copyObject(COPY)).VersionId).toHaveLength(32);
  disks = { writeMs: 30_000 };
  expect((await s3.copyObject(COPY)).CopySourceVersionId).toBe('null');
  expect(received.text).toContain('\n <Copy');
});
