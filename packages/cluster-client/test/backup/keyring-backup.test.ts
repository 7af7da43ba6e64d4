import { Keyring, ObjectKeys } from '@azimuth/cluster-client';
import { seededRandom, systemFiles, systemNetwork } from '@azimuth/common';
import { MemoryMetadataClient, TEST_ROOT_KEY, VirtualClock } from '@azimuth/testkit';

import { encodeKeyring, restoreKeyring } from '../../src/backup/keyring-backup';

it('E-11: a backup returns a destroyed key, but only with the root key', async () => {
  const [clock, profile] = [new VirtualClock(), { k: 1, m: 0 }];
  const settings = {
    clusterId: 'c'.repeat(32),
    region: 'here',
    zones: ['a'],
    erasureProfile: profile,
    replicaProfile: profile,
    inlineBytesMax: 8192,
    replicaBytesMax: 131_072,
    blockBytes: 65_536,
    indexGroups: 1,
  };
  const metadata = await MemoryMetadataClient.create({ settings, clock, random: seededRandom(1) });
  const { kms } = new ObjectKeys(
    { rootKey: TEST_ROOT_KEY },
    { files: systemFiles, network: systemNetwork, metadata, view: metadata.view, clock },
  );
  const key = await kms.keyring.s3Key();
  const sealed = await kms.encrypt(key, Buffer.from('secret'), {});
  const backup = encodeKeyring(kms.keyring);

  await kms.keyring.keys.update(key.keyId, () => null);
  await expect(kms.decrypt(sealed, {})).rejects.toThrow('KMS_KEY_NOT_FOUND');
  const stranger = new Keyring({ metadata, view: metadata.view, clock, rootKey: Buffer.alloc(32) });
  await expect(restoreKeyring(stranger, backup)).rejects.toThrow();
  expect(await restoreKeyring(kms.keyring, backup)).toEqual([key.arn]);
  expect(String(await kms.decrypt(sealed, {}))).toBe('secret');
});
