import { createHash } from 'node:crypto';
import { gunzipSync } from 'node:zlib';

import { scanSnapshot } from '@azimuth/cluster-client';
import { inventoriesOf, InventorySchedule, lastRunOf, writeInventory } from '@azimuth/jobs';
import { aclOf, DAY_MS, parseXml, textAt } from '@azimuth/s3-protocol';

import { BUCKET, OWNER, signal, STRANGER } from '../../../objects/test/object-fixture';
import { openReports, TARGET } from './report-fixture';

const DOCUMENT = `<InventoryConfiguration><Id>i</Id><IsEnabled>true</IsEnabled>
<Destination><S3BucketDestination><Bucket>arn:aws:s3:::${TARGET}</Bucket>
<Format>CSV</Format><Prefix>to</Prefix></S3BucketDestination></Destination>
<IncludedObjectVersions>Current</IncludedObjectVersions>
<OptionalFields><Field>EncryptionStatus</Field><Field>Size</Field></OptionalFields>
<Schedule><Frequency>Daily</Frequency></Schedule></InventoryConfiguration>`;
const md5 = (bytes: Buffer): string => createHash('md5').update(bytes).digest('hex');

let at: Awaited<ReturnType<typeof openReports>>;
beforeEach(async () => (at = await openReports()));

function configure(document: string, bucket = BUCKET): Promise<void> {
  const root = parseXml(Buffer.from(document));
  return at.store.configure(`inventory/${textAt(root, 'Id')}`, root, bucket);
}

async function run(from = '', to = '') {
  await configure(DOCUMENT.replace(from, to));
  for (const due of new InventorySchedule(at.reports).due()) await due.run(signal);
  return lastRunOf(inventoriesOf(at.bucket())[0]!)!;
}

async function csv(): Promise<string[]> {
  return [...(await at.delivered())]
    .filter(([key]) => key.endsWith('.gz'))
    .map(([, bytes]) => gunzipSync(bytes).toString());
}

it('I-2, I-3, I-4: writes data, manifest, checksum and symlink', async () => {
  await at.store.put('a/"b", ü+\n', 'hello');
  await run();
  const files = await at.delivered();
  const [checksum, manifest, data, symlink] = files.values();
  const [folder, key] = [`to/${BUCKET}/i`, [...files.keys()][2]!];
  expect([...files.keys()]).toEqual([
    `${folder}/2026-01-02T03-04Z/manifest.checksum`,
    `${folder}/2026-01-02T03-04Z/manifest.json`,
    expect.stringMatching(/\/i\/data\/[\da-f-]{36}\.csv\.gz$/),
    `${folder}/hive/dt=2026-01-02-03-04/symlink.txt`,
  ]);
  expect([String(checksum), String(symlink)]).toEqual([md5(manifest!), `s3://${TARGET}/${key}`]);
  expect(JSON.parse(String(manifest))).toEqual({
    sourceBucket: BUCKET,
    destinationBucket: `arn:aws:s3:::${TARGET}`,
    version: '2016-11-30',
    creationTimestamp: '1767323045000',
    fileFormat: 'CSV',
    fileSchema: 'Bucket, Key, Size, EncryptionStatus',
    files: [{ key, size: data!.length, MD5checksum: md5(data!) }],
  });
  expect(await csv()).toEqual([`"${BUCKET}","a/%22b%22%2C%20%C3%BC%2B%0A","5","SSE-S3"\n`]);
});

it('I-1: lists older versions and delete markers only on request', async () => {
  await at.store.put('k', 'old');
  await at.store.setVersioning('enabled');
  const marker = (await at.store.delete('k')).versionId;
  expect((await run()).written?.rows).toBe(0);
  await run('Current', 'All');
  expect(await csv()).toEqual([
    `"${BUCKET}","k","${marker}","true","true","",""\n"${BUCKET}","k","","false","false","3","SSE-S3"\n`,
  ]);
});

it('I-1: has the dates of lifecycle and tiering, and event holds', async () => {
  await at.store.setVersioning('enabled');
  const rule = {
    id: 'r',
    isEnabled: true,
    filter: { prefix: 'a' },
    current: [{ days: 10 }],
    noncurrent: [],
  };
  await at.store.configure('lifecycle', { rules: [rule], minimumSize: 'all_storage_classes_128K' });
  const attributes = { storageClass: 'INTELLIGENT_TIERING' };
  for (const key of 'aa') await at.store.put(key, Buffer.alloc(128 * 1024), { attributes });
  const eventHold = { isOn: true, unit: 'Years', count: 2, changedMs: 1 } as const;
  const retention = { mode: 'GOVERNANCE', untilMs: 0, eventHold } as const;
  await at.store.put('b', Buffer.alloc(1), { attributes: { ...attributes, retention } });
  const fields = [
    'LifecycleExpirationDate',
    'IntelligentTieringReferenceDate',
    'ObjectLockEventHoldStatus',
    'ObjectLockEventHoldDuration',
  ].map((name) => `<Field>${name}</Field>`);
  await run(
    DOCUMENT,
    DOCUMENT.replace(/<Field>.*<\/Field>/, fields.join('')).replace('Current', 'All'),
  );
  const lines = (await csv()).join('').trim().split('\n');
  expect(lines.map((line) => (JSON.parse(`[${line}]`) as string[]).slice(5))).toEqual([
    ['2026-01-13T00:00:00.000Z', '2026-01-03T00:00:00.000Z', '', ''],
    // The rule is not about noncurrent versions.
    ['', '2026-01-03T00:00:00.000Z', '', ''],
    // `b` is too small to change its tier.
    ['', '', 'ON', '2 YEARS'],
  ]);
});

