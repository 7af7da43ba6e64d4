/** The proxy imitates what real stores do. `test/services/other-stores.test.ts` runs the real ones. */
import { Bucket, ImportStory, keysIn, textIn } from './import-story';
import type { ProxiedResponse } from './import-story';

const ENTRY = /<Version>.*?<\/Version>/g;

let s: ImportStory;

beforeEach(async () => {
  s = await ImportStory.open();
  await s.there.createBucket({ Bucket });
});
afterEach(() => s.close());

const put = (Key: string, text = Key) =>
  s.there.putObject({ Bucket, Key, Body: Buffer.from(text) });
const enableVersioning = () =>
  s.there.putBucketVersioning({ Bucket, VersioningConfiguration: { Status: 'Enabled' } });
const versionsHere = async () => (await s.here.listObjectVersions({ Bucket })).Versions ?? [];

function rewriteListings(rewrite: (xml: string, line: string) => string): void {
  s.fault = (line, response) => {
    if (line.includes('versions='))
      response.body = Buffer.from(rewrite(String(response.body), line));
  };
}

function without(xml: string, text: string): string {
  return xml.replace(ENTRY, (entry) => (entry.includes(text) ? '' : entry));
}

it('copies a key that the listing omits, and does not finish while the listings disagree', async () => {
  await enableVersioning();
  for (const key of ['a', 'omitted', 'omitted']) await put(key);
  rewriteListings((xml, line) => (line.includes('prefix=') ? xml : without(xml, 'omitted')));
  await s.start();

  for (const skipVerify of [true, false]) {
    const { result, lines } = await s.call('FinishImport', { skipVerify });
    expect(lines).toEqual([expect.stringMatching(/^moving\/omitted: .* omits this key/)]);
    expect(result.isFinished).toBe(false);
  }
  expect(await versionsHere()).toHaveLength(3);
  s.fault = () => undefined;
  expect(await s.verify()).toEqual([]);
});

it('with versioning, the last pass before the end also clears an omission', async () => {
  await enableVersioning();
  for (const key of ['a', 'omitted']) await put(key);
  rewriteListings((xml, line) => (line.includes('prefix=') ? xml : without(xml, 'omitted')));
  await s.start();
  const finish = async () => (await s.call('FinishImport', { skipVerify: true })).result.isFinished;

  expect(await finish()).toBe(false);
  s.fault = () => undefined;
  expect(await finish()).toBe(true);
}, 30_000);

it('names a key that is listed but not served, and a version that is served but not listed', async () => {
  await enableVersioning();
  for (const key of ['k', 'renamed']) await put(key);
  const { VersionId } = await put('k', 'newest');
  rewriteListings((xml) => without(xml, VersionId!).replace('<Key>renamed', '<Key>wrong'));
  await s.start();

  expect(await s.verify()).toEqual([
    expect.stringMatching(/^moving\/wrong: .* does not serve it/),
    expect.stringMatching(/^moving\/k: .* does not list its current version/),
    expect.stringMatching(/^moving\/renamed: .* does not list its current version/),
  ]);
  expect(await versionsHere()).toMatchObject([{ VersionId }, { Key: 'k' }, { Key: 'renamed' }]);
});

it('SeaweedFS: takes the ETag from a HEAD when the listing has another one, or none', async () => {
  await put('empty', '');
  await put('large');
  const etagOf = (entry: string) => (entry.includes('empty') ? '' : `${'0'.repeat(32)}-2`);
  rewriteListings((xml) =>
    xml.replace(ENTRY, (entry) => entry.replace(/(?<=<ETag>)[^<]*/, etagOf(entry))),
  );
  expect((await s.call('PlanImport', s.stated)).lines.join()).not.toContain('ETag');
  await s.start();

  expect((await s.call('FinishImport', {})).result.isFinished).toBe(true);
  expect([await textIn(s.here, 'empty'), await textIn(s.here, 'large')]).toEqual(['', 'large']);
});

