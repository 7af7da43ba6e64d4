import {
  GetObjectTaggingCommand,
  HeadObjectCommand,
  ListMultipartUploadsCommand,
  PutObjectCommand,
  PutObjectTaggingCommand,
} from '@aws-sdk/client-s3';
import type { HeadObjectCommandOutput } from '@aws-sdk/client-s3';
import { systemClock, systemNetwork } from '@azimuth/common';

import type { Destination } from '../../src/destination/destination';
import { openDestination } from '../../src/destination/open-destination';
import { BUCKET, Region } from './region';
import type { StoredVersion } from './region';

const Key = 'a key/with (signs) ü+';
const { signal } = new AbortController();

let one: Region;
let two: Region;
let destination: Destination;

beforeEach(async () => {
  [one, two] = [await Region.start(), await Region.start()];
  destination = openDestination(await two.target('s3'), {
    network: systemNetwork,
    clock: systemClock,
  });
});

afterEach(async () => {
  destination.close();
  await Promise.all([one.close(), two.close()]);
});

async function put(Body: string): Promise<StoredVersion> {
  const attributes = {
    ...{ ContentType: 'text/plain', CacheControl: 'no-store', Tagging: 'team=a%20%2B%20b' },
    Metadata: { colour: 'blue' },
  };
  await one.s3.send(new PutObjectCommand({ Bucket: BUCKET, Key, Body, ...attributes }));
  return one.version(Key);
}

function copy(version: StoredVersion): Promise<string | null> {
  return destination.putVersion(version.head, one.contentOf(version), signal);
}

async function tag(Value: string): Promise<StoredVersion> {
  const Tagging = { TagSet: [{ Key: 'a/b', Value }] };
  await one.s3.send(new PutObjectTaggingCommand({ Bucket: BUCKET, Key, Tagging }));
  return one.version(Key);
}

async function tagsOf(VersionId: string): Promise<readonly (string | undefined)[]> {
  const input = { Bucket: BUCKET, Key, VersionId };
  const { TagSet = [] } = await two.s3.send(new GetObjectTaggingCommand(input));
  return TagSet.map(({ Value }) => Value);
}

/** What a client sees, without the fields that are the other store's own. */
async function seen(region: Region): Promise<Partial<HeadObjectCommandOutput>> {
  const response = await region.s3.send(new HeadObjectCommand({ Bucket: BUCKET, Key }));
  const { ETag, ContentLength, ContentType, CacheControl, Metadata } = response;
  return { ETag, ContentLength, ContentType, CacheControl, Metadata };
}

describe('copies to another S3 store', () => {
  it('have the bytes, metadata and tags, and name their source', async () => {
    const version = await put('text');
    await copy(version);
    const { versionId } = version.head;
    const original = await seen(one);
    const Metadata = { ...original.Metadata, 'azimuth-version-id': versionId };
    expect(await seen(two)).toEqual({ ...original, Metadata });
    const copied = await two.version(Key);
    expect(copied.head.versionId).not.toBe(versionId);
    expect(await tagsOf(copied.head.versionId)).toEqual(['a + b']);
    await destination.putMarker(version.head, signal);
    expect((await two.version(Key)).head.isDeleteMarker).toBe(true);
  });

  it.each([1_950, 2_030, 2_048])('keep %i bytes of user metadata', async (sizeBytes) => {
    const Metadata = { a: 'x'.repeat(sizeBytes - 1) };
    await one.s3.send(new PutObjectCommand({ Bucket: BUCKET, Key, Body: 'text', Metadata }));
    await copy(await one.version(Key));
    expect((await seen(two)).Metadata).toMatchObject(Metadata);
  });

  it('get new tags, also when they are not the current version', async () => {
    await copy(await put('text'));
    const first = await two.version(Key);
    // The same bytes again, in a version that was not copied.
    const { head } = await put('text');
    expect(await destination.putAttributes(head, signal)).toBe(false);
    const copyIds = [(await copy(await one.version(Key)))!];
    const replication = { [BUCKET]: { rule: 'r', status: 'PENDING', copyIds } } as const;
    const second = await two.version(Key);
    const changed = await tag('c = d');
    await copy(await put('other'));
    expect(await destination.putAttributes({ ...changed.head, replication }, signal)).toBe(true);
    expect(await tagsOf(second.head.versionId)).toEqual(['c = d']);
    expect(await tagsOf(first.head.versionId)).toEqual(['a + b']);
  });

  it('R-20: have the parts and the ETag of their source', async () => {
    const version = await one.putInParts(Key, 'SHA256');
    await copy(version);
    const copied = await two.version(Key);
    expect(copied.head).toMatchObject({ etag: version.head.etag, checksum: version.head.checksum });
    expect(copied.body?.parts).toEqual(version.body?.parts);
  });

  it('leave no upload behind when they fail', async () => {
    const version = await one.putInParts(Key);
    const read = () => ({ readInto: () => Promise.reject(new Error('cut')) });
    const content = { parts: version.body?.parts ?? null, read };
    await expect(destination.putVersion(version.head, content, signal)).rejects.toThrow('cut');
    const { Uploads = [] } = await two.s3.send(new ListMultipartUploadsCommand({ Bucket: BUCKET }));
    expect(Uploads).toEqual([]);
  });

  it('R-1: need a bucket with versioning', async () => {
    await destination.check(signal);
    await two.setVersioning('Suspended');
    const failure = { scope: 'bucket', reason: 'DstBucketUnversioned' };
    await expect(destination.check(signal)).rejects.toMatchObject(failure);
    const version = await put('text');
    await expect(copy(version)).rejects.toMatchObject(failure);
    await expect(destination.putMarker(version.head, signal)).rejects.toMatchObject(failure);
    expect((await two.version(Key)).head.isDeleteMarker).toBe(false);
    await expect(copy(await one.putInParts(Key))).rejects.toMatchObject(failure);
  });
});

it('signs user metadata that ends with the byte 0xA0', async () => {
  const { head, body } = await put('text');
  const userMetadata = { name: Buffer.from('voilà').toString('latin1') };
  await copy({ head: { ...head, userMetadata }, body });
  expect((await two.version(Key)).head.userMetadata).toMatchObject(userMetadata);
});
