import { findScan } from '@azimuth/cluster-client';
import { seededRandom } from '@azimuth/common';
import { decodeReplicaHeader, encodeReplicaHeader } from '@azimuth/records';
import { DAY_MS, dayMsOf, isMassExpiry, matchingRules, midnightAfter } from '@azimuth/s3-protocol';

import { previewLifecycle } from '../../packages/admin/src/buckets/lifecycle-preview';
import type { PreviewLine } from '../../packages/admin/src/buckets/lifecycle-preview';
import { collectLifecycle } from '../../packages/admin/src/buckets/lifecycle-status';
import { renderLifecycle } from '../../packages/cli/src/output/lifecycle-text';
import { BUCKET, documentOf, text, texts } from '../../packages/gateway/test/s3/harness';
import type { Harness } from '../../packages/gateway/test/s3/harness';
import { LifecycleStory } from './lifecycle/lifecycle-story';

/** A body large enough for a transition. Random, because this data path cannot decompress. */
const BODY = seededRandom(1).bytes(128 * 1024);
const SECOND = 1 / 86_400;
const NOW = { dateMs: 0 };

let story: LifecycleStory;
let s3: Harness;

beforeEach(async () => {
  story = await LifecycleStory.begin();
  ({ s3 } = story);
});

const putAs = (storageClass: string, key = 'a') =>
  s3.put(key, BODY, { headers: { 'x-amz-storage-class': storageClass } });
const moveNow = (storageClass: string) => ({ current: [{ ...NOW, storageClass }] });
const headOf = async () => (await s3.send('HeadObject', { key: 'a' })).headers;

