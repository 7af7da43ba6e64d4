import { findScan, indexGroupsOf, scanVersions } from '@azimuth/cluster-client';
import type { ClusterView, MetadataClient, VersionPage } from '@azimuth/cluster-client';
import { hasCode, required } from '@azimuth/common';
import type { Clock, Throttle } from '@azimuth/common';
import type { BucketScan, ScanPurpose, ScanResult } from '@azimuth/records';

import type { Partition } from './job';

const SCANS_OF_ACCOUNT_MAX = 100;
/** A bucket scan's time slice. Afterwards it checkpoints and yields to the next scan. */
const TIME_SLICE_MS = 10_000;
const NO_VERSIONS: VersionPage = { versions: [], isKeyComplete: true };

interface ScanContext {
  readonly metadata: MetadataClient;
  readonly view: ClusterView;
  readonly clock: Clock;
  /** Throttles the scan, to leave most capacity to clients. */
  readonly throttle: Throttle;
  readonly signal: AbortSignal;
}

/** A job that visits all versions of a bucket, with its cursor in the root Raft group. */
export interface ScanJob<Purpose extends ScanPurpose, Context> {
  /**
   * Folds a page of versions into the result so far, which is null at first. Side effects must be
   * idempotent: after a crash, the pages since the last saved cursor are processed again.
   */
  add(
    result: ScanResult<Purpose> | null,
    page: VersionPage,
    context: Context,
    scan: BucketScan<Purpose>,
  ): ScanResult<Purpose> | Promise<ScanResult<Purpose>>;
  /** Returns false to pause the walk over the bucket's versions. Checked between keys. */
  mayContinue?(context: Context, scan: BucketScan<Purpose>): Promise<boolean>;
}

/** For each running bucket scan that `jobs` handles, returns a task to advance it for a while. */
export function runningScans<Context extends ScanContext>(
  context: Context,
  jobs: { readonly [Purpose in ScanPurpose]?: ScanJob<Purpose, Context> },
): Promise<readonly Partition[]> {
  return scanPartitions(context, Object.keys(jobs) as ScanPurpose[], (scan, signal) => {
    const job: ScanJob<ScanPurpose, Context> = required(jobs[scan.purpose], 'job');
    return runTimeSlice({ ...context, signal }, scan, job);
  });
}

/** Returns one work item for each running bucket scan with one of these purposes. */
export async function scanPartitions<Purpose extends ScanPurpose>(
  context: Pick<ScanContext, 'metadata' | 'view' | 'signal'>,
  purposes: readonly Purpose[],
  resume: (scan: BucketScan<Purpose>, signal: AbortSignal) => Promise<void>,
): Promise<readonly Partition[]> {
  const { metadata, view } = context;
  const query = { limit: SCANS_OF_ACCOUNT_MAX, purposes };
  const scans = await metadata.queryRoot('ListBucketScans', query, { signal: context.signal });
  return (scans as readonly BucketScan<Purpose>[]).map(({ bucket, bucketId, purpose }) => ({
    id: `${bucketId}/${purpose}`,
    account: view.knownBucket(bucket)?.owner ?? '',
    async run(signal) {
      // Reread the scan, which may have advanced or finished since it was listed.
      const scan = await findScan(metadata, { bucketId, purpose }, { signal });
      if (scan?.finishedMs !== null) return;
      await resume(scan, signal).catch((error: unknown) => {
        // Ignore NOT_FOUND: it means that the bucket was deleted, and the scan with it.
        if (!hasCode(error, 'NOT_FOUND')) throw error;
      });
    },
  }));
}

/**
 * Continues a scan of a bucket's versions for a limited time. Its cursor and results are saved
 * together at the end, between two keys, so a repeat after a crash counts no version twice.
 */
export async function runTimeSlice<Purpose extends ScanPurpose, Context extends ScanContext>(
  context: Context,
  scan: BucketScan<Purpose>,
  job: ScanJob<Purpose, Context>,
): Promise<void> {
  const { clock, metadata, view, throttle, signal } = context;
  const { bucketId, purpose, revision } = scan;
  const mayContinue = async (): Promise<boolean> =>
    (await job.mayContinue?.(context, scan)) ?? true;
  if (!(await mayContinue())) return;
  const indexGroups = indexGroupsOf(view.map());
  const endMs = clock.monotonicMs() + TIME_SLICE_MS;
  let { afterKey, result } = scan;
  let isFinished = true;
  const pages = scanVersions({ indexGroups, bucketId, afterKey }, (group, query) =>
    throttle.run(() => metadata.queryIndex(group, 'ListVersions', query, { signal }), signal),
  );
  for await (const page of pages) {
    result = await job.add(result, page, context, scan);
    afterKey = page.versions.at(-1)?.key ?? afterKey;
    if (!page.isKeyComplete || (clock.monotonicMs() < endMs && (await mayContinue()))) continue;
    isFinished = false;
    break;
  }
  result ??= await job.add(result, NO_VERSIONS, context, scan);
  const progress = { bucketId, purpose, revision, afterKey, result, isFinished };
  await metadata.root('SaveBucketScan', progress, { signal });
}
