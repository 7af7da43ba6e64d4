import type { VersionHead } from '@azimuth/records';

import { listKeys } from '../../src/import/source/source-listing';
import type { SourceEntry } from '../../src/import/source/source-listing';
import { SourceError, TOO_LONG } from '../../src/import/source/source-store';
import type { SourceCall, SourceStore } from '../../src/import/source/source-store';
import { hasOtherMarks } from '../../src/import/source/source-version';

const entry = (name: string, key: string, more = ''): string =>
  `<${name}><Key>${key}</Key><LastModified>2026-01-01T00:00:00Z</LastModified>${more}</${name}>`;
const version = (key: string, tags = ''): string =>
  entry('Version', key, `<Size>1</Size><UserTags>${tags}</UserTags>`);
const [A, MARKER, C] = [version('a', 'of=a'), entry('DeleteMarker', 'b'), version('c', 'of=c')];

function responseOf(entries: readonly string[]) {
  const content = `<IsTruncated>false</IsTruncated>${entries.join('')}`;
  return Promise.resolve({
    body: Buffer.from(`<ListVersionsResult>${content}</ListVersionsResult>`),
  });
}

/** Lists a MinIO that has `a`, a marker and `c`. Its listing with metadata has `marked`, or fails. */
async function listWith(marked: readonly string[] | null, pageMax = Infinity): Promise<unknown[]> {
  const send = ({ query }: SourceCall) => {
    const entries = query?.['metadata'] === 'true' ? marked : [version('a'), MARKER, version('c')];
    if (entries === null || Number(query?.['max-keys']) > pageMax)
      return Promise.reject(new SourceError('too long', { code: TOO_LONG }));
    return responseOf(entries);
  };
  const source = { isMinio: true, send } as unknown as SourceStore;
  const found = [];
  for await (const { versions } of listKeys(source, { bucket: 'b' }, new AbortController().signal))
    found.push(...versions.map(({ key, marks }) => (marks === undefined ? key : marks?.tags)));
  return found;
}

it('takes only the marks from the listing with metadata', async () => {
  expect(await listWith([A, MARKER, C, entry('DeleteMarker', 'd')])).toEqual(['of=a', 'b', 'of=c']);
});

it.each([
  ['has twice', [A, version('c', 'other'), C]],
  ['lacks', [A, version('d')]],
  ['shows with too many bytes', [A, version('c', 'x'.repeat(9_000))]],
  ['shows with too many tags', [A, version('c', 'x=1&amp;'.repeat(11))]],
])('takes no marks for a version that this listing %s', async (_name, marked) => {
  expect(await listWith(marked)).toEqual(['of=a', 'b', undefined]);
});

it('goes on when that listing fails, and then looks at each version', async () => {
  expect(await listWith(null)).toEqual([undefined, 'b', undefined]);
  expect(hasOtherMarks({ marks: null } as SourceEntry, { tags: {} } as VersionHead)).toBe(true);
});

it('asks for fewer entries while a page is too long, but not without end', async () => {
  expect(await listWith([A, C], 2)).toEqual(['of=a', 'b', 'of=c']);
  await expect(listWith([A, C], 0)).rejects.toThrow('too long');
});

// Each version is `ID@SECOND`. A star marks it as the latest.
it.each([
  ['SeaweedFS 4.48: the latest null version last', 'b@1 a@1 null@1*', 'null* b a'],
  ['SeaweedFS: a null version in between last', 'b@3* a@1 null@2', 'b* null a'],
  ['SeaweedFS 4.18: two latest versions', 'b@1* a@1 null@1*', 'b* a null'],
  ['MinIO: the key again after a deleted marker', 'c@3* b@2 e@5* d@4 c@3 a@1', 'e* b d c a'],
  ['times against the order', 'b@1* a@2', 'b* a'],
])('keeps and orders all versions of a listing with %s', async (_name, listed, expected) => {
  const entries = listed.split(' ').map((each) => {
    const [id, second] = each.split(/[@*]/);
    const fields = `<VersionId>${id}</VersionId><IsLatest>${each.endsWith('*')}</IsLatest>`;
    return entry('DeleteMarker', 'k', fields).replace('0Z', `${second}Z`);
  });
  const source = { send: () => responseOf(entries) } as unknown as SourceStore;
  const found = [];
  for await (const { versions } of listKeys(source, { bucket: 'b' }, new AbortController().signal))
    found.push(
      versions.map(({ versionId, isLatest }) => versionId + (isLatest ? '*' : '')).join(' '),
    );
  expect(found).toEqual([expected]);
});
