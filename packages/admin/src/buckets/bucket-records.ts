import { indexGroupsOf, scanVersions } from '@azimuth/cluster-client';
import type { MetadataClient, VersionPage } from '@azimuth/cluster-client';
import { mapLimited, schedulerOf, StoreError, sumOf } from '@azimuth/common';
import type { BucketRecord, IndexQueries, IndexQueryName } from '@azimuth/records';
import type { BucketConfigurationName, BucketConfigurations } from '@azimuth/s3-protocol';

import { IN_TIME, PARALLEL_MAX, requireMap } from '../cluster-access';
import type { ClusterAccess } from '../cluster-access';

/** Most buckets and bytes per ListBuckets page, so that encoding one does not stall Raft. */
const PAGE = { limit: 1_000, lengthMax: 1024 * 1024 };

export interface WithMetadata {
  readonly metadata: MetadataClient;
}

export type ViewedCluster = WithMetadata & Pick<ClusterAccess, 'view'>;

/** Reads a bucket record from the root leader. @throws StoreError BUCKET_NOT_FOUND, UNAVAILABLE */
export async function bucketNamed({ metadata }: WithMetadata, name: string): Promise<BucketRecord> {
  const record = await metadata.queryRoot('GetBucket', { name }, IN_TIME);
  if (record === null) throw new StoreError('BUCKET_NOT_FOUND', { bucket: name });
  return record;
}

/**
 * Replaces a configuration of a bucket; null removes it.
 *
 * @throws StoreError PRECONDITION_FAILED with `ifUnchanged`, when the configuration has changed
 *   since the record was read
 */
export async function configureBucket<Name extends BucketConfigurationName>(
  { metadata }: WithMetadata,
  { name, bucketId, configurations }: BucketRecord,
  configuration: Name,
  value: BucketConfigurations[Name] | null,
  { ifUnchanged = false } = {},
): Promise<void> {
  await metadata.root('SetBucketConfiguration', {
    name,
    bucketId,
    configuration,
    document: value === null ? null : JSON.stringify(value),
    ...(ifUnchanged && { expected: configurations[configuration] ?? null }),
  });
}

/** Lists all buckets from the root leader, because the cached view may lag. */
export async function listBuckets({ metadata }: WithMetadata): Promise<readonly BucketRecord[]> {
  const all: BucketRecord[] = [];
  for (;;) {
    const args = { after: all.at(-1)?.name ?? null, prefix: '', ...PAGE };
    const { buckets, isTruncated } = await metadata.queryRoot('ListBuckets', args);
    all.push(...buckets);
    if (!isTruncated) return all;
  }
}

/** Maps all buckets in time slices, for work that parses their configurations. */
export function mapBuckets<Result>(
  { clock, view, signal }: Pick<ClusterAccess, 'clock' | 'view'> & { signal: AbortSignal },
  map: (bucket: BucketRecord) => Result,
): Promise<Result[]> {
  const task = schedulerOf(clock).background('operator', signal);
  return mapLimited([...view.buckets()], 1, (bucket) => task.run(() => map(bucket)));
}

/** Sends a query to all index groups, and returns their results. */
export async function queryIndexGroups<Name extends IndexQueryName>(
  cluster: Pick<ClusterAccess, 'metadata' | 'map'>,
  name: Name,
  args: IndexQueries[Name]['args'],
): Promise<readonly IndexQueries[Name]['result'][]> {
  const groups = indexGroupsOf(await requireMap(cluster));
  return mapLimited(groups, PARALLEL_MAX, (group) =>
    cluster.metadata.queryIndex(group, name, args),
  );
}

/** Returns a bucket's counter of versions and delete markers, which every write updates. */
export async function countStoredVersions(
  cluster: ClusterAccess,
  bucketId: string,
): Promise<number> {
  return sumOf(await queryIndexGroups(cluster, 'CountVersions', { bucketId }));
}

/** Yields the versions of a bucket in pages, by key, and the newest of a key first. */
export function versionPages(
  { metadata, view }: ViewedCluster,
  { bucketId }: BucketRecord,
): AsyncGenerator<VersionPage> {
  const scan = { indexGroups: indexGroupsOf(view.map()), bucketId, afterKey: null };
  return scanVersions(scan, (group, query) => metadata.queryIndex(group, 'ListVersions', query));
}