describe('lifecycle passes', () => {
  it('L-6, L-25: days end at midnight, and a setting gives their length', () => {
    const after3Days = (time: string) =>
      new Date(midnightAfter(Date.parse(time), 3, DAY_MS)).toISOString();
    expect(after3Days('2014-01-15T10:30Z')).toBe('2014-01-19T00:00:00.000Z');
    expect(after3Days('2014-01-15T00:00Z')).toBe('2014-01-18T00:00:00.000Z');
    const dayMs = dayMsOf({ ...s3.metadata.view.map().settings, lifecycleDaySeconds: 10 });
    expect(midnightAfter(12_000, 3, dayMs)).toBe(50_000);
  });

  it('L-2, L-3, L-5, L-19: a past date expires exactly the matches, whatever a policy says', async () => {
    await story.configure('policy', '{"Statement":{"Effect":"Deny","Principal":"*","Action":"*"}}');
    await story.setRules([
      { filter: { prefix: 'a', tags: { k: 'v' }, largerThan: 1, smallerThan: 3 }, current: [NOW] },
    ]);
    await story.after(0);
    const headers = { 'x-amz-tagging': 'k=v&other=tag' };
    for (const key of ['a', 'aa', 'aaa', 'bb']) await s3.put(key, key, { headers });
    await s3.put('ab', 'ab');
    expect((await story.after(1)).map((line) => line.split(' ')[0])).toEqual([
      'a',
      'aaa',
      'ab',
      'bb',
    ]);
  });

  it('L-7, L-15, L-24: an object is hidden, then deleted, and then its marker', async () => {
    await s3.setVersioning('enabled');
    await story.setRules([{ current: [{ days: 3 }], noncurrent: [{ days: 5 }] }]);
    await s3.put('a', '');
    expect(await story.after(3.8)).toEqual(['a STANDARD']);
    expect(await story.after(0.2)).toEqual(['a marker', 'a STANDARD']);
    expect(await story.after(5)).toEqual(['a marker', 'a STANDARD']);
    expect(await story.after(1)).toEqual(['a marker']);
    expect(await story.after(1)).toEqual([]);
    expect(await story.events()).toEqual([
      'created',
      'marker-created by lifecycle',
      'deleted by lifecycle',
      'deleted by lifecycle',
    ]);
  });

  it('L-10, L-15: with suspended versioning the marker replaces the null version', async () => {
    await s3.setVersioning('suspended');
    await s3.put('a', '');
    await story.setRules([{ current: [NOW] }]);
    expect(await story.after(0)).toEqual(['a marker']);
    await story.setRules([{ removesMarkers: true }]);
    expect(await story.after(0)).toEqual([]);
  });

  it('L-8: keeps the newest noncurrent versions of a key that fills several pages', async () => {
    await s3.setVersioning('enabled');
    for (let count = 0; count < 1_010; count += 1) await s3.put('a', '');
    await story.setRules([{ noncurrent: [{ days: 1, keeps: 2 }] }]);
    expect(await story.after(2)).toHaveLength(3);
  });

  it('L-9: only its own action aborts an upload', async () => {
    await story.setRules([{ filter: { prefix: 'a' }, abortDays: 2 }, { current: [NOW] }]);
    for (const key of ['a', 'b']) await s3.send('CreateMultipartUpload', { key });
    for (const left of [['a', 'b'], ['b']]) {
      await story.after(2);
      expect(texts(documentOf(await s3.send('ListMultipartUploads')), 'Upload', 'Key')).toEqual(
        left,
      );
    }
  });

  it.each([
    ['all_storage_classes_128K', {}, 'GLACIER', 'STANDARD'],
    ['varies_by_storage_class', {}, 'GLACIER', 'GLACIER'],
    ['varies_by_storage_class', {}, 'GLACIER_IR', 'STANDARD'],
    ['all_storage_classes_128K', { largerThan: 0 }, 'GLACIER_IR', 'GLACIER_IR'],
  ])('L-11: with %s and %j, a small object for %s ends in %s', async (size, filter, to, end) => {
    await s3.put('a', BODY.subarray(1));
    await story.setRules([{ filter, ...moveNow(to) }], size);
    expect(await story.after(0)).toEqual([`a ${end}`]);
  });

  it.each([
    ['L-13', 'STANDARD_IA', ['ONEZONE_IA'], 'ONEZONE_IA'],
    ['L-13', 'ONEZONE_IA', ['STANDARD_IA', 'INTELLIGENT_TIERING', 'GLACIER_IR'], 'ONEZONE_IA'],
    ['L-13', 'INTELLIGENT_TIERING', ['STANDARD_IA'], 'INTELLIGENT_TIERING'],
    ['L-13', 'DEEP_ARCHIVE', ['GLACIER'], 'DEEP_ARCHIVE'],
    ['L-14', 'STANDARD', ['GLACIER_IR', 'INTELLIGENT_TIERING'], 'INTELLIGENT_TIERING'],
    ['L-14', 'STANDARD', ['GLACIER', 'INTELLIGENT_TIERING'], 'GLACIER'],
  ])('%s: %s with rules for %j ends in %s', async (_, from, targets, end) => {
    await putAs(from);
    await story.setRules(targets.map(moveNow));
    for (const days of [0, 1]) expect(await story.after(days)).toEqual([`a ${end}`]);
  });

  it.each([
    ['L-17: an overwrite', () => s3.put('a', 'new')],
    ['L-17: a change of tags', () => s3.send('DeleteObjectTagging', { key: 'a' })],
    ['L-18: a disabled rule', () => story.setRules([{ ...moveNow('GLACIER'), isEnabled: false }])],
  ])('%s wins against a transition that has begun', async (_, act) => {
    await s3.put('a', BODY);
    await story.setRules([moveNow('GLACIER')]);
    s3.dataPath.beforeRead = async () => {
      await act();
    };
    expect(await story.after(0)).toEqual(['a STANDARD']);
  });

  it('young rules get more passes than the daily one, but only the newest of an account', async () => {
    await story.setRules([{ current: [NOW] }]);
    const { owner, configurations } = await story.bucket();
    await story.after(0);
    await s3.put('a', '');
    expect(await story.after(5 * SECOND)).toEqual([]);

    const lifecycle = { lifecycle: configurations['lifecycle']! };
    for (let at = 0; at < 100; at += 1) {
      const ids = { name: `many-${at}`, bucketId: `${at}`.padStart(32, 'a') };
      const bucket = { ...ids, owner, configurations: lifecycle };
      await s3.metadata.root('CreateBucket', { ...bucket, versioning: 'unversioned' });
    }
    for (const seconds of [1, 0]) await story.after(seconds * SECOND);
    const root = jest.spyOn(s3.metadata, 'root');
    for (let second = 0; second < 15; second += 1) await story.after(SECOND);
    const passes = root.mock.calls.filter(([name]) => name === 'BeginBucketScan');
    expect(new Set(passes.map(([, args]) => JSON.stringify(args))).size).toBe(32);
  });

  it('a version that cannot be read stops no other, and is tried again soon', async () => {
    for (const key of ['a', 'b']) await s3.put(key, key === 'a' ? BODY : '');
    await story.setRules([moveNow('GLACIER'), { filter: { prefix: 'b' }, current: [NOW] }]);
    s3.dataPath.groupsOut.add(1);
    expect(await story.after(0)).toEqual(['a STANDARD']);
    s3.dataPath.groupsOut.clear();
    expect(await story.after(60 * SECOND)).toEqual(['a GLACIER']);
  });

  it.each(['PENDING', 'FAILED'] as const)(
    'L-20: waits for a %s copy and counts it, until no rule wants the copy',
    async (status) => {
      await s3.setVersioning('enabled');
      const destination = { bucket: 'copy' };
      const rule = { id: 'r', isEnabled: true, priority: null, prefix: '', tags: {}, destination };
      await story.configure('replication', { rules: [rule] });
      await s3.put('a', '');
      const { bucketId } = await story.bucket();
      const replication = { states: { copy: { rule: 'r', status } }, changedMs: 0 };
      const args = { bucketId, key: 'a', versionId: null, replication };
      await s3.metadata.index('index-0', 'UpdateVersion', args);
      await story.setRules([{ current: [NOW] }]);
      expect(await story.after(0)).toEqual(['a STANDARD']);
      const pass = await findScan(s3.metadata, { bucketId, purpose: 'lifecycle' });
      expect(pass!.result).toMatchObject({ actions: { 'awaits-copy': 1 } });
      await story.configure('replication', { rules: [{ ...rule, id: 'new', isEnabled: false }] });
      expect(await story.after(1)).toEqual(['a STANDARD']);
      await story.configure('replication', { rules: [{ ...rule, prefix: 'b' }] });
      expect(await story.after(1)).toEqual(['a marker', 'a STANDARD']);
    },
  );

  it('L-20: waits for a pending copy, and its marker is not copied', async () => {
    await s3.setVersioning('enabled');
    const rule = {
      id: 'r',
      isEnabled: true,
      priority: null,
      prefix: '',
      tags: {},
      destination: { bucket: 'copy' },
    };
    await story.configure('replication', { rules: [rule] });
    await s3.put('a', '');
    await story.setRules([{ current: [NOW] }]);
    expect(await story.after(0)).toEqual(['a STANDARD']);
    const { bucketId } = await story.bucket();
    const replication = {
      states: { copy: { rule: 'r', status: 'COMPLETED' } },
      changedMs: 0,
    } as const;
    await s3.metadata.index('index-0', 'UpdateVersion', {
      bucketId,
      key: 'a',
      versionId: null,
      replication,
    });
    expect(await story.after(1)).toEqual(['a marker', 'a STANDARD']);
    expect((await s3.metadata.queryIndex('index-0', 'GetCopyBacklog', { bucketId })).rules).toEqual(
      [],
    );
    // R-7: a backfill does not copy the version either, and `verify` can still list it.
    const current = { bucketId, key: 'a', versionId: null, withBody: false };
    const { head } = (await s3.metadata.queryIndex('index-0', 'GetVersion', current))!;
    expect(matchingRules(await story.bucket(), head)).toEqual([]);
    expect(decodeReplicaHeader(encodeReplicaHeader(head, 'one'))).not.toBeNull();
  });

  it('the preview, the log and the status announce a rule that expires most bytes', async () => {
    await s3.put('a', 'x');
    await s3.put('b', 'xx');
    const rules = [
      { filter: { smallerThan: 2 }, current: [{ days: 1, storageClass: 'GLACIER' }, { days: 3 }] },
      { filter: { prefix: 'b' }, current: [NOW] },
    ];
    await story.setRules(rules.map((rule) => ({ ...rule, isEnabled: false })));
    const { metadata, view } = story.curator;
    const nowMs = s3.clock.wallMs();
    const lines: string[] = [];
    const report = (more: PreviewLine | readonly PreviewLine[]): Promise<void> => {
      lines.push(...[more].flat().map(({ when, action, key }) => `${key} ${action} ${when}`));
      return Promise.resolve();
    };
    const call = { metadata, view, clock: s3.clock, report, signal: new AbortController().signal };
    const totals = await previewLifecycle(call, { bucket: BUCKET, withDisabled: true });
    expect(lines).toEqual([
      'a move to GLACIER 2026-01-04T00:00:00.000Z',
      'a delete 2026-01-06T00:00:00.000Z',
      'b delete now',
    ]);
    expect(isMassExpiry(totals)).toBe(true);
    expect(await story.after(0)).toHaveLength(2);
    await story.setRules(rules);
    await story.after(0);
    expect(story.warnings).toEqual([
      [
        { bucket: BUCKET, rule: 'rule-1', expiringBytes: 2, bytes: 3 },
        expect.stringContaining('more than half'),
      ],
    ]);
    const [, row, warning] = renderLifecycle(await collectLifecycle(story.curator, nowMs));
    expect(row).toMatch(/done +0 s +2 +1 +0 +0 +0 +0/);
    expect(warning).toContain('2 B of 3 B; see rule "rule-1"');
  });
});

