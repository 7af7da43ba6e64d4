import { listKeys } from '../src/source/source-listing';
import { SourceError } from '../src/source/source-store';
import type { SourceCall, SourceStore } from '../src/source/source-store';

const entry = (name: string, key: string, more = ''): string =>
  `<${name}><Key>${key}</Key><LastModified>2026-01-01T00:00:00Z</LastModified>${more}</${name}>`;
const version = (key: string, tags = ''): string =>
  entry('Version', key, `<Size>1</Size><UserTags>${tags}</UserTags>`);
const [A, MARKER, C] = [version('a', 'of=a'), entry('DeleteMarker', 'b'), version('c', 'of=c')];

/** Lists a MinIO that has `a`, a marker and `c`. Its listing with metadata has `marked`, or fails. */
async function listWith(marked: readonly string[] | null): Promise<unknown[]> {
  const send = ({ query }: SourceCall) => {
    const entries = query?.['metadata'] === 'true' ? marked : [version('a'), MARKER, version('c')];
    if (entries === null) return Promise.reject(new SourceError('the answer is too long'));
    const xml = `<IsTruncated>false</IsTruncated>${entries.join('')}</ListVersionsResult>`;
    return Promise.resolve({ body: Buffer.from(xml) });
  };
  const source = { isMinio: true, send } as unknown as SourceStore;
  const found = [];
  for await (const { versions } of listKeys(source, { bucket: 'b' }, new AbortController().signal))
    found.push(...versions.map(({ key, marks }) => marks?.tags ?? key));
  return found;
}

it('takes only the marks from the listing with metadata', async () => {
  expect(await listWith([A, MARKER, C, entry('DeleteMarker', 'd')])).toEqual(['of=a', 'b', 'of=c']);
});

it.each([
  ['has one more version', [A, version('c', 'other'), C]],
  ['lacks a version', [A]],
  ['has another version', [A, version('d')]],
  ['has a version without a size', [A, entry('Version', 'c')]],
  ['is very large', [A, version('c', 'x'.repeat(9_000_000))]],
  ['fails', null],
])('goes on without marks when that listing %s', async (_name, marked) => {
  expect(await listWith(marked)).toEqual(['a', 'b', 'c']);
});
