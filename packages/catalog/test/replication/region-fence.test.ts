import type { ReplicaOrigin } from '@azimuth/records';

import { MemoryKeyValueStore } from '../../src/engine/memory-key-value-store';
import { encodeVersionId } from '../../src/index-group/versions/version-id';
import { BUCKET_ID, draftOf, IndexDriver, inlineData, START_MS } from '../index-fixture';
import { RootDriver, SETTINGS } from '../root-fixture';

const KEY = 'a';
const AT = { bucketId: BUCKET_ID, key: KEY };
const REPLICA: ReplicaOrigin = {
  region: 'one',
  versionId: encodeVersionId(START_MS, 1),
  sequence: 1,
  lastModifiedMs: START_MS,
};
const CHANGE = { timeMs: START_MS, region: 'one' };

async function codeOf(driver: IndexDriver, name: string, args: object): Promise<string> {
  const response = await driver.run(name, args);
  return response.ok ? 'done' : response.code;
}

function upload(uploadId: string, replica?: ReplicaOrigin): object {
  const draft = draftOf(KEY, 0, '');
  const { owner, headers, storageClass, userMetadata, tags, acl } = draft;
  const attributes = { owner, headers, storageClass, userMetadata, tags, acl, replica };
  return { ...AT, uploadId, checksumAlgorithm: null, checksumType: null, ...attributes };
}

/** Each write as a client sends it, and as another region does. */
const part = { partNumber: 1, etag: 'e', sizeBytes: 1, checksum: null };
const commit = { ...AT, versioning: 'enabled', precondition: null };
const completion = { ...commit, parts: [{ partNumber: 1, etag: 'e' }] };
const deletion = { ...commit, versionId: null, owner: 'me' };
const WRITES: readonly (readonly [string, string, object, object])[] = [
  [
    'a version',
    'CommitVersion',
    { ...commit, draft: draftOf(KEY, 1, 'e'), data: inlineData('x') },
    { ...commit, draft: { ...draftOf(KEY, 1, 'e'), replica: REPLICA }, data: inlineData('x') },
  ],
  [
    'a marker',
    'DeleteVersion',
    deletion,
    { ...deletion, marker: { replica: { ...REPLICA, versionId: encodeVersionId(START_MS, 2) } } },
  ],
  [
    'tags',
    'UpdateVersion',
    { ...AT, versionId: null, tags: { a: 'b' }, change: 'two' },
    { ...AT, versionId: null, tags: { a: 'b' }, change: CHANGE },
  ],
  [
    'an upload',
    'CreateUpload',
    { upload: upload('another') },
    { upload: upload('one-more', REPLICA) },
  ],
  [
    'a part',
    'CommitPart',
    { ...AT, uploadId: 'own', part, data: inlineData('x') },
    { ...AT, uploadId: 'sent', part, data: inlineData('x') },
  ],
  [
    'the end of an upload',
    'CompleteUpload',
    { ...completion, uploadId: 'own', draft: draftOf(KEY, 1, 'e') },
    { ...completion, uploadId: 'sent', draft: { ...draftOf(KEY, 1, 'e'), replica: REPLICA } },
  ],
];

describe('the fence of a passive region', () => {
  it.each(WRITES)('takes %s from another region, and not from a client', async (...row) => {
    const [, name, ofClient, ofRegion] = row;
    const driver = await IndexDriver.open();
    await driver.run('CommitVersion', {
      ...commit,
      draft: draftOf(KEY, 1, 'e'),
      data: inlineData('x'),
    });
    for (const [uploadId, replica] of [['own'], ['sent', REPLICA]] as const) {
      await driver.run('CreateUpload', { upload: upload(uploadId, replica) });
      await driver.run('CommitPart', { ...AT, uploadId, part, data: inlineData('x') });
    }
    await driver.run('FenceRegion', { mode: 'passive', epoch: 1 });
    expect(await codeOf(driver, name, ofClient)).toBe('REGION_PASSIVE');
    expect(await codeOf(driver, name, ofRegion)).toBe('done');
    await driver.run('FenceRegion', { mode: 'active', epoch: 2 });
    expect(await codeOf(driver, name, ofClient)).toBe('done');
  });

  it('stays over a restart, and a repeated old command does not open it', async () => {
    const store = new MemoryKeyValueStore();
    const before = await IndexDriver.open(store);
    await before.run('FenceRegion', { mode: 'passive', epoch: 3 });
    const after = await IndexDriver.open(store);
    await after.run('FenceRegion', { mode: 'active', epoch: 2 });
    expect(await codeOf(after, 'DeleteVersion', deletion)).toBe('REGION_PASSIVE');
  });
});

describe('the mode of a region', () => {
  it('changes only for who has seen the last change, and every view shows it', async () => {
    const driver = await RootDriver.open();
    await driver.run('InitializeCluster', { settings: SETTINGS });
    const { version } = driver.watch(0);
    const set = (mode: string, expectedEpoch: number) =>
      driver.run('SetRegionMode', { mode, expectedEpoch });
    const passive = { mode: 'passive', epoch: 1, changedMs: START_MS };
    expect(await set('passive', 0)).toEqual({ ok: true, result: passive });
    expect(driver.watch(version)).toMatchObject({ kind: 'delta', map: { regionState: passive } });
    expect(driver.watch(0)).toMatchObject({ kind: 'full', map: { regionState: passive } });
    expect(await set('passive', 0)).toEqual({ ok: true, result: passive });
    expect(await set('active', 0)).toMatchObject({ ok: false, code: 'PRECONDITION_FAILED' });
    expect(await set('active', 1)).toMatchObject({ result: { mode: 'active', epoch: 2 } });
  });
});
