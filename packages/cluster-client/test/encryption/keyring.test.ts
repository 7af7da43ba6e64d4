import { seededRandom, StoreError, systemFiles, systemNetwork } from '@azimuth/common';
import { MemoryMetadataClient, VirtualClock } from '@azimuth/testkit';

import { ObjectKeys } from '../../src/encryption/object-keys';

const [OLD, NEW] = [Buffer.alloc(32, 1), Buffer.alloc(32, 2)];
const SECRET = Buffer.from('secret');
const NEW_KEY = { accountId: '111122223333', description: '', policy: '{}', tags: {} };

const noLock = (): Promise<number> => Promise.resolve(0);

async function openCluster() {
  const [clock, profile] = [new VirtualClock(), { k: 1, m: 0 }];
  const sizes = {
    inlineBytesMax: 8192,
    replicaBytesMax: 131_072,
    blockBytes: 65_536,
    indexGroups: 1,
  };
  const settings = {
    clusterId: 'c'.repeat(32),
    region: 'here',
    zones: ['a'],
    erasureProfile: profile,
    replicaProfile: profile,
    ...sizes,
  };
  const metadata = await MemoryMetadataClient.create({ settings, clock, random: seededRandom(1) });
  const bucket = await metadata.root('CreateBucket', {
    name: 'b',
    bucketId: 'b'.repeat(32),
    owner: 'o',
    versioning: 'unversioned',
    configurations: {},
  });
  const node = (...rootKeys: Buffer[]): ObjectKeys =>
    new ObjectKeys(
      { rootKey: Buffer.concat(rootKeys) },
      { files: systemFiles, network: systemNetwork, metadata, view: metadata.view, clock },
    );
  return { metadata, node, object: { bucket, key: 'k' } };
}

it('gives gateways that race one bucket key, which an old record of the bucket finds too', async () => {
  const { node, object } = await openCluster();
  const envelopes = await Promise.all(
    [1, 2, 3].map(() => node(OLD).create(object, { mode: 'SSE-S3' })),
  );
  for (const { dataKey, encryption } of envelopes) {
    expect(encryption.bucketKey).toBe(0);
    expect((await node(OLD).open(object, encryption)).secret).toEqual(dataKey.secret);
  }
});

it('refuses a ciphertext with any bit changed, also in the version of its key id', async () => {
  const { kms } = (await openCluster()).node(OLD);
  const ciphertext = await kms.encrypt(await kms.keyring.create(NEW_KEY), SECRET, {});
  expect(await kms.decrypt(ciphertext, {})).toEqual(SECRET);
  for (let bit = 0; bit < 8 * ciphertext.length; bit += 1) {
    const changed = Buffer.from(ciphertext);
    changed[bit >> 3]! ^= 1 << (bit & 7);
    await expect(kms.decrypt(changed, {})).rejects.toThrow(/DECRYPTION_FAILED|KMS_KEY_NOT_FOUND/);
  }
});

it.each([true, false])(
  'binds a data key to its object and its context (bucket key: %s)',
  async (usesBucketKey) => {
    const { node, object } = await openCluster();
    const keys = node(OLD);
    const kmsKey = await keys.kms.keyring.create(NEW_KEY);
    const { encryption } = await keys.create(object, {
      mode: 'SSE-KMS',
      kmsKey,
      usesBucketKey,
      context: { team: 'a' },
    });
    await expect(keys.open({ ...object, key: 'other' }, encryption)).rejects.toThrow(
      'DECRYPTION_FAILED',
    );
    await expect(keys.open(object, { ...encryption, context: { team: 'b' } })).rejects.toThrow(
      'DECRYPTION_FAILED',
    );
  },
);

