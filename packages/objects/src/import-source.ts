import type { RangeReader } from '@azimuth/cluster-client';
import type { BucketRecord, IndexQueries, ListObjectsResult, VersionHead } from '@azimuth/records';
import { isImporting } from '@azimuth/s3-protocol';

/** A key in a bucket. */
interface BucketKey {
  readonly bucket: BucketRecord;
  readonly key: string;
}

/** A version that has not arrived yet. */
export interface SourceVersion {
  readonly head: VersionHead;
  readonly body: null;
  readonly read: RangeReader;
}

/** The store that buckets are imported from. Each call throws S3Error ServiceUnavailable. */
export interface ImportSource {
  /**
   * Returns the version that a reader must get instead of `here`; null when the index is right.
   *
   * @param versionId null for the current version
   */
  find(
    at: BucketKey,
    { versionId, here }: { readonly versionId: string | null; readonly here: VersionHead | null },
    signal: AbortSignal,
  ): Promise<SourceVersion | null>;
  /** Returns all remaining objects, or more than `limit`, without the keys of clients. */
  list(
    bucket: BucketRecord,
    query: Omit<IndexQueries['ListObjects']['args'], 'bucketId'>,
    signal: AbortSignal,
  ): Promise<ListObjectsResult>;
  /** Imports all versions of a key now, so that a write can refer to them. */
  fetch(at: BucketKey): Promise<void>;
  /**
   * Like `fetch`, but only if the source has a `null` version that is newer than `here`.
   *
   * @param waitMs how long to wait for the copy before throwing S3Error SlowDown
   */
  fetchNullVersion(
    at: BucketKey,
    { here, waitMs }: { readonly here: VersionHead | null; readonly waitMs?: number | undefined },
    signal: AbortSignal,
  ): Promise<void>;
}

/** Undefined unless the bucket is being imported. */
export function sourceOf(
  bucket: BucketRecord,
  { importSource }: { readonly importSource?: ImportSource | undefined },
): ImportSource | undefined {
  return isImporting(bucket) ? importSource : undefined;
}
