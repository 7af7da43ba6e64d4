import { seededRandom } from '@azimuth/common';
import { plainAttributes, SEQUENCES_PER_MS } from '@azimuth/records';
import type { VersionHead } from '@azimuth/records';

import { planKey } from '../../src/import/keys/plan-key';
import type { Addition, KeySides } from '../../src/import/keys/plan-key';
import type { SourceEntry } from '../../src/import/source/source-listing';

const NOW_MS = 1.8e12;
const idOf = (name: string): string => (name === 'null' ? name : name.padEnd(32, '-'));

/** A version that the source got `agoMs` before now. */
function entry(name: string, agoMs: number, more: Partial<SourceEntry> = {}): SourceEntry {
  const bytes = { isDeleteMarker: false, sizeBytes: 1, etag: `etag-${name}` };
  return {
    key: 'k',
    versionId: idOf(name),
    isLatest: false,
    lastModifiedMs: NOW_MS - agoMs,
    ...bytes,
    ...more,
  };
}

function written(
  of: SourceEntry,
  sequence = of.lastModifiedMs * SEQUENCES_PER_MS + 4,
): VersionHead {
  return { ...plainAttributes('owner'), ...of, sequence, checksum: null, partsCount: 0 };
}

const imported = (of: SourceEntry, sequence?: number): VersionHead => ({
  ...written(of, sequence),
  isImported: true,
});
const nameOf = ({ versionId }: { versionId: string }): string => versionId.replace(/-+$/, '');

const [OLD, MID, NEW] = [entry('old', 9_000), entry('mid', 6_000), entry('new', 3_000)];
const NULL = entry('null', 6_000);

it.each<
  [string, Omit<KeySides, 'nowMs'>, { adds?: string[]; removes?: string[]; problem?: RegExp }]
>([
  [
    'the newest comes first',
    { there: [NEW, MID, OLD], here: [imported(MID)] },
    { adds: ['new', 'old'] },
  ],
  [
    'what the source lacks goes',
    { there: [MID], here: [imported(NEW), imported(MID), imported(OLD)] },
    { removes: ['old', 'new'] },
  ],
  [
    'older versions arrive below a write',
    { there: [OLD], here: [written(MID)] },
    { adds: ['old'] },
  ],
  ['a written key loses nothing', { there: [], here: [written(NEW), imported(OLD)] }, {}],
  ['a sealed key gets nothing', { there: [OLD], here: [], sealedMs: NOW_MS }, {}],
  [
    'an overwritten object does not come back',
    { there: [NULL], here: [written(entry('null', 0, { etag: 'e' }))] },
    {},
  ],
  [
    'a late write at the source is named',
    { there: [NEW], here: [written(MID)] },
    { problem: /after a client/ },
  ],
  [
    'also for a deleted key',
    { there: [NEW], here: [], sealedMs: MID.lastModifiedMs },
    { problem: /after a client/ },
  ],
  [
    'our own replica is no late write',
    { there: [{ ...NEW, etag: MID.etag }], here: [written(MID)] },
    {},
  ],
  [
    'nor is the replica of a deleted version below it',
    { there: [NEW, MID], here: [written(NEW)], sealedMs: MID.lastModifiedMs },
    {},
  ],
  [
    'a seal does not hide what could never come',
    { there: [{ ...OLD, versionId: '7' }], here: [], sealedMs: NOW_MS },
    { problem: /its id/ },
  ],
  [
    'a newer object replaces the copy',
    { there: [entry('null', 0)], here: [imported(NULL)] },
    { adds: ['null'] },
  ],
  [
    'an older one does not',
    { there: [entry('null', 9_000)], here: [imported(NULL)] },
    { problem: /gone back/ },
  ],
  [
    'unless the operator says so',
    { there: [entry('null', 9_000)], here: [imported(NULL)], mayGoBack: true },
    { adds: ['null'] },
  ],
  [
    'a version never gets other bytes',
    { there: [{ ...MID, sizeBytes: 2 }], here: [imported(MID)] },
    { problem: /another size/ },
  ],
  [
    'another order is named',
    { there: [OLD, NEW], here: [imported(NEW), imported(OLD)] },
    { problem: /order/ },
  ],
  [
    'an id that we cannot keep is named',
    { there: [{ ...OLD, versionId: '7' }], here: [] },
    { problem: /its id/ },
  ],
])('%s', (_rule, sides, { adds = [], removes = [], problem }) => {
  const plan = planKey({ ...sides, nowMs: NOW_MS });
  expect(plan.additions.map(({ origin }) => nameOf(origin))).toEqual(adds);
  expect(plan.removals.map(nameOf)).toEqual(removes);
  expect(plan.problems).toEqual(problem === undefined ? [] : [expect.stringMatching(problem)]);
});

it('puts the latest version above one whose removal still waits', () => {
  const [{ origin }] = planKey({ there: [OLD], here: [imported(NEW)], nowMs: NOW_MS })
    .additions as [Addition];
  expect(origin.sequence).toBeGreaterThan(imported(NEW).sequence);
});

it.each([1, 2, 3])(
  'keeps the order of the listing through failed copies, whatever the times: seed %i',
  (seed) => {
    const random = seededRandom(seed);
    const ages = [0, 1, 1, 1, 5_000, NOW_MS, -1e9];
    for (let story = 0; story < 300; story += 1) {
      const there: SourceEntry[] = [];
      let here: VersionHead[] = [];
      for (let step = 0; step < 8; step += 1) {
        const isLast = step === 7;
        for (let more = random.below(4); more > 0; more -= 1)
          there.unshift(entry(`v${there.length}`, ages[random.below(ages.length)]!));
        const { additions, problems } = planKey({ there, here, nowMs: NOW_MS });
        const done = additions.filter(() => isLast || random.below(2) === 0);
        here = [...here, ...done.map((each) => imported(each.entry, each.origin.sequence))];
        here.sort((a, b) => b.sequence - a.sequence);
        expect(problems).toEqual([]);
      }
      expect(here.map(nameOf)).toEqual(there.map(nameOf));
      expect(new Set(here.map(({ sequence }) => sequence)).size).toBe(here.length);
    }
  },
);
