import { createHash } from 'node:crypto';

import type { Principal, RequestAccess } from '@azimuth/iam';
import { locateObject } from '@azimuth/objects';
import {
  BUCKET_OWNER,
  decodeReplicaHeader,
  encodeReplicaHeader,
  REPLICA_AHEAD_MS_MAX,
  REPLICA_HEADER,
} from '@azimuth/records';
import type { VersionHead } from '@azimuth/records';

import { BUCKET, documentOf, Harness, OWNER, STRANGER, text } from '../harness';
import type { Call, Reply } from '../harness';

const KEY = 'a key';
const ACCOUNT = 'arn:aws:iam::000000000001:user';

/** The destination's replication user, as whom the source region signs. */
const SENDER: Principal = { ...OWNER, kind: 'user', arn: `${ACCOUNT}/replication/from-one` };

async function region(name: string): Promise<Harness> {
  const harness = await Harness.create(3, name);
  await harness.bucket();
  await harness.setVersioning('enabled');
  return harness;
}

async function headOf({ context }: Harness, versionId: string | null): Promise<VersionHead> {
  const bucket = (await context.view.bucket(BUCKET))!;
  const { group, address } = locateObject(bucket, KEY, context);
  const args = { ...address, versionId, withBody: false };
  return (await context.metadata.queryIndex(group, 'GetVersion', args))!.head;
}

async function replicaOf(source: Harness, versionId: string | null = null): Promise<Call> {
  const header = encodeReplicaHeader(await headOf(source, versionId), 'one');
  return { key: KEY, principal: SENDER, headers: { [REPLICA_HEADER]: header } };
}

function headersOf({ status, headers }: Reply): Readonly<Record<string, string>> {
  expect(status).toBe(200);
  return headers;
}

