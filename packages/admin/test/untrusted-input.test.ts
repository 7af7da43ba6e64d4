import { Keyring, signKeyring } from '@azimuth/cluster-client';
import type { KeyRecord } from '@azimuth/cluster-client';
import { TEST_ROOT_KEY } from '@azimuth/testkit';

import type { ClusterAccess } from '../src/cluster-access';
import { callOperation } from '../src/operations';
import { makeCluster } from './memory-cluster';

const FIELDS = { accountId: '111122223333', description: '', policy: '{}', tags: {} };
let cluster: ClusterAccess;
let keyring: Keyring;
let key: KeyRecord;

beforeEach(async () => {
  ({ cluster } = await makeCluster());
  keyring = new Keyring(cluster);
  key = await keyring.create(FIELDS);
});

const encoded = (...keys: object[]): string => JSON.stringify({ keys, aliases: [] });
const restore = (text: string, signature: string) =>
  callOperation(cluster, 'RestoreKeyring', { keyring: text, signature });

/** Records that claim the id and the ARN of `key` as their own ARNs. */
function forgeries(): KeyRecord[] {
  return [key.keyId, key.arn].map((arn, at) => ({
    ...key,
    keyId: `forged-${at}`,
    arn,
    materials: [],
  }));
}

it('restores only a keyring that a holder of the root key has signed', async () => {
  await keyring.keys.update(key.keyId, () => null);
  const [genuine, changed] = [encoded(key), encoded({ ...key, policy: 'of the thief' })];
  const signature = signKeyring(genuine, TEST_ROOT_KEY);
  for (const wrong of ['', signature, signKeyring(changed, Buffer.alloc(32, 99))])
    await expect(restore(changed, wrong)).rejects.toThrow('not signed');
  expect(await restore(genuine, signature)).toEqual({ arns: [key.arn] });
});

it('leaves out the forged records of a genuine backup', async () => {
  const text = encoded(...forgeries());
  expect(await restore(text, signKeyring(text, TEST_ROOT_KEY))).toEqual({ arns: [] });
});

it('restores a destroyed key whose id a forged record has taken', async () => {
  await keyring.keys.update(key.keyId, () => ({ ...key, materials: [], externalKey: 'x' }));
  const text = encoded(key);
  expect(await restore(text, signKeyring(text, TEST_ROOT_KEY))).toEqual({ arns: [key.arn] });
});

describe('with forged records in the keyring', () => {
  beforeEach(async () => {
    for (const each of forgeries()) await keyring.keys.update(each.keyId, () => each);
  });

  it.each(['keyId', 'arn'] as const)('enables a key by its %s', async (field) => {
    const external = await keyring.create({ ...FIELDS, externalKey: 'x' });
    await keyring.aliases.update(`x:${key[field]}`, () => external.keyId);
    await keyring.change(key.keyId, (each) => ({ ...each, state: 'Disabled' }));
    await callOperation(cluster, 'EnableKey', { key: key[field] });
    expect(await keyring.keys.read(key.keyId)).toMatchObject({ state: 'Enabled' });
  });

  it('reports them until they are pruned, and keeps what may encrypt unless it is named', async () => {
    const faults = async () => (await callOperation(cluster, 'GetStatus', {})).keyFaults.join();
    await keyring.keys.update('usable', () => ({ ...key, materials: [], externalKey: 'x' }));
    expect(await faults()).toContain('3 invalid records');
    expect(await callOperation(cluster, 'PruneKeyring', {})).toEqual({
      removed: 2,
      kept: ['usable'],
    });
    await callOperation(cluster, 'PruneKeyring', { ids: ['usable'] });
    expect(await faults()).toBe('');
    expect(await keyring.keys.read(key.keyId)).toEqual(key);
  });
});

it('prunes neither a genuine key nor an external one that a lock needs', async () => {
  const prune = ({ keyId }: KeyRecord) => callOperation(cluster, 'PruneKeyring', { ids: [keyId] });
  await expect(prune(key)).rejects.toThrow('is a valid key');
  const external = await keyring.create({ ...FIELDS, externalKey: 'x' });
  jest.spyOn(cluster.metadata, 'queryIndex').mockResolvedValueOnce(Date.UTC(9999));
  await expect(prune(external)).rejects.toThrow('may need');
});

it('refuses a trail among the files of the server, and reports one that is stored', async () => {
  const [server, input] = [
    { ...cluster, isReservedPath: () => true },
    { directory: '/data/metadata' },
  ];
  await expect(callOperation(server, 'SetAuditTrail', input)).rejects.toThrow('is reserved');
  await callOperation(cluster, 'SetAuditTrail', input);
  expect((await callOperation(server, 'GetStatus', {})).serverFaults.join()).toContain(
    '/data/metadata',
  );
});