it('I-4: shows one moment while clients write, and splits large lists', async () => {
  const keys = Array.from({ length: 4_100 }, (_, n) => String(10_000 + n));
  for (const key of keys) await at.store.put(key, '');
  const seen: string[] = [];
  for await (const { versions } of scanSnapshot(
    at.store.context,
    { ...at.bucket(), prefix: '' },
    signal,
  )) {
    seen.push(...versions.map(({ key }) => key));
    await at.store.put('new', '');
    await at.store.delete(keys.at(-1)!);
  }
  expect(seen).toEqual(keys);
  await configure(DOCUMENT);
  await writeInventory(inventoriesOf(at.bucket())[0]!, at.reports.context, signal, 1);
  expect((await csv()).map((text) => text.split('\n').length - 1).sort()).toEqual([100, 4_000]);
});

it.each([
  ['Daily', [1, 2, 3, 4]],
  ['Weekly', [1, 1, 2, 2]],
])('I-1: %s from Friday to Monday', async (frequency, totals) => {
  for (const total of totals) {
    await run('Daily', frequency);
    await run('Daily', frequency);
    expect(at.counts.delivered).toBe(total);
    await at.store.advance(DAY_MS);
  }
});

it('counts for the account that owns the bucket, so that accounts go round-robin', async () => {
  await at.store.createBucket('other', STRANGER);
  await configure(DOCUMENT.replace(TARGET, 'other'), 'other');
  await configure(DOCUMENT);
  const accounts = new InventorySchedule(at.reports).due().map(({ account }) => account);
  expect(accounts.sort()).toEqual([OWNER.canonicalId, STRANGER.canonicalId].sort());
});

it('encrypts its files with the key that it names', async () => {
  await run(
    '<Format>',
    '<Encryption><SSE-KMS><KeyId>alias/aws/s3</KeyId></SSE-KMS></Encryption><Format>',
  );
  const [key] = (await at.delivered()).keys();
  expect((await at.store.get(key!, { bucket: TARGET })).head.encryption?.mode).toBe('SSE-KMS');
});

describe('I-5: the destination', () => {
  const policy = (bucket: string, Effect: string, source: string) =>
    at.store.configure(
      'policy',
      JSON.stringify({
        Statement: {
          Effect,
          Principal: { Service: 's3.amazonaws.com' },
          Action: 's3:PutObject',
          Resource: `arn:aws:s3:::${bucket}/*`,
          Condition: { ArnLike: { 'aws:SourceArn': `arn:aws:s3:::${source}` } },
        },
      }),
      bucket,
    );

  it('of another account must allow the service for this source', async () => {
    await at.store.createBucket('foreign', STRANGER);
    await policy('foreign', 'Allow', 'another-source');
    expect((await run(TARGET, 'foreign')).failure?.reason).toContain('AccessDenied');
    await policy('foreign', 'Allow', BUCKET);
    await at.store.advance(2_000);
    expect((await run(TARGET, 'foreign')).failure).toBeUndefined();
  });

  it.each([
    ['ObjectWriter', OWNER, [OWNER, STRANGER]],
    ['BucketOwnerPreferred', STRANGER, [STRANGER]],
    ['BucketOwnerEnforced', STRANGER, [STRANGER]],
  ])(
    'of another account with %s gives its owner full control',
    async (ownership, owner, grantees) => {
      await at.store.createBucket('foreign', STRANGER);
      await at.store.configure('ownership', ownership, 'foreign');
      await policy('foreign', 'Allow', BUCKET);
      const key = (await run(TARGET, 'foreign')).written!.manifest.replace('s3://foreign/', '');
      const { head } = await at.store.get(key, { bucket: 'foreign' });
      expect(head.owner).toBe(owner.canonicalId);
      expect(aclOf(head.acl, head.owner).grants).toMatchObject(
        grantees.map(({ canonicalId }) => ({
          grantee: { canonicalId },
          permission: 'FULL_CONTROL',
        })),
      );
    },
  );

  it('of another account must not ask its requesters to pay', async () => {
    await at.store.createBucket('foreign', STRANGER);
    await at.store.configure('request-payment', 'Requester', 'foreign');
    await policy('foreign', 'Allow', BUCKET);
    expect((await run(TARGET, 'foreign')).failure?.reason).toContain('AccessDenied');
  });

  it('of the same account may deny the service', async () => {
    await policy(TARGET, 'Deny', BUCKET);
    expect((await run()).failure?.reason).toContain('AccessDenied');
  });

  it('must belong to the account that the configuration names', async () => {
    expect(
      (await run('<Format>', `<AccountId>${STRANGER.accountId}</AccountId><Format>`)).failure
        ?.reason,
    ).toContain('AccessDenied');
  });
});