it('Swift: keeps a version id that is a timestamp, once no metadata node runs 1.0', async () => {
  const timestamp = '1798588051.07791';
  await enableVersioning();
  const { VersionId, ETag } = await put('k');
  s.fault = (line, response) => {
    response.body = Buffer.from(String(response.body).replace(VersionId!, timestamp));
    if (!line.includes('/moving/k') || line.includes('tagging')) return;
    const headers = { etag: ETag, 'content-length': '1', 'x-amz-version-id': timestamp };
    Object.assign(response, { status: 200, headers, body: Buffer.from('k') });
  };
  await s.start();
  expect(await s.verify()).toEqual([expect.stringContaining('all metadata nodes are upgraded')]);

  await s.target.metadata.root('RaiseApplyVersion', { applyVersion: 28 });

  expect((await s.call('FinishImport', {})).result.isFinished).toBe(true);
  expect(await textIn(s.here, 'k', { VersionId: timestamp })).toBe('k');
});

it('rclone: takes no object for its own tags, keys in any order, and another time in a HEAD', async () => {
  await put('a', '<Tagging><TagSet><Tag><Key>a</Key><Value>b</Value></Tag></TagSet></Tagging>');
  await put('b', 'x'.repeat(20_000));
  const objects = new Map<string, ProxiedResponse>();
  s.fault = (line, response) => {
    response.headers['last-modified'] = new Date('2020-01-01').toUTCString();
    if (line.endsWith('?tagging=')) Object.assign(response, objects.get(line.split('?')[0]!));
    else objects.set(line, response);
    if (!line.includes('versions=') || line.includes('prefix=')) return;
    const more = '<IsTruncated>true</IsTruncated><NextKeyMarker>0</NextKeyMarker>';
    const first = without(String(response.body), '>a<').replace(
      /<IsTruncated>.*<\/IsTruncated>/,
      more,
    );
    response.body = Buffer.from(
      line.includes('marker=') ? without(String(response.body), '>b<') : first,
    );
  };
  await s.start();

  expect((await s.call('FinishImport', {})).result).toMatchObject({
    isFinished: true,
    versions: 2,
  });
  expect(await keysIn(s.here)).toEqual(['a', 'b']);
  expect((await s.here.getObjectTagging({ Bucket, Key: 'a' })).TagSet).toEqual([]);
  expect(s.requests.filter((line) => line === 'GET /moving/a')).toHaveLength(1);
});

it('SeaweedFS: a second verification passes a fault at the end of one page', async () => {
  await put('k');
  let faultySize: string | undefined;
  rewriteListings((xml, line) => {
    const size = /delimiter=.*max-keys=(\d+)/.exec(line)?.[1];
    return size !== undefined && size === (faultySize ??= size) ? without(xml, '>k<') : xml;
  });
  await s.start();
  expect(await s.verify()).toEqual([expect.stringContaining('verify again')]);
  expect(await s.verify()).toEqual([]);
});

it('SeaweedFS: finds a folder of deleted keys that is dropped between two pages', async () => {
  await enableVersioning();
  for (const key of ['logs/old', 'z']) await put(key);
  await s.there.deleteObject({ Bucket, Key: 'logs/old' });
  let faultySize: string | undefined;
  rewriteListings((xml, line) => {
    if (line.includes('prefix=') || line.includes('marker=')) return xml;
    const size = /delimiter=.*max-keys=(\d+)/.exec(line)?.[1];
    if (size !== undefined && size !== (faultySize ??= size)) return xml;
    const more = '<IsTruncated>true</IsTruncated><NextKeyMarker>m</NextKeyMarker>';
    return `<ListVersionsResult>${more}</ListVersionsResult>`;
  });
  await s.start();
  await s.call('FinishImport', { skipVerify: true });
  expect(await versionsHere()).toMatchObject([{ Key: 'logs/old' }, { Key: 'z' }]);
});
