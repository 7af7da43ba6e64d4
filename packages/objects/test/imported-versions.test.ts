/** The state machine resolves races between import and clients, even with a stale importer. */
import { SEQUENCES_PER_MS } from '@azimuth/records';

import { locateObject } from '../src/object-location';
import { codeOf, ObjectFixture } from './object-fixture';

const KEY = 'k';
const [OLDER, NEWER] = ['1', '2'].map((digit) => `${digit.repeat(8)}-${'a'.repeat(27)}`) as [
  string,
  string,
];

let store: ObjectFixture;

const location = () => locateObject(store.bucket(), KEY, store.context);
const sequenceOf = (agoMs: number): number => (store.clock.wallMs() - agoMs) * SEQUENCES_PER_MS + 4;

function arrive(versionId: string, agoMs: number): Promise<string | null> {
  const imported = { versionId, lastModifiedMs: 1, sequence: sequenceOf(agoMs) };
  return codeOf(store.put(KEY, versionId, { attributes: { imported, foreignEtag: 'foreign' } }));
}

beforeEach(async () => {
  store = await ObjectFixture.open();
  await store.setVersioning('enabled');
  await store.metadata.index(location().group, 'OpenImport', { bucketId: store.bucket().bucketId });
  await arrive(NEWER, 1_000);
});

it('shows the id, the time and the ETag of the source, and finds an older version by its id', async () => {
  expect(await arrive(OLDER, 2_000)).toBeNull();
  expect((await store.get(KEY)).head).toMatchObject({
    versionId: NEWER,
    lastModifiedMs: 1,
    etag: 'foreign',
  });
  await store.delete(KEY, { versionId: OLDER });
  const query = { ...location().address, versionId: OLDER, withBody: false };
  expect(await store.metadata.queryIndex(location().group, 'GetVersion', query)).toBeNull();
});

it.each<[string, () => Promise<unknown>, string, number]>([
  ['its id is taken', () => Promise.resolve(), NEWER, 500],
  ['its position is taken', () => Promise.resolve(), OLDER, 1_000],
  ['it would cover a write of a client', () => store.put(KEY, 'ours'), OLDER, -500],
  ['a client has removed a version', () => store.delete(KEY, { versionId: NEWER }), NEWER, 1_000],
  [
    'the import is closed',
    () =>
      store.metadata.index(location().group, 'CloseImport', {
        bucketId: store.bucket().bucketId,
        keys: [],
      }),
    OLDER,
    2_000,
  ],
])('refuses a version when %s', async (_rule, before, versionId, agoMs) => {
  await before();
  expect(await arrive(versionId, agoMs)).toBe('PreconditionFailed');
});

it('removes nothing for the source once a client has written the key', async () => {
  await store.put(KEY, 'ours');
  const removal = {
    ...location().address,
    versionId: NEWER,
    sequence: sequenceOf(1_000),
    attributes: null,
  };
  await expect(store.metadata.index(location().group, 'FollowSource', removal)).rejects.toThrow(
    'a client has the key',
  );
});
