import { seededRandom } from '@azimuth/common';
import type { ListVersionsResult } from '@azimuth/records';

import { encodeVersionId } from '../../src/index-group/versions/version-id';
import {
  BUCKET_ID,
  CountingStore,
  draftOf,
  IndexDriver,
  inlineData,
  START_MS,
} from '../index-fixture';

const KEY = 'a';
const VERSIONS = 600;
const READS_MAX = 300;

async function copy(driver: IndexDriver, number: number): Promise<void> {
  const lastModifiedMs = START_MS - number;
  const versionId = encodeVersionId(lastModifiedMs, number * 2 ** 11);
  const replica = { region: 'other', versionId, sequence: 1, lastModifiedMs };
  const draft = { ...draftOf(KEY, 1, `${number}`), replica };
  const at = { bucketId: BUCKET_ID, key: KEY, versioning: 'enabled', precondition: null };
  const response = await driver.run('CommitVersion', { ...at, draft, data: inlineData('x') });
  expect(response).toMatchObject({ ok: true });
}

async function remove(driver: IndexDriver, number: number): Promise<void> {
  const versionId = encodeVersionId(START_MS - number, number * 2 ** 11);
  const at = { bucketId: BUCKET_ID, key: KEY, versioning: 'enabled', versionId };
  await driver.run('DeleteVersion', { ...at, owner: 'me', precondition: null });
}

async function etags(driver: IndexDriver): Promise<readonly number[]> {
  const all: number[] = [];
  let after: ListVersionsResult['next'] = null;
  do {
    const args = { bucketId: BUCKET_ID, prefix: '', delimiter: '', after, limit: 1_000 };
    const page: ListVersionsResult = await driver.query('ListVersions', args);
    all.push(...page.entries.map(({ etag }) => Number(etag)));
    after = page.isTruncated ? page.next : null;
  } while (after !== null);
  return all;
}

describe('K2: a key with thousands of versions', () => {
  const numbers = Array.from({ length: VERSIONS }, (_, number) => number);
  const random = seededRandom(20_261_224);
  const mixed = numbers
    .map((number) => ({ number, place: random.next() }))
    .sort((a, b) => a.place - b.place)
    .map(({ number }) => number);

  it.each([
    ['newest first, as a list has them', numbers],
    ['in any order', mixed],
    // With a multiplicative hash of the time, none of these would enter the skip list.
    ['with times that a tenant has chosen', numbers.map((number) => number * 832_040)],
  ])('is copied %s, with few reads for each version', async (_, order) => {
    const store = new CountingStore();
    const driver = await IndexDriver.open(store);
    let most = 0;
    for (const number of order) {
      store.reads = 0;
      await copy(driver, number);
      most = Math.max(most, store.reads);
    }
    expect(most).toBeLessThan(READS_MAX);
    const sorted = order.toSorted((a, b) => a - b);
    expect(await etags(driver)).toEqual(sorted);

    const kept = sorted.filter((_number, place) => place % 3 === 0);
    for (const number of order.filter((each) => !kept.includes(each))) await remove(driver, number);
    expect(await etags(driver)).toEqual(kept);
    for (const number of kept) await remove(driver, number);
    const landmarks = store.range({ from: Buffer.from('l'), to: Buffer.from('m') });
    expect(await landmarks.next(1)).toEqual([]);
  });
});
