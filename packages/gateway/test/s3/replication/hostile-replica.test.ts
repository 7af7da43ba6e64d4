import { deflateRawSync } from 'node:zlib';

import type { Principal } from '@azimuth/iam';
import { locateObject } from '@azimuth/objects';
import { HOLD_REGIONS_MAX, plainAttributes, REPLICA_HEADER } from '@azimuth/records';

import { BUCKET, documentOf, Harness, OWNER, texts } from '../harness';
import type { Reply } from '../harness';

/** A replication user, which any account can create. */
const SENDER: Principal = {
  ...OWNER,
  kind: 'user',
  arn: 'arn:aws:iam::000000000001:user/replication/evil',
};
const DAY_MS = 86_400_000;
const SEQUENCES_PER_MS = 2_048;

async function lockedBucket(): Promise<Harness> {
  const harness = await Harness.create(1);
  await harness.send('CreateBucket', { headers: { 'x-amz-bucket-object-lock-enabled': 'true' } });
  return harness;
}

function originAt(timeMs: number): object {
  const sequence = timeMs * SEQUENCES_PER_MS + 4;
  return { region: 'far', versionId: 'null', sequence, lastModifiedMs: timeMs };
}

function sendReplica(harness: Harness, change: object, body = 'text'): Promise<Reply> {
  const replica = originAt(harness.clock.wallMs());
  const json = JSON.stringify({ ...plainAttributes(OWNER.canonicalId), replica, ...change });
  const headers = { [REPLICA_HEADER]: deflateRawSync(json).toString('base64url') };
  return harness.put('key', body, { principal: SENDER, headers });
}

/** The time by which a version that is written now to another bucket is ordered. */
async function orderTimeInOtherBucket(harness: Harness): Promise<number> {
  await harness.bucket('other');
  await harness.put('key', 'text', { bucket: 'other' });
  const bucket = (await harness.context.view.bucket('other'))!;
  const { group, address } = locateObject(bucket, 'key', harness.context);
  const args = { ...address, versionId: null, withBody: false };
  const found = await harness.metadata.queryIndex(group, 'GetVersion', args);
  return Math.floor(found!.head.sequence / SEQUENCES_PER_MS);
}

describe('a tenant that sends replicas to its own bucket', () => {
  it('may name the regions of a legal hold like the properties of an object', async () => {
    const harness = await lockedBucket();
    for (const [timeMs, name] of ['constructor', 'toJSON', '__proto__'].entries()) {
      const change = { legalHold: { [name]: 1 }, changed: { timeMs, region: 'far' } };
      expect(await sendReplica(harness, change)).toMatchObject({ status: 200 });
    }
    const { headers } = await harness.get('key');
    expect(headers['x-amz-object-lock-legal-hold']).toBe('ON');
  });

  it('stores no numeric version id while a metadata node may run 1.0', async () => {
    const harness = await lockedBucket();
    const replica = { ...originAt(harness.clock.wallMs()), versionId: '1798588051.07791' };
    const forged = { ...replica, hasNumericId: true };
    expect(await sendReplica(harness, { replica })).toMatchObject({ status: 412 });
    expect(await sendReplica(harness, { replica: forged })).toMatchObject({ status: 400 });
    await harness.metadata.root('RaiseApplyVersion', { applyVersion: 28 });
    expect(await sendReplica(harness, { replica })).toMatchObject({ status: 200 });
    expect((await harness.get('key')).headers['x-amz-version-id']).toBe(replica.versionId);
  });

  it('cannot grow a legal hold without end', async () => {
    const harness = await lockedBucket();
    const statuses = [];
    for (let timeMs = 0; timeMs <= HOLD_REGIONS_MAX; timeMs += 1) {
      const change = { legalHold: { [`r${timeMs}`]: 1 }, changed: { timeMs, region: 'far' } };
      statuses.push((await sendReplica(harness, change)).status);
    }
    expect(statuses).toEqual([...Array<number>(HOLD_REGIONS_MAX).fill(200), 412]);
  });

  it('O2: moves the time of no other bucket by deleting a replica from the future', async () => {
    const harness = await lockedBucket();
    const nowMs = harness.clock.wallMs();
    const replica = originAt(nowMs + DAY_MS - 1);
    expect(await sendReplica(harness, { replica })).toMatchObject({ status: 200 });
    await harness.send('DeleteObject', { key: 'key', query: { versionId: 'null' } });
    expect(await orderTimeInOtherBucket(harness)).toBe(nowMs);
  });

  it.each<[string, object]>([
    ['a position at the edge of the timed ones', { sequence: 2_048e12 }],
    ['a time after tomorrow', { lastModifiedMs: 2e14 }],
  ])('gets no position for a replica with %s', async (_, change) => {
    const harness = await lockedBucket();
    const replica = { ...originAt(harness.clock.wallMs()), ...change };
    expect(await sendReplica(harness, { replica })).toMatchObject({ code: 'PreconditionFailed' });
  });

  it.each<[string, object]>([
    ['an unknown attribute', { future: [[[]]] }],
    ['a prototype', { ['__proto__']: { storageClass: 'GLACIER' } }],
    ['an unknown field of the origin', { replica: { ...originAt(1.5e12), future: 1 } }],
    ['an unknown field of the retention', { retention: { mode: 'GOVERNANCE', untilMs: 1, a: 1 } }],
    ['the last time that a Date has', { replica: { ...originAt(1.5e12), completeMs: 8.64e15 } }],
    ['a horizon of its own', { replica: { ...originAt(4e12), horizonMs: 4e12 } }],
    ['a change in the future', { changed: { timeMs: 2e14, region: 'far' } }],
    ['copies that are to be made', { replication: { to: { rule: 'r', status: 'PENDING' } } }],
    ['an unknown storage class', { storageClass: 'constructor' }],
    ['a header that is never stored', { headers: { 'set-cookie': 'a=b' } }],
    ['a line end in a header', { headers: { 'content-type': 'a\r\nb' } }],
    ['too much metadata', { userMetadata: { a: 'x'.repeat(2_048) } }],
    ['half a character', { userMetadata: { a: '\ud800' } }],
    ['a reserved tag', { tags: { 'aws:x': '' } }],
    ['an ACL that is not one', { acl: '{"grants":[null]}' }],
  ])('is refused, and stores nothing, with %s', async (_, change) => {
    const harness = await lockedBucket();
    expect(await sendReplica(harness, change)).toMatchObject({ status: 400 });
    const listed = documentOf(await harness.send('ListObjectVersions', { bucket: BUCKET }));
    expect(texts(listed, 'Version', 'Key')).toEqual([]);
  });
});
