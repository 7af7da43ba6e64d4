import { decodeReplicaHeader, encodeReplicaHeader, plainAttributes } from '@azimuth/records';
import type { ReplicationState, VersionHead } from '@azimuth/records';
import type { ListedVersion } from '@azimuth/s3-protocol';

import { compareContents, compareVersions } from '../src/regions/compare-versions';
import type { VersionVerdict } from '../src/regions/compare-versions';
import type { RemoteVersion } from '../src/regions/remote-versions';

const SIDES = { region: 'one', destination: 'copy', rules: [] };

type Status = ReplicationState['status'] | null;

function version(name: string, status: Status = 'COMPLETED'): VersionHead {
  const [key = '', versionId = ''] = name.split(' ');
  return {
    ...plainAttributes('me'),
    key,
    versionId,
    sequence: 7,
    isDeleteMarker: false,
    sizeBytes: 3,
    etag: 'e',
    lastModifiedMs: 1_000,
    checksum: null,
    partsCount: 0,
    ...(status !== null && { replication: { copy: { rule: 'r', status } } }),
  };
}

function copyOf(head: VersionHead, region = 'one'): RemoteVersion {
  const described = decodeReplicaHeader(encodeReplicaHeader(head, region))!;
  const attributes = { ...described, replica: { ...described.replica, receivedMs: 2_000 } };
  const { key, versionId, isDeleteMarker, sizeBytes, etag } = head;
  return { key, versionId, isDeleteMarker, sizeBytes, etag, attributes };
}

async function* listOf<Version>(versions: Iterable<Version>): AsyncGenerator<Version> {
  for (const each of versions) yield await Promise.resolve(each);
}

async function compare(
  here: Iterable<VersionHead>,
  there: Iterable<RemoteVersion>,
): Promise<readonly VersionVerdict[]> {
  const found: VersionVerdict[] = [];
  for await (const verdict of compareVersions(listOf(here), listOf(there), SIDES)) {
    found.push(verdict);
  }
  return found;
}

async function verdicts(
  here: readonly VersionHead[],
  there: readonly RemoteVersion[],
): Promise<Readonly<Record<string, string>>> {
  const found = await compare(here, there);
  const names = found.map(({ key, versionId, verdict, differences }) => [
    `${key} ${versionId}`,
    [verdict, ...differences].join(' '),
  ]);
  expect(new Set(names.map(([name]) => name)).size).toBe(found.length);
  return Object.fromEntries(names) as Record<string, string>;
}

describe('the comparison of two regions', () => {
  it('finds equal versions, and why others are on one side only', async () => {
    const replica = { region: 'two', versionId: '5', sequence: 1, lastModifiedMs: 1 };
    const here = [
      version('a 3', 'PENDING'),
      version('a 2'),
      version('a 1'),
      version('b 1', 'FAILED'),
      version('c 1', null),
      { ...version('c 0', null), replica },
      version('d 1'),
    ];
    const there = [version('a 2'), version('a 0'), version('d 1'), version('e 1')].map((head) =>
      copyOf(head),
    );
    expect(await verdicts(here, [...there, copyOf(version('f 1'), 'two')])).toEqual({
      'a 3': 'pending',
      'a 2': 'equal',
      'a 1': 'missing',
      'a 0': 'deleted-here',
      'b 1': 'failed',
      'c 1': 'not-requested',
      'c 0': 'deleted-there',
      'd 1': 'equal',
      'e 1': 'deleted-here',
      'f 1': 'written-there',
    });
  });

  it.each([
    ['size', { sizeBytes: 4 }],
    ['etag', { etag: 'other' }],
    ['delete marker', { isDeleteMarker: true }],
    ['tags', { tags: { a: '1' } }],
    ['acl', { acl: '{"grants":[]}' }],
    ['userMetadata', { userMetadata: { a: '1' } }],
    ['storageClass', { storageClass: 'STANDARD_IA' }],
    ['origin', { lastModifiedMs: 2_000 }],
  ])('names the difference: %s', async (name, change) => {
    const there = copyOf({ ...version('a 1'), ...change });
    expect(await verdicts([version('a 1')], [there])).toEqual({ 'a 1': `different ${name}` });
    const pending = version('a 1', 'PENDING');
    expect(await verdicts([pending], [there])).toEqual({ 'a 1': `pending ${name}` });
  });

  it.each([
    [true, 'equal'],
    [false, 'different retention'],
  ])(
    'O-32: only a hold covers an event hold; a later one with isOn %s is %s',
    async (isOn, verdict) => {
      const eventHold = { isOn: true, unit: 'Days', count: 1, changedMs: 1_000 } as const;
      const retention = { mode: 'COMPLIANCE', untilMs: 0, eventHold } as const;
      const later = {
        ...retention,
        untilMs: Date.UTC(2099),
        eventHold: { ...eventHold, isOn, changedMs: 2_000 },
      };
      const there = copyOf({ ...version('a 1'), retention: later });
      expect(await verdicts([{ ...version('a 1'), retention }], [there])).toEqual({
        'a 1': verdict,
      });
    },
  );

  it('finds versions of a key in another order', async () => {
    const [a, b, c] = ['a 3', 'a 2', 'a 1'].map((name) => version(name));
    const there = [b!, a!, c!].map((head) => copyOf(head));
    const found = await verdicts([a!, b!, c!], there);
    expect(Object.values(found).sort()).toEqual(['different order', 'equal', 'equal']);
  });

  it('R-15: the rule may change the storage class and the owner', async () => {
    const destination = { bucket: 'copy', storageClass: 'GLACIER', overridesOwner: true };
    const rule = { id: 'r', isEnabled: true, priority: 1, prefix: '', tags: {}, destination };
    const rules = [rule] as unknown as (typeof SIDES)['rules'];
    const there = copyOf({ ...version('a 1'), storageClass: 'GLACIER', owner: 'you' });
    const found = compareVersions(listOf([version('a 1')]), listOf([there]), { ...SIDES, rules });
    expect(await found.next()).toMatchObject({ value: { verdict: 'equal' } });
  });

  it('needs little memory for a key with many versions that are not there', async () => {
    const all = Array.from({ length: 10_002 }, (_, index) => version(`a ${index}`));
    const found = await compare(all, [copyOf(version('a 10001'))]);
    // The first unpaired version is reported before the end of the list.
    expect(found[0]).toMatchObject({ versionId: '0', verdict: 'missing' });
    expect(found[1]).toMatchObject({ versionId: '10001', verdict: 'equal' });
    expect(found).toHaveLength(all.length);
  });
});

