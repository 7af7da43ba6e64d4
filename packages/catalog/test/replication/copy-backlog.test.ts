import { seededRandom } from '@azimuth/common';
import type { Random } from '@azimuth/common';
import { attributesOf } from '@azimuth/records';
import type { ReplicationState, RuleBacklog, VersionHead } from '@azimuth/records';

import { MemoryKeyValueStore } from '../../src/engine/memory-key-value-store';
import { BUCKET_ID, draftOf, IndexDriver, inlineData } from '../index-fixture';

const KEYS = ['a', 'b', 'c'];
const RULES = [
  ['copy', 'r1'],
  ['copy', 'r2'],
  ['archive', 'r1'],
] as const;
const STATUSES = [
  { status: 'PENDING' },
  { status: 'PENDING' },
  { status: 'COMPLETED' },
  { status: 'FAILED' },
  { status: 'FAILED', reason: 'DstBucketNotFound' },
] as const;
const STEPS = 100;

type Replication = NonNullable<VersionHead['replication']>;

async function allHeads(driver: IndexDriver): Promise<VersionHead[]> {
  const query = { bucketId: BUCKET_ID, prefix: '', delimiter: '', after: null, limit: 1_000 };
  const { entries } = await driver.query('ListVersions', { ...query, withHeads: true });
  return entries.map(({ head }) => head!);
}

/** What the counts must be, from the versions themselves. */
function recount(heads: readonly VersionHead[]): readonly RuleBacklog[] {
  const copies = heads.flatMap(({ replication = {}, sizeBytes }) =>
    Object.entries(replication).map(([destination, state]) => ({
      destination,
      sizeBytes,
      ...state,
    })),
  );
  const backlogs = RULES.map(([destination, rule]) => {
    const own = copies.filter((copy) => copy.destination === destination && copy.rule === rule);
    const pending = own.filter(({ status }) => status === 'PENDING');
    const failed: Record<string, number> = {};
    for (const { reason = 'Unknown' } of own.filter(({ status }) => status === 'FAILED')) {
      failed[reason] = (failed[reason] ?? 0) + 1;
    }
    const pendingBytes = pending.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
    return { destination, rule, pendingVersions: pending.length, pendingBytes, failed };
  });
  const isEmpty = ({ pendingVersions, failed }: RuleBacklog): boolean =>
    pendingVersions === 0 && Object.keys(failed).length === 0;
  return sorted(backlogs.filter((backlog) => !isEmpty(backlog)));
}

function sorted(rules: readonly RuleBacklog[]): readonly RuleBacklog[] {
  const idOf = ({ destination, rule }: RuleBacklog): string => `${destination} ${rule}`;
  return [...rules].sort((a, b) => (idOf(a) < idOf(b) ? -1 : 1));
}

function chosen<T>(random: Random, items: readonly T[]): T {
  return items[random.below(items.length)]!;
}

function someStates(random: Random): { readonly replication?: Replication } {
  if (random.below(4) === 0) return {};
  const states = Array.from({ length: random.below(3) }, () => {
    const [destination, rule] = chosen(random, RULES);
    const state: ReplicationState = { rule, ...chosen(random, STATUSES) };
    return [destination, state] as const;
  });
  return { replication: Object.fromEntries(states) };
}