describe('archives', () => {
  const restore = (days: number | null, tier = 'Standard') =>
    s3.send('RestoreObject', {
      key: 'a',
      body: `<RestoreRequest>${days === null ? '' : `<Days>${days}</Days>`}<GlacierJobParameters><Tier>${tier}</Tier></GlacierJobParameters></RestoreRequest>`,
    });
  const copy = () =>
    s3.send('CopyObject', { key: 'b', headers: { 'x-amz-copy-source': `${BUCKET}/a` } });

  it('S-5, S-6, S-8, S-10, S-11: a restore runs, is extended and ends', async () => {
    await putAs('GLACIER');
    await story.after(0);
    const before = await headOf();
    expect(await s3.get('a')).toMatchObject({
      status: 403,
      code: 'InvalidObjectState',
      detail: { StorageClass: 'GLACIER' },
    });
    expect((await restore(3)).status).toBe(202);
    expect((await headOf())['x-amz-restore']).toBe('ongoing-request="true"');
    expect((await restore(3)).code).toBe('RestoreAlreadyInProgress');
    expect((await copy()).code).toBe('ObjectNotInActiveTierError');
    await story.after(1);
    expect(await headOf()).toEqual({
      ...before,
      'x-amz-restore': 'ongoing-request="false", expiry-date="Tue, 06 Jan 2026 00:00:00 GMT"',
    });
    expect((await restore(4)).status).toBe(200);
    await story.after(4);
    expect((await s3.get('a')).bytes.equals(BODY)).toBe(true);
    await story.after(1);
    expect(await headOf()).toEqual(before);
    expect((await s3.get('a')).status).toBe(403);
    expect((await story.events()).slice(2)).toEqual([
      'restore-requested',
      'restore-completed',
      'restore-expired',
    ]);
  });

  it('S-2, S-7: the operator sets the delay of a tier, and a faster tier overtakes', async () => {
    await s3.metadata.root('SetStorageClass', {
      storageClass: 'DEEP_ARCHIVE',
      restoreSeconds: { Bulk: 900, Standard: 60 },
    });
    await putAs('DEEP_ARCHIVE');
    expect((await restore(1, 'Expedited')).code).toBe('GlacierExpeditedRetrievalNotAvailable');
    expect([(await restore(1, 'Bulk')).status, (await restore(9)).status]).toEqual([202, 202]);
    await story.after(59 * SECOND);
    expect((await copy()).status).toBe(403);
    await story.after(SECOND);
    await copy();
    expect((await headOf())['x-amz-restore']).toContain('04 Jan');
    expect(await story.after(0)).toEqual(['a DEEP_ARCHIVE', 'b STANDARD']);
  });

  it.each([
    [null, 'Standard', 'MalformedXML'],
    [0, 'Standard', 'InvalidArgument'],
    [1, 'Fast', 'MalformedXML'],
  ])('S-6: %s days with %s is %s', async (days, tier, code) => {
    await putAs('GLACIER');
    expect((await restore(days, tier)).code).toBe(code);
  });

  it.each([
    ['ListObjects', 'Contents'],
    ['ListObjectsV2', 'Contents'],
    ['ListObjectVersions', 'Version'],
  ])('S-9: %s shows the restore on request', async (name, entry) => {
    const asking = { 'x-amz-optional-object-attributes': 'RestoreStatus' };
    const shown = async (field: string, headers = {}) =>
      text(documentOf(await s3.send(name, { headers })), entry, 'RestoreStatus', field);
    await putAs('GLACIER');
    await restore(1);
    expect(await shown('IsRestoreInProgress')).toBeNull();
    expect(await shown('IsRestoreInProgress', asking)).toBe('true');
    await story.after(0.1);
    expect(await shown('RestoreExpiryDate', asking)).toBe('2026-01-04T00:00:00.000Z');
  });

  it('L-21: an expiration wins against a running restore', async () => {
    await putAs('GLACIER');
    await restore(5);
    await story.setRules([{ current: [NOW] }]);
    expect(await story.after(0)).toEqual([]);
    const query = { nowMs: s3.clock.wallMs() + 9 * DAY_MS, limit: 9 };
    expect(await s3.metadata.queryIndex('index-0', 'ListDueRestores', query)).toEqual([]);
  });

  it('INTELLIGENT_TIERING follows the reads, down to the archive and back', async () => {
    const body =
      '<IntelligentTieringConfiguration><Id>x</Id><Filter><Prefix>a</Prefix></Filter><Status>Enabled</Status>' +
      '<Tiering><Days>100</Days><AccessTier>ARCHIVE_ACCESS</AccessTier></Tiering></IntelligentTieringConfiguration>';
    await s3.send('PutBucketIntelligentTieringConfiguration', { query: { id: 'x' }, body });
    for (const key of ['a', 'b']) await putAs('INTELLIGENT_TIERING', key);
    expect(await story.after(30)).toEqual(['a INTELLIGENT_TIERING', 'b INTELLIGENT_TIERING']);
    expect(await story.after(1)).toEqual(['a INFREQUENT_ACCESS', 'b INFREQUENT_ACCESS']);
    await s3.get('b');
    expect(await story.after(1)).toEqual(['a INFREQUENT_ACCESS', 'b FREQUENT_ACCESS']);
    expect(await story.after(200)).toEqual(['a ARCHIVE_ACCESS', 'b ARCHIVE_INSTANT_ACCESS']);
    expect((await headOf())['x-amz-archive-status']).toBe('ARCHIVE_ACCESS');
    expect((await s3.get('a')).detail).toEqual({
      StorageClass: 'INTELLIGENT_TIERING',
      AccessTier: 'ARCHIVE_ACCESS',
    });
    expect([(await restore(1)).status, (await restore(null)).status]).toEqual([400, 202]);
    expect(await story.after(1)).toContain('a FREQUENT_ACCESS');
    expect((await s3.get('a')).bytes.equals(BODY)).toBe(true);
  });
});

it('L5: a curator leaves a bucket and its lag to the owner, and takes it back', async () => {
  const owns = jest.spyOn(story.curator.share, 'owns');
  const lags = async () => (await story.curator.metrics.lifecycle.lagSeconds.get()).values;
  await s3.put('a', '');
  await story.setRules([{ current: [{ days: 3 }] }]);
  await story.after(0);
  await story.after(1);
  expect(await lags()).toHaveLength(1);
  owns.mockReturnValue(false);
  expect([await story.after(5), await lags()]).toEqual([['a STANDARD'], []]);
  owns.mockRestore();
  expect(await story.after(0)).toEqual([]);
});
