import type { RangeReader } from '@azimuth/cluster-client';
import type { BucketRecord, IndexQueries, ListObjectsResult, VersionHead } from '@azimuth/records';
import { isImporting } from '@azimuth/s3-protocol';

interface BucketKey {
  readonly bucket: BucketRecord;
  readonly key: string;
}

export interface SourceVersion {
  readonly head: VersionHead;
  readonly body: null;
  readonly read: RangeReader;
}

/** The store that buckets are imported from. Any call may throw S3Error ServiceUnavailable. */
export interface ImportSource {
  /**
   * Returns the import source's version of a key if it supersedes ours (`here`), or else null.
   * @param versionId null for the current version
   */
  find(
    at: BucketKey,
    { versionId, here }: { readonly versionId: string | null; readonly here: VersionHead | null },
    signal: AbortSignal,
  ): Promise<SourceVersion | null>;
  /**
   * Lists the objects in the store being imported, except keys that clients have written in this
   * cluster. Reads pages until it has more than `query.limit` entries, or the listing ends.
   */
  list(
    bucket: BucketRecord,
    query: Omit<IndexQueries['ListObjects']['args'], 'bucketId'>,
    signal: AbortSignal,
  ): Promise<ListObjectsResult>;
  /** Imports all versions of a key now, so that a write can refer to them. */
  fetch(at: BucketKey): Promise<void>;
  /**
   * Imports a key now, if the old store's version with id `null` is newer than ours (`here`).
   * @param waitMs how long to wait for the copy before throwing S3Error SlowDown
   */
  fetchNullVersion(
    at: BucketKey,
    { here, waitMs }: { readonly here: VersionHead | null; readonly waitMs?: number | undefined },
    signal: AbortSignal,
  ): Promise<void>;
}

/** Returns the import source if the bucket is being imported, or else undefined. */
export function sourceOf(
  bucket: BucketRecord,
  { importSource }: { readonly importSource?: ImportSource | undefined },
): ImportSource | undefined {
  return isImporting(bucket) ? importSource : undefined;
}
