import { listBucket, listQuery, paginate, parseListPage } from '@azimuth/s3-protocol';

const ENCODED = '<EncodingType>url</EncodingType>';
const version = (key: string): string =>
  `<Version><Key>${key}</Key><Size>1</Size><LastModified>2026-01-01</LastModified></Version>`;
const page = (isTruncated: boolean, ...content: string[]): Buffer =>
  Buffer.from(
    `<ListVersionsResult><IsTruncated>${isTruncated}</IsTruncated>${content.join('')}</ListVersionsResult>`,
  );

it.each([
  ['keys and markers, as AWS', encodeURIComponent, encodeURIComponent, ENCODED],
  ['keys but not markers, as Ceph RGW and Swift', encodeURIComponent, String, ENCODED],
  ['nothing, as SeaweedFS', String, String, ''],
])('lists each key once from a store that encodes %s', async (_name, ofKey, ofMarker, declared) => {
  const keys = ['100%.txt', 'a b', 'a%20b', 'a+b', 'hour=10%3A00/1', 'hour=10%3A00/2', 'é'];
  const get = (query: string) => {
    const after = new URLSearchParams(query).get('key-marker') ?? '';
    const [key = '', next] = keys.filter((each) => each > after);
    const marker = `<NextKeyMarker>${ofMarker(key)}</NextKeyMarker>`;
    return Promise.resolve(page(next !== undefined, declared, marker, version(ofKey(key))));
  };
  const listed = [];
  for await (const { entries } of listBucket({ operation: 'ListObjectVersions' }, get))
    listed.push(...entries.map(({ key }) => key));
  expect(listed).toEqual(keys);
});

it.each([
  ['references', version('a&amp;&#60;'), 'a&<'],
  ['CDATA', version('<![CDATA[</Key>]]>'), '</Key>'],
  ['attributes', version('a').replace('<Version>', '<Version xmlns="x">'), 'a'],
  ['namespace prefixes', version('a').replace(/<\/?/g, '$&s3:'), 'a'],
  ['comments', `<!--${version('b')}-->${version('a')}`, 'a'],
])('reads XML with %s', (_name, content, key) => {
  expect(parseListPage(page(false, content)).entries).toMatchObject([{ key }]);
});

it.each([
  [Buffer.from('<html></html>'), 'did not send a listing'],
  [page(false, version('a')).subarray(0, -1), 'did not send a listing'],
  [Buffer.from('<ListBucketResult/>'), 'whether its listing is truncated'],
  [page(true), 'without a marker'],
  [page(false, '<Version><Key>a</Key></Version>'), 'malformed entry'],
  [page(false, ENCODED, version('100%')), 'not URL-encoded'],
])('fails instead of dropping entries (%#)', (body, reason) => {
  expect(() => parseListPage(body)).toThrow(reason);
});

it.each([1, 2, 7])('ends a listing that repeats after %d pages', async (period) => {
  let count = 0;
  const pages = paginate(null, () =>
    Promise.resolve({ entries: [], prefixes: [], next: { key: String((count += 1) % period) } }),
  );
  await expect(async () => {
    while (count < 100) await pages.next();
  }).rejects.toThrow('repeats its listing');
});

it('continues with a marker when a store ignores list-type=2', () => {
  const { next } = parseListPage(page(true, version('a')));
  expect(listQuery({ operation: 'ListObjectsV2' }, next)).toMatchObject({ marker: 'a' });
});
