import { decryptText, StoreError } from '@azimuth/common';
import { bucketConfiguration, targetSecretPurpose } from '@azimuth/s3-protocol';
import { TEST_ROOT_KEY as rootKey } from '@azimuth/testkit';

import type { ClusterAccess } from '../src/cluster-access';
import { callOperation } from '../src/operations';
import type { InputOf } from '../src/operations';
import { BUCKET_ID as bucketId, makeCluster } from './memory-cluster';

type StatedTarget = InputOf<'SetReplicationTarget'>;

const stated: StatedTarget = {
  bucket: 'photos',
  destination: 'photos',
  endpoint: 'https://s3.west.test:9000/',
  region: 'us-west-2',
  kind: 'azimuth',
  accessKey: 'AZREPLICATION',
  secretKey: 'the secret key',
};
const listed = {
  destination: 'photos',
  endpoint: 'https://s3.west.test:9000',
  region: 'us-west-2',
  kind: 'azimuth',
  accessKey: 'AZREPLICATION',
};

describe('the replication targets of a bucket', () => {
  let cluster: ClusterAccess;

  beforeEach(async () => {
    ({ cluster } = await makeCluster());
  });

  const set = (change: Partial<StatedTarget> = {}) =>
    callOperation(cluster, 'SetReplicationTarget', { ...stated, ...change });
  const list = () => callOperation(cluster, 'ListReplicationTargets', { bucket: 'photos' });
  const remove = () =>
    callOperation(cluster, 'RemoveReplicationTarget', { bucket: 'photos', destination: 'photos' });

  it('are listed without the secret key, which is stored encrypted', async () => {
    await set();
    expect(await list()).toEqual([listed]);
    const record = (await cluster.metadata.queryRoot('GetBucket', { name: 'photos' }))!;
    expect(JSON.stringify(record)).not.toContain(stated.secretKey);
    const { sealedSecretKey } = bucketConfiguration(record, 'replication-targets')!['photos']!;
    const purpose = targetSecretPurpose(bucketId, 'photos');
    expect(decryptText(rootKey, purpose, sealedSecretKey)).toBe(stated.secretKey);
  });

  it('can be replaced and removed', async () => {
    await set();
    await set({ accessKey: 'AZANOTHER' });
    expect(await list()).toMatchObject([{ accessKey: 'AZANOTHER' }]);
    await remove();
    expect(await list()).toEqual([]);
    await expect(remove()).rejects.toThrow('NOT_FOUND');
  });

  it('stay while a rule uses them', async () => {
    await set();
    const rules = [{ id: 'everything', destination: { bucket: 'photos' } }];
    const document = JSON.stringify({ role: '', rules });
    const at = { name: 'photos', bucketId, configuration: 'replication' };
    await cluster.metadata.root('SetBucketConfiguration', { ...at, document });
    await expect(remove()).rejects.toMatchObject({
      code: 'INVALID_ARGUMENT',
      detail: { rules: 'everything' },
    });
    expect(await list()).toEqual([listed]);
  });

  it.each<[string, Partial<StatedTarget>]>([
    ['an endpoint with a path', { endpoint: 'https://s3.test/bucket' }],
    ['an endpoint with a query', { endpoint: 'https://s3.test/?a' }],
    ['an endpoint with credentials', { endpoint: 'https://user:pass@s3.test' }],
    ['an endpoint of another protocol', { endpoint: 'file:///etc' }],
    ['an endpoint without a protocol', { endpoint: 's3.test:9000' }],
    ['a wrong region name', { region: 'US West' }],
    ['a wrong access key', { accessKey: 'a key' }],
    ['no secret key', { secretKey: '' }],
  ])('cannot have %s', async (_, change) => {
    const error = await set(change).catch((caught: unknown) => caught);
    expect(error).toBeInstanceOf(StoreError);
    expect(error).toMatchObject({ code: 'INVALID_ARGUMENT' });
    expect(String(error)).not.toContain(stated.secretKey);
    expect(await list()).toEqual([]);
  });
});