it('destroys a key and its aliases at its date, and not before', async () => {
  const { kms } = (await openCluster()).node(OLD);
  const key = await kms.keyring.create(NEW_KEY);
  const ciphertext = await kms.encrypt(key, SECRET, {});
  await kms.keyring.aliases.update('name', () => key.keyId);
  await kms.keyring.change(key.keyId, () => ({
    ...key,
    state: 'PendingDeletion',
    deletionMs: 100,
  }));
  expect(await kms.keyring.maintain(99, noLock)).toEqual([]);
  // An eight-day recovery window delays key deletion by one day beyond the minimum of seven.
  expect(await kms.keyring.maintain(100, noLock, 8 * 86_400_000)).toEqual([]);
  expect(await kms.keyring.maintain(100, noLock)).toEqual([key.keyId]);
  expect(kms.keyring.aliases.all().size).toBe(0);
  await expect(kms.decrypt(ciphertext, {})).rejects.toThrow('KMS_KEY_NOT_FOUND');
});

it('a key that its account keeps changing does not hold up the other keys', async () => {
  const { keyring } = (await openCluster()).node(OLD).kms;
  for (const key of [await keyring.create(NEW_KEY), await keyring.create(NEW_KEY)])
    await keyring.change(key.keyId, () => ({ ...key, state: 'PendingDeletion', deletionMs: 100 }));
  jest.spyOn(keyring.keys, 'update').mockRejectedValueOnce(new StoreError('OVERLOADED'));
  expect(await keyring.maintain(100, noLock)).toHaveLength(1);
});

it('rotates a key once in its period, and still decrypts', async () => {
  const { kms } = (await openCluster()).node(OLD);
  const key = await kms.keyring.create(NEW_KEY);
  const ciphertext = await kms.encrypt(key, SECRET, {});
  await kms.keyring.change(key.keyId, () => ({ ...key, rotation: { days: 90, nextMs: 100 } }));
  for (const nowMs of [99, 100, 101]) await kms.keyring.maintain(nowMs, noLock);
  expect((await kms.keyOf(ciphertext)).materials).toHaveLength(2);
  expect(await kms.decrypt(ciphertext, {})).toEqual(SECRET);
});

it('E-11: another root key unwraps and adds nothing, until the keyring is rewrapped', async () => {
  const { node } = await openCluster();
  const key = await node(OLD).kms.keyring.create(NEW_KEY);
  const ciphertext = await node(OLD).kms.encrypt(key, SECRET, {});
  await expect(node(NEW).kms.decrypt(ciphertext, {})).rejects.toThrow('root key');
  await expect(node(NEW).kms.keyring.create(NEW_KEY)).rejects.toThrow('root key');
  const { keyring } = node(NEW, OLD).kms;
  await keyring.change(key.keyId, (each) => keyring.rewrapped(each));
  expect(await node(NEW).kms.decrypt(ciphertext, {})).toEqual(SECRET);
  await expect(node(OLD).kms.decrypt(ciphertext, {})).rejects.toThrow('root key');
});

it('many changes to one key at once never conflict with each other', async () => {
  const { metadata, node } = await openCluster();
  const { keyring } = node(OLD).kms;
  const { keyId } = await keyring.create(NEW_KEY);
  const commands = jest.spyOn(metadata, 'root');
  const describe = (description: string) =>
    keyring.change(keyId, (key) => ({ ...key, description }));
  await Promise.all(Array.from({ length: 50 }, (_, n) => describe(String(n))));
  expect(commands).toHaveBeenCalledTimes(50);
});

it('the new bucket keys of a large bucket are rate-limited, and a write can go without one', async () => {
  const { metadata, node, object } = await openCluster();
  const { name, bucketId } = object.bucket;
  const document = JSON.stringify('x'.repeat(250_000));
  for (let n = 0; n < 12; n += 1)
    await metadata.root('SetBucketConfiguration', {
      name,
      bucketId,
      configuration: `metrics/${n}`,
      document,
    });
  const { kms, bucketKeys } = node(OLD);
  const keys = [];
  for (let n = 0; n < 20; n += 1) keys.push(await kms.keyring.create(NEW_KEY));
  const reads = jest.spyOn(metadata, 'queryRoot');
  const made = keys.map((key) => bucketKeys.current(object.bucket, key));
  expect(await made.at(-1)).toBeNull();
  expect(reads.mock.calls.length).toBeLessThan(5);
});