describe('replicas from another region', () => {
  it('R-6: a replica has the id, times, tags, metadata and ETag of its source', async () => {
    const [one, two] = [await region('one'), await region('two')];
    two.clock.advance(3_600_000);
    const headers = {
      ...{ 'x-amz-meta-colour': 'blue', 'x-amz-tagging': 'team=red', 'cache-control': 'no-store' },
      ...{ 'x-amz-storage-class': 'STANDARD_IA' },
    };
    await one.put(KEY, 'text', { headers });
    headersOf(await two.put(KEY, 'text', await replicaOf(one)));

    const original = headersOf(await one.get(KEY));
    const copy = await two.get(KEY);
    expect(copy.bytes.toString()).toBe('text');
    expect(headersOf(copy)).toEqual({ ...original, 'x-amz-replication-status': 'REPLICA' });
    const tags = documentOf(await two.send('GetObjectTagging', { key: KEY }));
    expect(text(tags, 'TagSet', 'Tag', 'Value')).toBe('red');
  });

  it('R-20: a multipart upload becomes a replica with the same parts and ETag', async () => {
    const [one, two] = [await region('one'), await region('two')];
    const parts = [Buffer.alloc(5 * 1024 * 1024, 1), Buffer.from('end')];
    const upload = async (to: Harness, call: Call): Promise<Reply> => {
      const { principal = OWNER } = call;
      const begun = documentOf(await to.send('CreateMultipartUpload', call));
      const uploadId = text(begun, 'UploadId')!;
      let list = '';
      for (const [index, body] of parts.entries()) {
        const partNumber = String(index + 1);
        const query = { uploadId, partNumber };
        const { headers } = await to.send('UploadPart', { key: KEY, principal, query, body });
        list += `<Part><PartNumber>${partNumber}</PartNumber><ETag>${headers['etag']!}</ETag></Part>`;
      }
      const body = `<CompleteMultipartUpload>${list}</CompleteMultipartUpload>`;
      return to.send('CompleteMultipartUpload', { key: KEY, principal, query: { uploadId }, body });
    };
    await upload(one, { key: KEY });
    const call = await replicaOf(one);
    // The second upload is a retry after a lost response.
    for (let copy = 0; copy < 2; copy += 1) headersOf(await upload(two, call));
    const part = { query: { partNumber: '2' } };
    const { headers: original } = await one.get(KEY, part);
    const { headers: copy } = await two.get(KEY, part);
    expect(copy).toEqual({ ...original, 'x-amz-replication-status': 'REPLICA' });
    const versions = documentOf(await two.send('ListObjectVersions'));
    expect(versions.children.filter(({ name }) => name === 'Version')).toHaveLength(1);
  });

  it('R-17: a delete marker may arrive before its object', async () => {
    const [one, two] = [await region('one'), await region('two')];
    const { headers } = await one.put(KEY, 'text');
    const versionId = headers['x-amz-version-id']!;
    one.clock.advance(1);
    const marker = await one.send('DeleteObject', { key: KEY });
    const copy = await two.send('DeleteObject', await replicaOf(one));
    expect(copy).toEqual(marker);
    await two.put(KEY, 'text', await replicaOf(one, versionId));
    expect(await two.get(KEY)).toMatchObject({ code: 'NoSuchKey' });
    expect((await two.get(KEY, { query: { versionId } })).bytes.toString()).toBe('text');
  });

  const denied: RequestAccess = {
    isAllowed: (action) => Promise.resolve(!action.startsWith('s3:Replicate')),
    require: (action) =>
      action.startsWith('s3:Replicate') ? Promise.reject(new Error(action)) : Promise.resolve(),
  };

  it.each<[string, Partial<Call>]>([
    ['the root of the account', { principal: OWNER }],
    ['another user', { principal: { ...SENDER, arn: `${ACCOUNT}/from-one` } }],
    ['a deeper path', { principal: { ...SENDER, arn: `${ACCOUNT}/x/replication/from-one` } }],
    ['another account', { principal: { ...SENDER, canonicalId: STRANGER.canonicalId } }],
  ])('only a replication user may send replicas, and not %s', async (_, change) => {
    const [one, two] = [await region('one'), await region('two')];
    await one.put(KEY, 'text');
    const call = { ...(await replicaOf(one)), ...change };
    expect(await two.put(KEY, 'text', call)).toMatchObject({ code: 'AccessDenied' });
    for (const operation of ['DeleteObject', 'CreateMultipartUpload']) {
      expect(await two.send(operation, call)).toMatchObject({ code: 'AccessDenied' });
    }
    expect(await two.get(KEY)).toMatchObject({ code: 'NoSuchKey' });
  });

  it('R-21: a replication user needs the permission to replicate', async () => {
    const [one, two] = [await region('one'), await region('two')];
    await one.put(KEY, 'text');
    const call = { ...(await replicaOf(one)), access: denied };
    await expect(two.put(KEY, 'text', call)).rejects.toThrow('s3:ReplicateObject');
    await expect(two.send('DeleteObject', call)).rejects.toThrow('s3:ReplicateDelete');
  });

  it('R-15: a replica can belong to the owner of the bucket, if the user may decide that', async () => {
    const [one, two] = [await region('one'), await region('two')];
    const body =
      '<OwnershipControls><Rule><ObjectOwnership>ObjectWriter</ObjectOwnership></Rule>' +
      '</OwnershipControls>';
    const headers = { 'content-md5': createHash('md5').update(body).digest('base64') };
    await two.send('PutBucketOwnershipControls', { body, headers });
    await one.put(KEY, 'text');
    const copyOf = async (owner: string, access?: RequestAccess): Promise<string | null> => {
      const head = { ...(await headOf(one, null)), owner };
      const header = { [REPLICA_HEADER]: encodeReplicaHeader(head, 'one') };
      const call = { principal: SENDER, headers: header };
      headersOf(await two.put(KEY, 'text', access === undefined ? call : { ...call, access }));
      return (await headOf(two, null)).owner;
    };
    const access: RequestAccess = {
      isAllowed: () => Promise.resolve(true),
      require: (action) =>
        action.includes('Owner') ? Promise.reject(new Error(action)) : Promise.resolve(),
    };
    await expect(copyOf(BUCKET_OWNER, access)).rejects.toThrow(
      's3:ObjectOwnerOverrideToBucketOwner',
    );
    expect(await copyOf(BUCKET_OWNER)).toBe(OWNER.canonicalId);
    await one.put(KEY, 'text');
    expect(await copyOf(STRANGER.canonicalId, access)).toBe(STRANGER.canonicalId);
  });

  it('R-1: the bucket must have versioning', async () => {
    const [one, two] = [await region('one'), await region('two')];
    await one.put(KEY, 'text');
    await two.setVersioning('suspended');
    const reply = await two.put(KEY, 'text', await replicaOf(one));
    expect(reply).toMatchObject({
      code: 'InvalidBucketState',
      message: 'Destination bucket must have versioning enabled.',
    });
  });

  it('the bytes decide the size and the ETag, whatever the header says', async () => {
    const [one, two] = [await region('one'), await region('two')];
    await one.put(KEY, 'text');
    const head = await headOf(one, null);
    const forged = { ...head, sizeBytes: 1, key: 'other' };
    const decoded = decodeReplicaHeader(encodeReplicaHeader(forged, 'one'));
    expect(Object.keys(decoded!).sort()).toEqual(
      ['acl', 'headers', 'owner', 'replica', 'storageClass', 'tags', 'userMetadata'].sort(),
    );
    const headers = { [REPLICA_HEADER]: 'nonsense' };
    const reply = await two.put(KEY, 'text', { principal: SENDER, headers });
    expect(reply).toMatchObject({ code: 'InvalidArgument' });
  });

  async function putHeld(aheadMs: number, more = {}): Promise<Reply> {
    const [one, two] = [await region('one'), await Harness.create(3, 'two')];
    await two.send('CreateBucket', { headers: { 'x-amz-bucket-object-lock-enabled': 'true' } });
    await one.put(KEY, '');
    const changedMs = two.clock.wallMs() + aheadMs;
    const eventHold = { isOn: true, unit: 'Days', count: 1, changedMs } as const;
    const retention = { mode: 'GOVERNANCE', untilMs: 0, eventHold } as const;
    const header = encodeReplicaHeader({ ...(await headOf(one, null)), retention }, 'one');
    const headers = { [REPLICA_HEADER]: header, 'x-amz-checksum-crc32': 'AAAAAA==', ...more };
    return two.put(KEY, '', { principal: SENDER, headers });
  }

  it('O-32: an event hold from the future is refused, because it would outlast each release', async () => {
    expect(await putHeld(REPLICA_AHEAD_MS_MAX)).toMatchObject({ status: 200 });
    expect(await putHeld(REPLICA_AHEAD_MS_MAX + 1)).toMatchObject({
      message: 'The replica has invalid attributes: times',
    });
  });

  it.each([
    ['x-amz-object-lock-mode', 'GOVERNANCE'],
    ['x-amz-object-lock-event-hold', 'OFF'],
    ['x-amz-object-lock-legal-hold', 'OFF'],
  ])('O-33: a replica cannot show a policy another lock with %s', async (name, value) => {
    expect(await putHeld(0, { [name]: value })).toMatchObject({
      message: `${name} does not apply to this operation`,
    });
  });

  it('a list for another region has the attributes of all versions, and no other list has', async () => {
    const [one, two] = [await region('one'), await region('two')];
    await one.put(KEY, 'text', { headers: { 'x-amz-tagging': 'team=red' } });
    await two.put(KEY, 'text', await replicaOf(one));
    await two.put('written there', 'text');
    const list = (principal: Principal, headers = {}): Promise<Reply> =>
      two.send('ListObjectVersions', { principal, headers });
    const asked = { [REPLICA_HEADER]: 'list' };
    const page = (await list(SENDER, asked)).bytes.toString();
    const described = [...page.matchAll(/<AzimuthReplica>(.*?)</g)].map(([, value]) =>
      decodeReplicaHeader(value!),
    );
    const { versionId, sequence, lastModifiedMs } = await headOf(one, null);
    expect(described).toMatchObject([
      { tags: { team: 'red' }, replica: { region: 'one', versionId, sequence, lastModifiedMs } },
      { tags: {}, replica: { region: 'two' } },
    ]);
    expect((await list(SENDER)).bytes.toString()).not.toContain('AzimuthReplica');
    for (const principal of [OWNER, STRANGER]) {
      expect((await list(principal, asked)).status).toBe(403);
    }
  });
});

