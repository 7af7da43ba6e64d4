import { DeleteBucketCommand } from '@aws-sdk/client-s3';
import { StoreError, systemClock, systemNetwork } from '@azimuth/common';

import { allow } from '../../../gateway/test/support/cluster-gateway';
import { AzimuthDestination } from '../../src/destination/azimuth-destination';
import { failureOfResponse, failureOfTransfer } from '../../src/destination/destination-failure';
import type { SentOperation } from '../../src/destination/destination-failure';
import type { DestinationAddress } from '../../src/destination/remote-bucket';
import { BUCKET, Region } from './region';

const { signal } = new AbortController();

describe('R-10: a cause that passes by itself keeps a version PENDING', () => {
  it.each<[SentOperation, number, string, string, string]>([
    ['PutObject', 503, 'SlowDown', 'temporary', 'SlowDown'],
    ['PutObject', 429, 'TooManyRequests', 'temporary', 'TooManyRequests'],
    ['PutObject', 507, 'XMinioStorageFull', 'temporary', 'XMinioStorageFull'],
    ['PutObject', 500, 'InternalError', 'temporary', 'InternalError'],
    ['PutObject', 403, 'QuotaExceeded', 'temporary', 'QuotaExceeded'],
    ['PutObject', 403, 'RequestTimeTooSkewed', 'temporary', 'RequestTimeTooSkewed'],
    ['PutObject', 400, 'BadDigest', 'temporary', 'BadDigest'],
    ['UploadPart', 404, 'NoSuchUpload', 'temporary', 'NoSuchUpload'],
    ['PutObject', 404, 'NoSuchBucket', 'bucket', 'DstBucketNotFound'],
    ['PutObject', 301, 'PermanentRedirect', 'bucket', 'DstBucketNotFound'],
    ['PutObject', 409, 'InvalidBucketState', 'bucket', 'DstBucketUnversioned'],
    ['PutObject', 403, 'InvalidAccessKeyId', 'bucket', 'AssumeRoleNotPermitted'],
    ['PutObject', 403, 'SignatureDoesNotMatch', 'bucket', 'AssumeRoleNotPermitted'],
    ['PutObject', 403, 'AccessDenied', 'bucket', 'DstPutObjectNotPermitted'],
    ['DeleteObject', 403, 'AccessDenied', 'bucket', 'DstDelObjNotPermitted'],
    ['PutObjectTagging', 403, 'AccessDenied', 'bucket', 'DstPutTaggingNotPermitted'],
    ['CreateMultipartUpload', 403, 'AccessDenied', 'bucket', 'DstMultipartInitNotPermitted'],
    ['PutObject', 400, 'MetadataTooLarge', 'version', 'SrcObjectNotEligible'],
  ])('%s refused with %i %s is %s %s', (operation, status, code, scope, reason) => {
    expect(failureOfResponse(operation, { status, code })).toMatchObject({ scope, reason });
  });

  it('a lost connection and unreadable bytes are temporary', () => {
    for (const code of ['UNAVAILABLE', 'TIMEOUT', 'TOO_FEW_SHARDS', 'SHARD_CORRUPT'] as const) {
      const failure = failureOfTransfer(new StoreError(code));
      expect(failure).toMatchObject({ scope: 'temporary', reason: code });
    }
  });
});

describe('the check of a destination', () => {
  let two: Region;

  beforeEach(async () => {
    two = await Region.start();
  });

  afterEach(() => two.close());

  async function check(address: DestinationAddress): Promise<unknown> {
    const destination = new AzimuthDestination(address, {
      network: systemNetwork,
      clock: systemClock,
    });
    try {
      await destination.check(signal);
      return null;
    } catch (error) {
      return error;
    } finally {
      destination.close();
    }
  }

  it('finds what is wrong, and writes nothing', async () => {
    const address = await two.target('azimuth');
    expect(await check(address)).toBeNull();
    expect(await check({ ...address, secretKey: 'wrong' })).toMatchObject({
      scope: 'bucket',
      reason: 'AssumeRoleNotPermitted',
    });
    const unreachable = { ...address.target, endpoint: 'http://127.0.0.1:1' };
    expect(await check({ ...address, target: unreachable })).toMatchObject({ scope: 'temporary' });

    await two.setVersioning('Suspended');
    expect(await check(address)).toMatchObject({ scope: 'bucket', reason: 'DstBucketUnversioned' });
    await two.s3.send(new DeleteBucketCommand({ Bucket: BUCKET }));
    expect(await check(address)).toMatchObject({ scope: 'bucket', reason: 'DstBucketNotFound' });
  });

  it.each([
    [['s3:PutObject', 's3:ReplicateObject'], null],
    [['s3:PutObject', 's3:Get*', 's3:ListBucket'], 'DstPutObjectNotPermitted'],
    [['s3:ReplicateObject', 's3:Get*', 's3:ListBucket'], 'DstPutObjectNotPermitted'],
  ])('needs only the permissions to copy: with %s it finds %s', async (actions, reason) => {
    const error = await check(await two.target('azimuth', allow(actions)));
    expect(error).toEqual(reason === null ? null : expect.objectContaining({ reason }));
  });
});
