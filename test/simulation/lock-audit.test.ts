import { lockTrailHash } from '@azimuth/records';
import type { IndexQueryName, LockDecision, LockTrailEntry } from '@azimuth/records';

import { verifyLockTrail } from '../../packages/admin/src/buckets/lock-audit';
import type { TrailAnchor } from '../../packages/admin/src/buckets/lock-audit';
import { Harness, OWNER } from '../../packages/gateway/test/s3/harness';

const GROUP = 'index-0';

let s3: Harness;
let trail: readonly LockTrailEntry[];

beforeAll(async () => {
  s3 = await Harness.create(1);
  await s3.send('CreateBucket', { headers: { 'x-amz-bucket-object-lock-enabled': 'true' } });
  await s3.put('unlocked', '');
  const headers = {
    'x-amz-checksum-crc32': 'AAAAAA==',
    'x-amz-object-lock-mode': 'COMPLIANCE',
    'x-amz-object-lock-retain-until-date': '2099-01-01T00:00:00Z',
  };
  const versionId = (await s3.put('a', '', { headers })).headers['x-amz-version-id']!;
  await s3.send('DeleteObject', { key: 'a', query: { versionId } });
  await s3.send('PutObjectLegalHold', {
    key: 'a',
    body: '<LegalHold><Status>ON</Status></LegalHold>',
  });
  trail = (await s3.metadata.queryIndex(GROUP, 'ReadLockTrail', { position: 0, limit: 9 })).entries;
});

async function problemsOf(
  entries: readonly LockTrailEntry[],
  anchor?: TrailAnchor,
  unexplainedMax = 100,
): Promise<string> {
  const queryIndex = (group: string, name: IndexQueryName, args: never) =>
    name === 'ReadLockTrail'
      ? Promise.resolve({
          entries: entries.slice((args as { position: number }).position),
          length: entries.length,
        })
      : s3.metadata.queryIndex(group, name, args);
  const problems: string[] = [];
  const report = (problem: string): void => void problems.push(problem);
  await verifyLockTrail(
    { queryIndex },
    {
      group: GROUP,
      anchor,
      unexplainedMax,
      clock: s3.clock,
      report,
    },
  );
  return problems.join('\n');
}

/** The trail with a replaced text and new hashes. */
function rewritten(from: string | RegExp, to: string): readonly LockTrailEntry[] {
  let hash = '';
  return trail.map((entry) => {
    const decision = entry.decision.replace(from, to);
    hash = lockTrailHash(hash, decision);
    return { decision, hash };
  });
}

describe('the lock trail', () => {
  it('has every decision with its author, also a refusal', async () => {
    const decisions = trail.map(({ decision }) => JSON.parse(decision) as LockDecision);
    expect(
      decisions.map(({ action, isAllowed, actor }) => [action, isAllowed, actor.name]),
    ).toEqual([
      ['create', true, OWNER.arn],
      ['delete', false, OWNER.arn],
      ['change', true, OWNER.arn],
    ]);
    expect(await problemsOf(trail, { length: 2, hash: trail[1]!.hash })).toBe('');
  });

  it('T4: grows only with the logarithm of the refusals for a version', async () => {
    const own = await Harness.create(1);
    await own.send('CreateBucket', { headers: { 'x-amz-bucket-object-lock-enabled': 'true' } });
    const headers = { 'x-amz-checksum-crc32': 'AAAAAA==', 'x-amz-object-lock-legal-hold': 'ON' };
    for (const [key, attempts] of [
      ['flooded', 200],
      ['other', 1],
    ] as const) {
      const versionId = (await own.put(key, '', { headers })).headers['x-amz-version-id']!;
      for (let n = 0; n < attempts; n += 1)
        expect((await own.send('DeleteObject', { key, query: { versionId } })).status).toBe(403);
    }
    const { entries } = await own.metadata.queryIndex(GROUP, 'ReadLockTrail', {
      position: 11,
      limit: 9,
    });
    expect(entries.map(({ decision }) => JSON.parse(decision) as unknown)).toMatchObject([
      ...[16, 32, 64, 128].map((refusals) => ({ key: 'flooded', refusals })),
      { key: 'other', action: 'create' },
      { key: 'other', isAllowed: false },
    ]);
  });

  it.each([
    ['a missing entry', () => trail.toSpliced(1, 1), 'entry 1: the hash does not match'],
    ['a missing end', () => trail.slice(0, 2), 'cut or rewritten'],
    ['another author with new hashes', () => rewritten(OWNER.arn, 'somebody'), 'cut or rewritten'],
    ['a wrong decision', () => rewritten('"isAllowed":false', '"isAllowed":true'), 'breaks a lock'],
    ['a lost version', () => rewritten('"key":"a"', '"key":"lost"'), 'is gone'],
  ])('shows %s', async (_, entries, problem) => {
    expect(await problemsOf(entries(), { length: 3, hash: trail[2]!.hash })).toContain(problem);
  });
});