describe('replicas from a region whose clock was 30 days ahead', () => {
  const DAY_MS = 86_400_000;

  async function begin({ bucket = BUCKET, days = 30 } = {}) {
    const [one, two] = [await region('one'), await region('two')];
    const date = new Date(two.clock.wallMs() + days * DAY_MS).toISOString().slice(0, 10);
    await two.bucket('other');
    const { bucketId } = (await two.context.view.bucket(bucket))!;
    const horizon = { configuration: 'replica-horizon', document: JSON.stringify(date) };
    await two.metadata.root('SetBucketConfiguration', { name: bucket, bucketId, ...horizon });
    one.clock.advance(30 * DAY_MS);
    const copy = async (body: string, change = {}): Promise<number> => {
      await one.put(KEY, body);
      const header = encodeReplicaHeader({ ...(await headOf(one, null)), ...change }, 'one');
      const call = { principal: SENDER, headers: { [REPLICA_HEADER]: header } };
      return (await two.put(KEY, body, call)).status;
    };
    return { one, two, copy };
  }

  it('arrive up to the horizon of the bucket, with their ids and in order', async () => {
    const { one, two, copy } = await begin();
    const changed = { timeMs: one.clock.wallMs(), region: 'one' };
    expect(await copy('future-dated', { changed })).toBe(200);
    expect(await copy('inherited id', { lastModifiedMs: two.clock.wallMs() })).toBe(200);
    const { versionId, replica } = await headOf(two, null);
    expect(versionId).toBe((await headOf(one, null)).versionId);
    expect(replica).not.toHaveProperty('horizonMs');
    await one.send('DeleteObject', { key: KEY });
    await two.send('DeleteObject', await replicaOf(one));
    expect(await two.get(KEY)).toMatchObject({ status: 404 });
  });

  it.each([
    ['beyond the horizon', { days: 28 }],
    ['with the horizon of another bucket', { bucket: 'other' }],
  ])('are refused %s', async (_, options) => {
    const { copy } = await begin(options);
    expect(await copy('text')).toBe(412);
  });

  it('bring no recovery point from the future', async () => {
    const { one, copy } = await begin();
    expect(await copy('text', { completeMs: one.clock.wallMs() })).toBe(400);
  });
});
