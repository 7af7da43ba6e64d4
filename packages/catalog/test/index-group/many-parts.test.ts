import { attributesOf } from '@azimuth/records';

import { BUCKET_ID, CountingStore, draftOf, IndexDriver, inlineData } from '../index-fixture';

it('a completion that is refused reads only the parts that it names', async () => {
  const store = new CountingStore();
  const driver = await IndexDriver.open(store);
  const at = { bucketId: BUCKET_ID, key: 'a', uploadId: 'u' };
  const draft = draftOf('a', 1, 'e');
  const checksums = { checksumAlgorithm: null, checksumType: null };
  await driver.run('CreateUpload', { upload: { ...at, ...checksums, ...attributesOf(draft) } });
  for (let partNumber = 1; partNumber <= 100; partNumber += 1) {
    const part = { partNumber, etag: 'e', sizeBytes: 1, checksum: null };
    await driver.run('CommitPart', { ...at, part, data: inlineData('x') });
  }
  const complete = (precondition: unknown) => {
    const parts = [{ partNumber: 1, etag: 'e' }];
    const versioning = 'unversioned';
    return driver.run('CompleteUpload', { ...at, versioning, draft, parts, precondition });
  };
  store.reads = 0;
  expect(await complete({ ifMatch: ['other'], ifNoneMatch: null })).toMatchObject({ ok: false });
  expect(store.reads).toBeLessThan(20);
  expect(await complete(null)).toMatchObject({ ok: true });
});
