import { hash, randomBytes } from 'node:crypto';

import type { ListObjectVersionsOutput, S3 } from '@aws-sdk/client-s3';
import { mapLimited } from '@azimuth/common';

const MARKER = 'a delete marker';

interface Written {
  /** The MD5 of the bytes and the tags, or {@link MARKER}. */
  readonly content: string;
  readonly isNull: boolean;
  readonly versionId: string | undefined;
}

/** Writes to a bucket, and records what it must then hold by S3's rules, without listing it. */
export class Ledger {
  readonly bucket: string;
  readonly #s3: S3;
  /** The versions of each key, newest first. */
  readonly #keys = new Map<string, Written[]>();
  #isVersioned = false;

  private constructor(s3: S3, bucket: string) {
    this.#s3 = s3;
    this.bucket = bucket;
  }

  static async create(s3: S3, bucket: string): Promise<Ledger> {
    await s3.createBucket({ Bucket: bucket });
    return new Ledger(s3, bucket);
  }

  async setVersioning(Status: 'Enabled' | 'Suspended'): Promise<void> {
    await this.#s3.putBucketVersioning({
      Bucket: this.bucket,
      VersioningConfiguration: { Status },
    });
    this.#isVersioned = Status === 'Enabled';
  }

  async put(Key: string, Body: Buffer = randomBytes(20), tag?: string): Promise<void> {
    const Tagging = tag === undefined ? undefined : `team=${encodeURIComponent(tag)}`;
    const { VersionId } = await this.#s3.putObject({ Bucket: this.bucket, Key, Body, Tagging });
    this.#record(Key, `${hash('md5', Body)} ${tag ?? ''}`, VersionId);
  }

  async putParts(Key: string, bodies: readonly Buffer[]): Promise<void> {
    const { UploadId } = await this.#s3.createMultipartUpload({ Bucket: this.bucket, Key });
    const upload = { Bucket: this.bucket, Key, UploadId };
    const Parts = await mapLimited(bodies, 1, async (Body, at) => {
      const { ETag } = await this.#s3.uploadPart({ ...upload, PartNumber: at + 1, Body });
      return { PartNumber: at + 1, ETag };
    });
    const done = await this.#s3.completeMultipartUpload({ ...upload, MultipartUpload: { Parts } });
    this.#record(Key, `${hash('md5', Buffer.concat(bodies))} `, done.VersionId);
  }

  async putMarker(Key: string): Promise<void> {
    this.#record(
      Key,
      MARKER,
      (await this.#s3.deleteObject({ Bucket: this.bucket, Key })).VersionId,
    );
  }

  /** Returns the keys whose history in Azimuth differs: in bytes, tags, order or version ids. */
  async differencesIn(azimuth: S3): Promise<string[]> {
    const listed = await versionsIn(azimuth, this.bucket);
    const keys = [...new Set([...this.#keys.keys(), ...listed.keys()])];
    const found = await mapLimited(keys, 8, async (Key) => {
      const [written = [], versions = []] = [this.#keys.get(Key), listed.get(Key)];
      const contents = await mapLimited(versions, 1, async ({ VersionId, isMarker }) =>
        isMarker ? MARKER : contentOf(azimuth, { Bucket: this.bucket, Key, VersionId }),
      );
      const isSame = written.every(
        ({ content, versionId }, at) =>
          content === contents[at] && [undefined, versions[at]?.VersionId].includes(versionId),
      );
      return isSame && written.length === versions.length ? [] : [Key];
    });
    return found.flat();
  }

  /** Returns the keys for which a GET in another bucket does not give the newest version. */
  async outdatedIn(s3: S3, Bucket: string): Promise<string[]> {
    const found = await mapLimited([...this.#keys], 8, async ([Key, [newest]]) => {
      const content = await contentOf(s3, { Bucket, Key }).catch((error: unknown) => {
        if ((error as Error).name === 'NoSuchKey') return MARKER;
        throw error;
      });
      return content === newest?.content ? [] : [Key];
    });
    return found.flat();
  }

  #record(key: string, content: string, versionId: string | undefined): void {
    const isNull = !this.#isVersioned;
    const kept = (this.#keys.get(key) ?? []).filter((each) => !(isNull && each.isNull));
    this.#keys.set(key, [{ content, isNull, versionId: isNull ? undefined : versionId }, ...kept]);
  }
}

async function contentOf(s3: S3, version: { Bucket: string; Key: string; VersionId?: string }) {
  const { Body, TagCount = 0 } = await s3.getObject(version);
  const digest = hash('md5', await Body!.transformToByteArray());
  const { TagSet = [] } = TagCount > 0 ? await s3.getObjectTagging(version) : {};
  return `${digest} ${TagSet.map(({ Value }) => Value).join()}`;
}

/** Lists all versions. The SDK separates delete markers, so only a latest one is in order. */
async function versionsIn(s3: S3, Bucket: string) {
  const keys = new Map<string, { VersionId: string; isMarker: boolean }[]>();
  for (let markers = {}; ;) {
    const page: ListObjectVersionsOutput = await s3.listObjectVersions({ Bucket, ...markers });
    for (const each of [...(page.Versions ?? []), ...(page.DeleteMarkers ?? [])]) {
      const version = { VersionId: each.VersionId!, isMarker: !('ETag' in each) };
      const others = keys.get(each.Key!) ?? [];
      keys.set(each.Key!, each.IsLatest === true ? [version, ...others] : [...others, version]);
    }
    if (page.IsTruncated !== true) return keys;
    markers = { KeyMarker: page.NextKeyMarker, VersionIdMarker: page.NextVersionIdMarker };
  }
}
