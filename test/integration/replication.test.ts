/** Two real regions on this machine, with a bucket that is in both. */
import {
  CompleteMultipartUploadCommand,
  CreateMultipartUploadCommand,
  DeleteBucketReplicationCommand,
  DeleteObjectCommand,
  GetObjectCommand,
  GetObjectTaggingCommand,
  HeadObjectCommand,
  ListObjectVersionsCommand,
  PutBucketVersioningCommand,
  PutObjectCommand,
  PutObjectTaggingCommand,
  UploadPartCommand,
} from '@aws-sdk/client-s3';
import type { S3Client } from '@aws-sdk/client-s3';

import { soon } from '../chaos/eventually';
import { sha256 } from '../chaos/workload';
import { MIRRORED, startTwoRegions } from '../regions/two-regions';
import type { TwoRegions } from '../regions/two-regions';

const PART_BYTES = 5 * 1024 * 1024;
const ARRIVAL_MS_MAX = 30_000;

/** The fields of a version that must be equal in both regions. */
interface ComparedVersion {
  readonly key: string;
  readonly versionId: string;
  readonly isLatest: boolean;
  readonly lastModified: string;
  readonly etag: string | null;
  readonly tags: unknown;
  readonly partsCount: number | null;
  readonly sha256: string | null;
}

let pair: TwoRegions;
let clients: readonly S3Client[];

function setVersioning(client: S3Client, Status: 'Enabled' | 'Suspended') {
  const VersioningConfiguration = { Status };
  return client.send(new PutBucketVersioningCommand({ Bucket: MIRRORED, VersioningConfiguration }));
}

beforeAll(async () => {
  pair = await startTwoRegions(['--zones', '1', '--storage-per-zone', '2']);
  clients = pair.regions.map(({ client }) => client);
}, 180_000);

afterAll(() => pair.stop(), 60_000);

async function statusIn(client: S3Client, Key: string): Promise<string | undefined> {
  return (await client.send(new HeadObjectCommand({ Bucket: MIRRORED, Key }))).ReplicationStatus;
}

async function uploadInParts(client: S3Client, Key: string): Promise<void> {
  const at = { Bucket: MIRRORED, Key };
  const { UploadId } = await client.send(new CreateMultipartUploadCommand(at));
  const Parts = [];
  for (const [index, size] of [PART_BYTES, 1_000].entries()) {
    const part = { ...at, UploadId, PartNumber: index + 1 };
    const Body = Buffer.alloc(size, index + 1);
    const { ETag } = await client.send(new UploadPartCommand({ ...part, Body }));
    Parts.push({ ETag, PartNumber: index + 1 });
  }
  const MultipartUpload = { Parts };
  await client.send(new CompleteMultipartUploadCommand({ ...at, UploadId, MultipartUpload }));
}

async function versionsIn(client: S3Client): Promise<readonly ComparedVersion[]> {
  const { Versions = [], DeleteMarkers = [] } = await client.send(
    new ListObjectVersionsCommand({ Bucket: MIRRORED }),
  );
  const markers = DeleteMarkers.map((marker) => ({ ...marker, ETag: null }));
  const found = [...Versions, ...markers].map(async (version): Promise<ComparedVersion> => {
    const { Key, VersionId, ETag = null, IsLatest, LastModified } = version;
    const plain = {
      key: Key!,
      versionId: VersionId!,
      isLatest: IsLatest!,
      lastModified: LastModified!.toISOString(),
      etag: ETag,
    };
    if (ETag === null) return { ...plain, tags: null, partsCount: null, sha256: null };
    const at = { Bucket: MIRRORED, Key, VersionId };
    const { TagSet } = await client.send(new GetObjectTaggingCommand(at));
    const { PartsCount = null } = await client.send(
      new HeadObjectCommand({ ...at, PartNumber: 1 }),
    );
    const { Body } = await client.send(new GetObjectCommand(at));
    const bytes = await Body!.transformToByteArray();
    return { ...plain, tags: TagSet, partsCount: PartsCount, sha256: sha256(bytes) };
  });
  return Promise.all(found);
}

it('R-6: versions, markers, tags and parts arrive with the same ids, times and ETags', async () => {
  const [source, copy] = clients as [S3Client, S3Client];
  const put = (Key: string, Body: string | Buffer, Tagging?: string) =>
    source.send(new PutObjectCommand({ Bucket: MIRRORED, Key, Body, Tagging }));
  await put('small', 'one', 'colour=red');
  await put('small', 'two');
  await put('large', Buffer.alloc(3_000_000, 'x'));
  await put('deleted', 'gone');
  await source.send(new DeleteObjectCommand({ Bucket: MIRRORED, Key: 'deleted' }));
  await uploadInParts(source, 'parts');
  const TagSet = [{ Key: 'changed', Value: 'later' }];
  await source.send(
    new PutObjectTaggingCommand({ Bucket: MIRRORED, Key: 'small', Tagging: { TagSet } }),
  );
  const expected = await versionsIn(source);
  expect(expected).toHaveLength(6);
  await soon(ARRIVAL_MS_MAX, async () => expect(await versionsIn(copy)).toEqual(expected));
  await soon(ARRIVAL_MS_MAX, async () => expect(await statusIn(source, 'small')).toBe('COMPLETED'));
  expect(await statusIn(copy, 'small')).toBe('REPLICA');
}, 90_000);

it('R-9: tags that somebody changes in the other region come back', async () => {
  const [source, copy] = clients as [S3Client, S3Client];
  const at = { Bucket: MIRRORED, Key: 'large' };
  const TagSet = [{ Key: 'changed', Value: 'there' }];
  await copy.send(new PutObjectTaggingCommand({ ...at, Tagging: { TagSet } }));
  await soon(ARRIVAL_MS_MAX, async () => {
    expect((await source.send(new GetObjectTaggingCommand(at))).TagSet).toEqual(TagSet);
  });
  await soon(ARRIVAL_MS_MAX, async () => expect(await statusIn(copy, 'large')).toBe('REPLICA'));
}, 90_000);

it('R-1: a version fails while the destination has no versioning, and arrives afterwards', async () => {
  const [source, copy] = clients as [S3Client, S3Client];
  // S3 does not suspend versioning while a bucket has replication rules.
  await copy.send(new DeleteBucketReplicationCommand({ Bucket: MIRRORED }));
  await setVersioning(copy, 'Suspended');
  await source.send(new PutObjectCommand({ Bucket: MIRRORED, Key: 'late', Body: 'x' }));
  await soon(ARRIVAL_MS_MAX, async () => expect(await statusIn(source, 'late')).toBe('FAILED'));
  await setVersioning(copy, 'Enabled');
  await soon(ARRIVAL_MS_MAX, async () => expect(await statusIn(source, 'late')).toBe('COMPLETED'));
  expect(await statusIn(copy, 'late')).toBe('REPLICA');
}, 90_000);
