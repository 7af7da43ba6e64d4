/** The rules of docs/from-minio.md. The requests are those of mc 2025-08-13. */
import { S3 } from '@aws-sdk/client-s3';
import { parseRequestHead } from '@azimuth/s3-protocol';

import { handleMinioRequest } from '../src/http/minio-requests';
import { ClusterGateway, refusalOf, ROOT } from './support/cluster-gateway';

const SIGNED = { authorization: 'AWS4-HMAC-SHA256 …' };
const MC_ADMIN = { ...SIGNED, 'user-agent': 'MinIO (linux; amd64) madmin-go/3.0.70 mc/RELEASE' };

function statusOf(
  request: string,
  headers: Readonly<Record<string, string>>,
  [isReady, hasDisks] = [true, true],
): number | undefined {
  const [method = '', url = ''] = request.split(' ');
  const rawHeaders = Object.entries({ host: 'localhost', ...headers }).flat();
  const head = parseRequestHead({ method, url, rawHeaders }, ['localhost']);
  return handleMinioRequest(head, { isReady: () => isReady, hasDisks: () => hasDisks })?.status;
}

describe('the paths of MinIO', () => {
  it.each([
    ['live', 200, 200, 200],
    ['ready', 200, 200, 503],
    ['cluster', 200, 503, 503],
    ['cluster/read', 200, 200, 503],
    ['cluster?maintenance=true', 501, 501, 501],
    ['cluster?maintenance=1', 501, 501, 501],
  ])('the probe %s, when well, without disks, and not ready', (probe, ...statuses) => {
    const request = `GET /minio/health/${probe}`;
    expect([
      statusOf(request, {}),
      statusOf(request, {}, [true, false]),
      statusOf(request, {}, [false, true]),
    ]).toEqual(statuses);
  });

  it.each([
    'GET /minio/admin/v3/info',
    'PUT /minio/admin/v3/import-iam',
    'GET /minio/kms/v1/status',
  ])('%s of mc admin never reaches a bucket with the name minio', (request) =>
    expect(statusOf(request, MC_ADMIN)).toBe(501),
  );

  it.each([
    ['GET /minio/health/live', SIGNED],
    ['GET /minio/health/live?X-Amz-Signature=0', {}],
    ['GET /minio/health/live?Signature=0', {}],
    ['PUT /minio/health/live', {}],
    ['GET /minio/health/other', {}],
    ['GET /minio/admin/v3/info', SIGNED],
    ['GET /minio/health/live', { host: 'photos.localhost' }],
  ])('%s with %j is a request of S3', (request, headers) => {
    expect(statusOf(request, headers)).toBeUndefined();
  });
});

describe('a gateway', () => {
  let gateway: ClusterGateway;

  afterEach(() => gateway.close());

  async function start(settings: Readonly<Record<string, unknown>>): Promise<S3> {
    gateway = await ClusterGateway.start(settings);
    let status = 0;
    while (status !== 200) ({ status } = await fetch(`${gateway.url}/minio/health/ready`));
    const checksums = { requestChecksumCalculation: 'WHEN_REQUIRED' } as const;
    return new S3({ ...gateway.settings(ROOT), ...checksums, forcePathStyle: true });
  }

  it('is ready only when it has created its buckets, which are private', async () => {
    const s3 = await start({ buckets: 'photos,minio,photos' });
    expect((await s3.listBuckets()).Buckets?.map(({ Name }) => Name)).toEqual(['minio', 'photos']);
    const { PublicAccessBlockConfiguration } = await s3.getPublicAccessBlock({ Bucket: 'photos' });
    expect(PublicAccessBlockConfiguration?.BlockPublicPolicy).toBe(true);
    await expect(ClusterGateway.start({ buckets: 'Photos' })).rejects.toThrow(/valid bucket name/);
  });

  it.each([
    [false, 'InvalidRequest'],
    [true, 'it was allowed'],
  ])('O-14: with allowLockWithoutDigest %s: %s', async (allowLockWithoutDigest, outcome) => {
    const s3 = await start({ allowLockWithoutDigest });
    const at = { Bucket: 'locked', Key: 'key' };
    const lock = { ObjectLockLegalHoldStatus: 'ON' } as const;
    await s3.createBucket({ Bucket: at.Bucket, ObjectLockEnabledForBucket: true });
    const { UploadId } = await s3.createMultipartUpload({ ...at, ...lock });
    expect([
      await refusalOf(s3.putObject({ ...at, ...lock, Body: 'x' })),
      await refusalOf(s3.uploadPart({ ...at, UploadId, PartNumber: 1, Body: 'x' })),
    ]).toEqual([outcome, outcome]);
  });
});