async function comparePlain(
  here: VersionHead[],
  there: ListedVersion[],
  hasTags: boolean | null = true,
) {
  const store = {
    versionsOf: (key: string) => listOf(there.filter((each) => each.key === key)),
    hasLockOf: () => Promise.resolve(true),
    hasTagsOf: () => Promise.resolve(hasTags),
  };
  const found: VersionVerdict[] = [];
  for await (const each of compareContents(listOf(here), listOf(there), SIDES, store))
    found.push(each);
  return found;
}

it.each([
  [true, { verdict: 'equal' }],
  [false, { verdict: 'different', differences: ['tags'] }],
  [null, { verdict: 'tags-unknown' }],
])('finds copies in an unordered listing, whose tags are equal: %s', async (hasTags, expected) => {
  const replication = { copy: { rule: 'r', status: 'COMPLETED', copyIds: ['x'] } } as const;
  const here = ['logs-old/a 1', 'logs/a 1'].map((name) => ({ ...version(name), replication }));
  const there = here.toReversed().map((head) => ({ ...head, versionId: 'x', isLatest: true }));
  expect(await comparePlain(here, there, hasTags)).toMatchObject([expected, expected]);
});

// MinIO 2025-01-20 returns 204 for a DELETE of a missing key, and creates no delete marker.
describe('a delete marker that a plain S3 store does not have', () => {
  const marker = { ...version('a 2'), isDeleteMarker: true };
  const copy = { ...version('a x'), isLatest: true };

  it.each([
    [
      'is not needed over a version that was not copied',
      [marker, version('a 1', null)],
      [],
      'equal',
    ],
    ['is not needed under the first copy', [version('a 3'), marker], [copy], 'equal'],
    ['is missing over a copy', [marker, version('a 1')], [copy], 'missing'],
    ['is missing over a lost copy', [marker, version('a 1')], [], 'missing'],
    ['is missing over the copy of a version that is gone here', [marker], [copy], 'missing'],
  ])('%s', async (_name, here, there, verdict) => {
    const found = await comparePlain(here, there);
    expect(found.find(({ versionId }) => versionId === marker.versionId)?.verdict).toBe(verdict);
  });
});

it('calls a copy beyond the remembered ids of its key unverified, and not missing', async () => {
  const replication = { copy: { rule: 'r', status: 'COMPLETED', copyIds: ['200000'] } } as const;
  const copy = {
    key: 'a',
    isDeleteMarker: false,
    sizeBytes: 3,
    etag: 'e',
    lastModifiedMs: 0,
  };
  const there = Array.from({ length: 200_001 }, (_, at) => ({
    versionId: String(at),
    isLatest: at === 0,
    ...copy,
  }));
  const [found] = await comparePlain([{ ...version('a 1'), replication }], there);
  expect(found).toMatchObject({ verdict: 'unverified' });
});
