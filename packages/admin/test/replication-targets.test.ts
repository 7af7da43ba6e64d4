import { bucketConfiguration, targetSecretPurpose } from '@azimuth/bucket-rules';
import { openSealedText, seededRandom, StoreError, systemRandom } from '@azimuth/common';
import { MemoryMetadataClient, VirtualClock } from '@azimuth/testkit';

import { listTargets, removeTarget, setTarget } from '../src/regions/replication-targets';

const bucketId = 'ab'.repeat(16);
type StatedTarget = Parameters<typeof setTarget>[1];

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
  const rootKey = systemRandom.bytes(32);
  let metadata: MemoryMetadataClient;

  beforeEach(async () => {
    metadata = await MemoryMetadataClient.create({
      settings: {
        clusterId: '0'.repeat(32),
        region: 'us-east-1',
        zones: ['a'],
        indexGroups: 1,
        erasureProfile: { k: 1, m: 0 },
        replicaProfile: { k: 1, m: 0 },
        inlineBytesMax: 1,
        replicaBytesMax: 2,
        blockBytes: 3,
      },
      clock: new VirtualClock(),
      random: seededRandom(1),
    });
    await metadata.root('CreateBucket', {
      name: 'photos',
      bucketId,
      owner: 'owner',
      versioning: 'enabled',
      configurations: {},
    });
  });

  const set = (change: Partial<StatedTarget> = {}): Promise<void> =>
    setTarget({ metadata, rootKey }, { ...stated, ...change });

  it('are listed without the secret key, which is stored encrypted', async () => {
    await set();
    expect(await listTargets({ metadata }, 'photos')).toEqual([listed]);
    const record = (await metadata.queryRoot('GetBucket', { name: 'photos' }))!;
    expect(JSON.stringify(record)).not.toContain(stated.secretKey);
    const { sealedSecretKey } = bucketConfiguration(record, 'replication-targets')!['photos']!;
    const purpose = targetSecretPurpose(bucketId, 'photos');
    expect(openSealedText(rootKey, purpose, sealedSecretKey)).toBe(stated.secretKey);
  });

  it('can be replaced and removed', async () => {
    await set();
    await set({ accessKey: 'AZANOTHER' });
    expect(await listTargets({ metadata }, 'photos')).toMatchObject([{ accessKey: 'AZANOTHER' }]);
    await removeTarget({ metadata }, 'photos', 'photos');
    expect(await listTargets({ metadata }, 'photos')).toEqual([]);
    await expect(removeTarget({ metadata }, 'photos', 'photos')).rejects.toThrow('NOT_FOUND');
  });

  it('stay while a rule uses them', async () => {
    await set();
    const rules = [{ id: 'everything', destination: { bucket: 'photos' } }];
    const document = JSON.stringify({ role: '', rules });
    const at = { name: 'photos', bucketId, configuration: 'replication' };
    await metadata.root('SetBucketConfiguration', { ...at, document });
    await expect(removeTarget({ metadata }, 'photos', 'photos')).rejects.toMatchObject({
      code: 'INVALID_ARGUMENT',
      detail: { rules: 'everything' },
    });
    expect(await listTargets({ metadata }, 'photos')).toEqual([listed]);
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
    expect(await listTargets({ metadata }, 'photos')).toEqual([]);
  });
});