it('follows an event hold for as long as it is on, and accepts what its rules allow', async () => {
  s3 = await Harness.create(1);
  await s3.send('CreateBucket', { headers: { 'x-amz-bucket-object-lock-enabled': 'true' } });
  const { headers } = await s3.put('a', '');
  const change = (content: string) =>
    s3.send('PutObjectRetention', { key: 'a', body: `<Retention>${content}</Retention>` });
  const hold = (days: number) =>
    change(
      `<Mode>COMPLIANCE</Mode><EventHold>ON</EventHold><EventHoldDuration><Days>${days}</Days></EventHoldDuration>`,
    );
  const release = () => change('<EventHold>OFF</EventHold>');
  const read = async () =>
    (await s3.metadata.queryIndex(GROUP, 'ReadLockTrail', { position: 0, limit: 9 })).entries;
  await hold(10);
  await release();
  await hold(1);
  const onHold = await read();
  expect(await problemsOf(onHold)).toBe('');

  await release();
  s3.clock.advance(11 * 86_400_000);
  await s3.send('DeleteObject', { key: 'a', query: { versionId: headers['x-amz-version-id']! } });
  expect(await problemsOf(await read())).toBe('');
  expect(await problemsOf(onHold)).toContain('never released');
});

it('keeps only some versions in memory that were on hold and are gone, and still finds a lost one', async () => {
  s3 = await Harness.create(1);
  await s3.send('CreateBucket', { headers: { 'x-amz-bucket-object-lock-enabled': 'true' } });
  const change = (key: string, content: string) =>
    s3.send('PutObjectRetention', { key, body: `<Retention>${content}</Retention>` });
  const versions = new Map<string, string>();
  for (const key of ['a', 'b', 'c', 'd', 'e']) {
    versions.set(key, (await s3.put(key, '')).headers['x-amz-version-id']!);
    await change(
      key,
      '<Mode>COMPLIANCE</Mode><EventHold>ON</EventHold><EventHoldDuration><Days>1</Days></EventHoldDuration>',
    );
  }
  for (const key of versions.keys()) await change(key, '<EventHold>OFF</EventHold>');
  s3.clock.advance(2 * 86_400_000);
  for (const [key, versionId] of versions)
    await s3.send('DeleteObject', { key, query: { versionId } });
  trail = (await s3.metadata.queryIndex(GROUP, 'ReadLockTrail', { position: 0, limit: 99 }))
    .entries;
  expect(await problemsOf(trail, undefined, 2)).toBe('');

  // The first hold is never released. The order shows that the check has not kept it to the end.
  const lost = rewritten(/"key":"a"(?=.*"before":\{\})/, '"key":"lost"');
  expect((await problemsOf(lost.toSpliced(-2, 1), undefined, 2)).split('\n')).toEqual([
    expect.stringContaining('entry 0: the version is gone, but its event hold was never released'),
    expect.stringContaining('entry 13: the hash does not match'),
  ]);
});
