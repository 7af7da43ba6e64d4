import {
  DeleteObjectCommand,
  PutObjectAclCommand,
  PutObjectCommand,
  PutObjectTaggingCommand,
} from '@aws-sdk/client-s3';
import type { PutObjectCommandInput } from '@aws-sdk/client-s3';
import { seededRandom, systemClock, systemNetwork } from '@azimuth/common';

import { AzimuthDestination } from '../../src/destination/azimuth-destination';
import { BUCKET, expectCopy, Region } from './region';
import type { StoredVersion } from './region';

const Key = 'a key/with (signs) ü+';
const { signal } = new AbortController();

let one: Region;
let two: Region;
let destination: AzimuthDestination;

beforeEach(async () => {
  [one, two] = [await Region.start(), await Region.start()];
  destination = new AzimuthDestination(await two.target('azimuth'), {
    network: systemNetwork,
    clock: systemClock,
  });
});

afterEach(async () => {
  destination.close();
  await Promise.all([one.close(), two.close()]);
});

async function put(input: Partial<PutObjectCommandInput> = {}): Promise<StoredVersion> {
  await one.s3.send(new PutObjectCommand({ Bucket: BUCKET, Key, Body: 'text', ...input }));
  return one.version(Key);
}

async function tag(region: Region, Value: string, VersionId?: string): Promise<void> {
  const Tagging = { TagSet: [{ Key: 'colour', Value }] };
  const input = { Bucket: BUCKET, Key, Tagging, ...(VersionId === undefined ? {} : { VersionId }) };
  await region.s3.send(new PutObjectTaggingCommand(input));
}

function copy(version: StoredVersion): Promise<null> {
  return destination.putVersion(version.head, one.contentOf(version), signal);
}

describe('copies to another Azimuth region', () => {
  it.each<[string, Partial<PutObjectCommandInput>]>([
    ['a text', {}],
    ['an empty object', { Body: Buffer.alloc(0) }],
    ['a large object', { Body: Buffer.alloc(300_000, 'text') }],
    ['a SHA-256 checksum', { ChecksumAlgorithm: 'SHA256' }],
    [
      'attributes',
      {
        Metadata: { colour: 'blue  and red' },
        Tagging: 'team=red',
        CacheControl: 'no-store',
        StorageClass: 'STANDARD_IA',
      },
    ],
  ])('R-6: %s is the same there', async (_, input) => {
    const version = await put(input);
    await copy(version);
    await expectCopy([one, two], version);
    // a repetition changes nothing.
    await copy(version);
    await expectCopy([one, two], version);
  });

  it('names the horizon that a future-dated version needs', async () => {
    const version = await put();
    const dated = (lastModifiedMs: number) =>
      copy({ ...version, head: { ...version.head, lastModifiedMs } });
    await expect(dated(Date.parse('2090-01-02T12:00Z'))).rejects.toThrow(
      'version DstNeedsHorizon:2090-01-02',
    );
    await dated(systemClock.wallMs() + 3_600_000);
  });

  it('R-6: all attributes can be as long as they may be', async () => {
    await two.useAcls();
    const random = seededRandom(20_261_224);
    const letters = (length: number): string =>
      random.bytes(length).toString('base64').slice(0, length);
    const { head, body } = await put();
    const tags = Array.from({ length: 10 }, () => [letters(128), letters(256)]);
    const grants = Array.from({ length: 100 }, () => ({
      grantee: { type: 'canonical-user', canonicalId: random.bytes(32).toString('hex') },
      permission: 'FULL_CONTROL',
    }));
    const attributes = {
      userMetadata: { notes: letters(2_000) },
      tags: Object.fromEntries(tags) as Record<string, string>,
      acl: JSON.stringify({ grants }),
    };
    const version = { head: { ...head, ...attributes }, body };
    await copy(version);
    await expectCopy([one, two], version);
  });

  it('R-17: a marker may arrive before the version that it hides', async () => {
    const version = await put();
    await one.s3.send(new DeleteObjectCommand({ Bucket: BUCKET, Key }));
    const marker = await one.version(Key);
    for (let time = 0; time < 2; time += 1) await destination.putMarker(marker.head, signal);
    await copy(version);
    await expectCopy([one, two], marker);
    await expectCopy([one, two], version);
    expect((await two.version(Key)).head.isDeleteMarker).toBe(true);
  });

  it('R-17: the last version with the id `null` stays', async () => {
    await one.setVersioning('Suspended');
    const versions = [await put({ Body: 'old' }), await put({ Body: 'new' })];
    for (const version of [...versions].reverse()) await copy(version);
    await expectCopy([one, two], versions[1]!);
    expect(await destination.putAttributes(versions[0]!.head, signal)).toBe(false);
    expect(await destination.putAttributes(versions[1]!.head, signal)).toBe(true);
  });

  it('V-23: tags and ACL follow, and the later change stays', async () => {
    await Promise.all([one.useAcls(), two.useAcls()]);
    const { head } = await put();
    expect(await destination.putAttributes(head, signal)).toBe(false);
    await copy(await one.version(Key));
    expect(await destination.putAttributes(head, signal)).toBe(true);
    await expectCopy([one, two], await one.version(Key));

    await tag(one, 'red');
    const GrantRead = `id=${head.owner}`;
    await one.s3.send(new PutObjectAclCommand({ Bucket: BUCKET, Key, GrantRead }));
    const changed = await one.version(Key);
    expect(await destination.putAttributes(changed.head, signal)).toBe(true);
    await expectCopy([one, two], changed);

    await tag(two, 'green');
    await destination.putAttributes(changed.head, signal);
    expect((await two.version(Key)).head.tags).toEqual({ colour: 'green' });
  });

  it('V-23: a repeated copy brings the tags that were changed after the first attempt', async () => {
    await copy(await put());
    await tag(one, 'red');
    const changed = await one.version(Key);
    await copy(changed);
    await expectCopy([one, two], changed);
  });
});
