/** Imports from real stores and replicates to them. Results are checked against a write ledger. */
import { randomBytes } from 'node:crypto';

import { mapLimited } from '@azimuth/common';

import { pause, soon } from '../chaos/eventually';
import { SingleServer } from '../integration/single-server';
import { Ledger } from './ledger';
import { OtherStore, SECRET_KEY } from './other-stores';
import type { StoreName } from './other-stores';

const MIB = 1024 ** 2;
const TEST_MS = 900_000;
/** Keys that change when URL-decoded. The first page of each listing ends among them. */
const PAGED_KEYS = Array.from(
  { length: Number(process.env['STORE_KEYS'] ?? 1_100) },
  (_, at) => `hour=10%3A00/part+${1e4 + at}`,
);
const AWKWARD_KEYS = [
  ...['100%.txt', 'a+b', 'a b', 'a%20b', 'New York/a=b', `<&>"'`, 'why?#', 'größe/日本語/😀'],
  // Byte order and the order by folder differ for these.
  ...['hour=10%3A00-old/part', 'hour=10%3A00.txt', 'logs/a', 'logs-old/a'],
];
const SECRETS = { AZIMUTH_SOURCE_SECRET_KEY: SECRET_KEY, AZIMUTH_TARGET_SECRET_KEY: SECRET_KEY };
const STORES: readonly (readonly [StoreName, readonly ('versions' | 'tags')[]])[] = [
  ['Ceph RGW', ['versions', 'tags']],
  ['SeaweedFS 4.48', ['versions', 'tags']],
  ['SeaweedFS 4.18', ['versions', 'tags']],
  ['Garage', []],
  ['Swift', ['versions']],
  ['rclone', []],
];

jest.setTimeout(TEST_MS);

let store: OtherStore;
let server: SingleServer;

const azimuth = (...args: string[]) => server.azimuthWith(SECRETS, ...args);

async function writeObjects(ledger: Ledger, hasTags: boolean): Promise<void> {
  // In reverse, because rclone lists by time.
  await mapLimited([...AWKWARD_KEYS, ...PAGED_KEYS].reverse(), 4, (key) => ledger.put(key));
  await ledger.put('empty', Buffer.alloc(0));
  await ledger.put('large', randomBytes(9 * MIB));
  await ledger.putParts('parts', [randomBytes(5 * MIB), randomBytes(1_000)]);
  const tagging = '<Tagging><TagSet><Tag><Key>a</Key><Value>b</Value></Tag></TagSet></Tagging>';
  await ledger.put('tagging.xml', Buffer.from(tagging));
  if (hasTags) await ledger.put('tagged', randomBytes(20), 'data science+1');
}

async function writeHistory(ledger: Ledger): Promise<void> {
  for (const key of AWKWARD_KEYS) await ledger.put(key);
  // The first page ends within the versions of this key.
  for (let count = 0; count < 60; count += 1) await ledger.put(PAGED_KEYS.at(960) ?? 'many');
  for (const key of ['deleted', 'hour=10%3A00-deleted/part']) {
    await ledger.put(key);
    await ledger.putMarker(key);
  }
}

async function importAndCompare(ledger: Ledger): Promise<void> {
  const source = [...store.options, '--bucket', ledger.bucket];
  const plan = await azimuth('import', 'plan', ...source);
  await azimuth('import', 'start', ...source);
  const report = await azimuth('import', 'finish', '--bucket', ledger.bucket).catch(String);
  expect({ report, differences: await ledger.differencesIn(server.s3) }).toEqual({
    report: expect.stringMatching(/no difference.*the import is finished/s) as string,
    differences: [],
  });
  expect(plan + report).not.toMatch(/malformed/i);
}

async function replicate(Bucket: string, copy: string): Promise<void> {
  await (await Ledger.create(store.s3, copy)).setVersioning('Enabled');
  const target = [...store.options, '--kind', 's3', '--target-region', 'us-east-1'];
  await azimuth('replication', 'target', 'set', Bucket, copy, ...target);
  const rule = {
    Status: 'Enabled',
    Priority: 1,
    Filter: {},
    DeleteMarkerReplication: { Status: 'Enabled' },
    Destination: { Bucket: `arn:aws:s3:::${copy}` },
  } as const;
  await server.s3.putBucketReplication({
    Bucket,
    ReplicationConfiguration: { Role: '', Rules: [rule] },
  });
}

describe.each(STORES)('%s', (name, features) => {
  const hasTags = features.includes('tags');

  beforeAll(async () => {
    server = await SingleServer.start();
    store = await OtherStore.start(name);
  }, TEST_MS);
  afterAll(() => server.remove().then(() => store.remove()));

  it('imports an unversioned bucket completely', async () => {
    const ledger = await Ledger.create(store.s3, 'plain');
    await writeObjects(ledger, hasTags);
    await importAndCompare(ledger);
  });

  if (!features.includes('versions')) return;

  it('imports a history completely', async () => {
    const ledger = await Ledger.create(store.s3, 'history');
    await ledger.put('null-oldest');
    await ledger.setVersioning('Enabled');
    for (const key of ['null-oldest', 'null-between', 'null-latest', 'null-latest'])
      await ledger.put(key);
    await writeObjects(ledger, hasTags);
    await writeHistory(ledger);
    await ledger.setVersioning('Suspended');
    // SeaweedFS orders a null version only by its timestamp, which has whole seconds.
    await pause(1_000);
    for (const key of ['null-between', 'null-latest']) await ledger.put(key);
    await ledger.setVersioning('Enabled');
    await ledger.put('null-between');
    await importAndCompare(ledger);
  });

  if (!hasTags) return;

  it('takes replicas, and verify finds and repairs a wrong tag', async () => {
    const ledger = await Ledger.create(server.s3, 'original');
    const verify = (...more: string[]) => azimuth('replication', 'verify', 'original', ...more);
    const verified = () => soon(150_000, () => pause(3_000).then(() => verify()));
    await ledger.setVersioning('Enabled');
    await replicate('original', 'copy');
    await writeObjects(ledger, hasTags);
    await writeHistory(ledger);

    expect(await verified()).toContain('all copies are there and equal');
    expect(await ledger.outdatedIn(store.s3, 'copy')).toEqual([]);

    const tagged = { Bucket: 'copy', Key: 'tagged' };
    const { VersionId } = await store.s3.headObject(tagged);
    await store.s3.deleteObjectTagging({ ...tagged, VersionId });
    expect(await verify('--repair').catch(String)).toContain('different there (tags)');
    await verified();
    expect((await store.s3.getObjectTagging(tagged)).TagSet).toEqual([
      { Key: 'team', Value: 'data science+1' },
    ]);
  });
});