/** Changes one version at random, in each way in which a command can. */
async function change(driver: IndexDriver, random: Random, step: number): Promise<void> {
  const key = chosen(random, KEYS);
  const versioning = chosen(random, ['enabled', 'enabled', 'suspended'] as const);
  const at = { bucketId: BUCKET_ID, key };
  const text = 'x'.repeat(random.below(9));
  const requested = someStates(random);
  const draft = { ...draftOf(key, text.length, 'e'), ...requested };
  const heads = (await allHeads(driver)).filter((head) => head.key === key);
  const head = heads.length === 0 ? null : chosen(random, heads);
  const existing = { ...at, versionId: head?.versionId ?? null };
  const write = { ...at, versioning, precondition: null };
  const steps = [
    () => driver.run('CommitVersion', { ...write, draft, data: inlineData(text) }),
    () => driver.run('DeleteVersion', { ...write, ...existing, owner: 'me' }),
    () =>
      driver.run('DeleteVersion', {
        ...write,
        versionId: null,
        owner: 'me',
        marker: requested,
      }),
    () => driver.run('UpdateVersion', { ...existing, tags: { a: String(step) }, change: 'one' }),
    () => {
      const changedMs = head?.changed?.timeMs ?? 0;
      const states = requested.replication ?? {};
      return driver.run('UpdateVersion', { ...existing, replication: { states, changedMs } });
    },
    async () => {
      const uploadId = `u${step}`;
      const { sizeBytes, etag, checksum } = draft;
      const checksums = { checksumAlgorithm: null, checksumType: null };
      await driver.run('CreateUpload', {
        upload: { ...at, uploadId, ...checksums, ...attributesOf(draft) },
      });
      const part = { partNumber: 1, etag, sizeBytes, checksum };
      await driver.run('CommitPart', { ...at, uploadId, part, data: inlineData(text) });
      await driver.run('CompleteUpload', { ...write, uploadId, draft, parts: [part] });
    },
  ];
  await chosen(random, steps)();
}

describe('the backlog of replication', () => {
  it.each([1, 2, 3])(
    'R-13: its counts are those of the versions, also after restarts (seed %d)',
    async (seed) => {
      const random = seededRandom(seed);
      const store = new MemoryKeyValueStore();
      let driver = await IndexDriver.open(store);
      let longest = 0;
      for (let step = 0; step < STEPS; step += 1) {
        if (random.below(20) === 0) {
          const { nowMs } = driver;
          driver = await IndexDriver.open(store);
          driver.nowMs = nowMs;
        }
        driver.nowMs += random.below(3);
        await change(driver, random, step);
        const expected = recount(await allHeads(driver));
        const { rules } = await driver.query('GetCopyBacklog', { bucketId: BUCKET_ID });
        expect(sorted(rules)).toEqual(expected);
        longest = Math.max(longest, rules.length);
      }
      expect(longest).toBe(RULES.length);
      for (const { key, versionId } of await allHeads(driver)) {
        const at = { bucketId: BUCKET_ID, key, versionId, versioning: 'enabled', owner: 'me' };
        await driver.run('DeleteVersion', { ...at, precondition: null });
      }
      const backlog = await driver.query('GetCopyBacklog', { bucketId: BUCKET_ID });
      expect(backlog).toEqual({ rules: [], oldest: [] });
    },
  );

  it('names the version that waits longest, also when later ones have arrived', async () => {
    const driver = await IndexDriver.open();
    const consumer = 'replication:copy';
    await driver.run('SetEventConsumer', { bucketId: BUCKET_ID, consumer, isActive: true });
    const oldest = async () =>
      (await driver.query('GetCopyBacklog', { bucketId: BUCKET_ID })).oldest;
    const pending = { copy: { rule: 'r', status: 'PENDING' as const } };
    for (const key of ['no rule', 'a', 'b', 'c']) {
      driver.nowMs += 1_000;
      const draft = { ...draftOf(key, 1, 'e'), ...(key !== 'no rule' && { replication: pending }) };
      const write = { bucketId: BUCKET_ID, key, versioning: 'enabled', precondition: null };
      await driver.run('CommitVersion', { ...write, draft, data: inlineData('x') });
    }
    const arrive = (key: string) => {
      const states = { copy: { rule: 'r', status: 'COMPLETED' as const } };
      const at = { bucketId: BUCKET_ID, key, versionId: null };
      return driver.run('UpdateVersion', { ...at, replication: { states, changedMs: 0 } });
    };
    const endMs = driver.nowMs;
    await arrive('b');
    expect(await oldest()).toMatchObject([{ key: 'a', sinceMs: endMs - 2_000 }]);
    await driver.run('AdvanceEventConsumer', { bucketId: BUCKET_ID, consumer, position: 1 });
    await arrive('a');
    expect(await oldest()).toMatchObject([
      { destination: 'copy', key: 'c', sinceMs: endMs, versionId: expect.any(String) },
    ]);
    await arrive('c');
    expect(await oldest()).toEqual([]);
  });
});
