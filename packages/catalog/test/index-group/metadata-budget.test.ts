import { DAY_MS } from '@azimuth/s3-protocol';

import { MemoryKeyValueStore } from '../../src/engine/memory-key-value-store';
import { ALL_RECORDS } from '../../src/engine/state-scan';
import { GroupStateMachine } from '../../src/group-state-machine';
import { IndexCommandSet } from '../../src/index-group/index-commands';
import { encodeVersionId } from '../../src/index-group/versions/version-id';
import {
  BUCKET_ID as bucketId,
  draftOf,
  IndexDriver,
  inlineData,
  START_MS,
} from '../index-fixture';

const budget = { account: 'me', scope: 'me', bytes: 64 * 1024 };
const tracking = { account: 'me', author: 'key', hasWindow: false };
const COMMON = { bucketId, budget, tracking, versioning: 'enabled', precondition: null };
const IN_WINDOW = { versioning: 'unversioned', tracking: { ...tracking, hasWindow: true } };
const OVER_QUOTA = { detail: { isQuota: true } };
const keyOf = (n: number): string => String(n).padEnd(1024, 'k');
let store: MemoryKeyValueStore;
let index: IndexDriver;

const put = (key: string, args = {}, attributes = {}) =>
  index.run('CommitVersion', {
    ...COMMON,
    key,
    draft: { ...draftOf(key, 1, 'e'), ...attributes },
    data: inlineData('x'),
    ...args,
  });
const remove = (key: string, versionId: string | null, args = {}) =>
  index.run('DeleteVersion', { ...COMMON, key, versionId, owner: 'me', ...args });
const charged = ({ machine } = index): number => machine.commands.state.metadataBytes(bucketId);

async function churnMarker(n: number, args = {}): Promise<void> {
  const { result } = (await remove(keyOf(n), null, args)) as { result: { versionId: string } };
  expect(await remove(keyOf(n), result.versionId, args)).toMatchObject({ ok: true });
}

/** Sums the stored bytes, except the deduplication table (`m`, `xp`), which lasts five minutes. */
async function storedBytes(): Promise<number> {
  let bytes = 0;
  await index.machine.commands.state.records.readAll(ALL_RECORDS, (key, content) => {
    if (!/^(m|xp)/.test(key.toString('latin1'))) bytes += key.length + content.length;
  });
  return bytes;
}

beforeEach(async () => {
  store = new MemoryKeyValueStore();
  index = await IndexDriver.open(store);
});

it.each<[string, (n: number) => Promise<unknown>]>([
  ['removed delete markers', churnMarker],
  [
    'tombstones of ever new buckets',
    (n) => churnMarker(n, { bucketId: String(n).padStart(32, '0') }),
  ],
  [
    'changes by ever new authors',
    (n) => churnMarker(0, { tracking: { ...tracking, author: String(n).padEnd(200) } }),
  ],
  [
    'aborted uploads',
    async (n) => {
      const upload = { bucketId, key: keyOf(n), uploadId: 'u' };
      await index.run('CreateUpload', { upload, budget });
      await index.run('AbortUpload', upload);
    },
  ],
])('%s stay within the budget, also across restarts', async (_, round) => {
  for (let n = 0; n < 200; n += 1) {
    if (n % 20 === 0) index = await IndexDriver.open(store);
    await round(n);
  }
  expect(await storedBytes()).toBeLessThan(budget.bytes / 2);
});

it('W4: a flood in another bucket costs a window neither versions nor the time to rewind to', async () => {
  for (const key of ['purged', 'purged', 'kept', 'kept']) await put(key, IN_WINDOW);
  const keptOf = async (key: string) =>
    (await index.query('ListKeptOfKey', { bucketId, key, from: null })).versions;
  await index.run('PurgeVersions', { bucketId, key: 'purged', versions: await keptOf('purged') });
  const other = { bucketId: 'f'.repeat(32) };
  for (let n = 0; n < 20; n += 1) await churnMarker(n, other);
  expect(await index.query('GetForgottenTime', other)).toBe(START_MS);
  expect(await index.query('GetForgottenTime', { bucketId })).toBe(0);
  expect([await keptOf('purged'), await keptOf('kept')]).toMatchObject([[], [{ key: 'kept' }]]);
});

it('the end of a window frees the charge of its versions', async () => {
  await put('a', IN_WINDOW);
  const bytes = charged();
  await remove('a', null, IN_WINDOW);
  expect(charged()).toBe(bytes);
  const versions = await index.query('ListKeptVersions', { bucketId, untilMs: START_MS });
  await index.run('ExpireVersions', { bucketId, windowMs: 0, versions });
  expect(charged()).toBe(0);
});

it('R-19: a full budget refuses new replicas, and never lets a deleted one return', async () => {
  const versionId = encodeVersionId(START_MS, 1);
  const replica = { region: 'there', versionId, sequence: 1, lastModifiedMs: START_MS };
  const copy = (n: number) => put(keyOf(n), {}, { replica });
  for (let n = 100; n < 140; n += 1) await remove(keyOf(n), versionId);
  expect(await remove('invented', versionId)).toMatchObject(OVER_QUOTA);
  for (let n = 0; n < 40; n += 1) expect(await copy(n)).toMatchObject({ ok: true });
  for (let n = 0; n < 40; n += 1)
    expect(await remove(keyOf(n), versionId)).toMatchObject({ ok: true });
  expect(await copy(40)).toMatchObject(OVER_QUOTA);
  expect(await copy(0)).toMatchObject({ ok: true });
  expect(await index.query('CountVersions', { bucketId })).toBe(0);
  index.nowMs += 31 * DAY_MS;
  for (let n = 0; n < 10; n += 1) await copy(40);
  expect(await index.query('CountVersions', { bucketId })).toBe(1);
});

it('seals of an import are charged, and a full budget refuses them only for absent keys', async () => {
  const plain = { versioning: 'unversioned', tracking: undefined };
  await index.run('OpenImport', { bucketId });
  await put('here', plain);
  for (let n = 0; n < 70; n += 1) await remove(keyOf(n), null, plain);
  expect(await remove('absent', null, plain)).toMatchObject({ ok: false });
  expect(await remove('here', null, plain)).toMatchObject({ ok: true });
  expect(charged()).toBeGreaterThan(budget.bytes);
});

it('removing a version from before the quota leaves no credit', async () => {
  await put('old', { versioning: 'suspended', budget: undefined });
  await remove('old', 'null');
  expect(charged()).toBe(0);
});

it('a split divides the charge', async () => {
  for (let n = 0; n < 20; n += 1) await put(keyOf(n));
  const bytes = charged();
  await index.run('SplitGroup', { split: 2, incarnations: [] });
  const child = await GroupStateMachine.open(
    store,
    (records, counters) => new IndexCommandSet(records, counters, { group: 'index-1' }),
  );
  expect(charged()).toBeLessThan(bytes);
  expect(charged() + charged(new IndexDriver(child))).toBe(bytes);
});

it('a window keeps a removed delete marker only if it has hidden an object', async () => {
  const inWindow = { tracking: IN_WINDOW.tracking };
  await churnMarker(1, inWindow);
  expect(charged()).toBe(0);
  await put(keyOf(1), inWindow);
  await churnMarker(1, inWindow);
  const kept = await index.query('ListKeptOfKey', { bucketId, key: keyOf(1), from: null });
  expect(kept.versions).toHaveLength(1);
});
