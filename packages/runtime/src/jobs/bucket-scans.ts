import { findScan, indexGroupsOf, scanVersions } from '@azimuth/cluster-client';
import type { ClusterView, MetadataClient, VersionPage } from '@azimuth/cluster-client';
import { hasCode, required } from '@azimuth/common';
import type { Clock, Throttle } from '@azimuth/common';
import type { BucketScan, ScanPurpose, ScanResult } from '@azimuth/records';

import type { Partition } from './job';

const SCANS_OF_ACCOUNT_MAX = 100;
/** After this time, a scan stores its progress and the next one gets its turn. */
const TURN_MS = 10_000;
const NO_VERSIONS: VersionPage = { versions: [], isKeyComplete: true };

interface ScanContext {
  readonly metadata: MetadataClient;
  readonly view: ClusterView;
  readonly clock: Clock;
  /** Leaves most of the time to clients. */
  readonly throttle: Throttle;
  readonly signal: AbortSignal;
}

/** Work on all versions of a bucket, with a cursor in the root group. */
export interface ScanJob<Purpose extends ScanPurpose, Context> {
  /**
   * Handles some versions. Takes the result for all versions before them, which is null the first
   * time, and returns the new one. Its effects must be repeatable, because the next owner repeats
   * the last turn of one that died.
   */
  add(
    result: ScanResult<Purpose> | null,
    page: VersionPage,
    context: Context,
    scan: BucketScan<Purpose>,
  ): ScanResult<Purpose> | Promise<ScanResult<Purpose>>;
  /** False while the scan must wait for others. */
  mayGoOn?(context: Context, scan: BucketScan<Purpose>): Promise<boolean>;
}

/** Lists one turn for each running scan that has a job. */
export function runningScans<Context extends ScanContext>(
  context: Context,
  jobs: { readonly [Purpose in ScanPurpose]?: ScanJob<Purpose, Context> },
): Promise<readonly Partition[]> {
  return scanPartitions(context, Object.keys(jobs) as ScanPurpose[], (scan, signal) => {
    const job: ScanJob<ScanPurpose, Context> = required(jobs[scan.purpose], 'job');
    return takeTurn({ ...context, signal }, scan, job);
  });
}

/** Lists a partition for each running scan with one of these purposes. */
export async function scanPartitions<Purpose extends ScanPurpose>(
  context: Pick<ScanContext, 'metadata' | 'view' | 'signal'>,
  purposes: readonly Purpose[],
  goOn: (scan: BucketScan<Purpose>, signal: AbortSignal) => Promise<void>,
): Promise<readonly Partition[]> {
  const { metadata, view } = context;
  const query = { limit: SCANS_OF_ACCOUNT_MAX, purposes };
  const scans = await metadata.queryRoot('ListBucketScans', query, { signal: context.signal });
  return (scans as readonly BucketScan<Purpose>[]).map(({ bucket, bucketId, purpose }) => ({
    id: `${bucketId}/${purpose}`,
    account: view.knownBucket(bucket)?.owner ?? '',
    async run(signal) {
      // The last turn may have ended since the list was made.
      const scan = await findScan(metadata, { bucketId, purpose }, { signal });
      if (scan?.finishedMs !== null) return;
      await goOn(scan, signal).catch((error: unknown) => {
        // The bucket was deleted, and the scan with it.
        if (!hasCode(error, 'NOT_FOUND')) throw error;
      });
    },
  }));
}

/**
 * Continues a scan until it ends or its time is over. The progress is stored only at the end of the
 * turn, and only between two keys. So when a process dies, the versions of its last turn are not in
 * the result, and the next owner adds them once. For their order, see `scanVersions`.
 */
export async function takeTurn<Purpose extends ScanPurpose, Context extends ScanContext>(
  context: Context,
  scan: BucketScan<Purpose>,
  job: ScanJob<Purpose, Context>,
): Promise<void> {
  const { clock, metadata, view, throttle, signal } = context;
  const { bucketId, purpose, revision } = scan;
  const mayGoOn = async (): Promise<boolean> => (await job.mayGoOn?.(context, scan)) ?? true;
  if (!(await mayGoOn())) return;
  const indexGroups = indexGroupsOf(view.map());
  const endMs = clock.monotonicMs() + TURN_MS;
  let { afterKey, result } = scan;
  let isFinished = true;
  const pages = scanVersions({ indexGroups, bucketId, afterKey }, (group, query) =>
    throttle.run(() => metadata.queryIndex(group, 'ListVersions', query, { signal }), signal),
  );
  for await (const page of pages) {
    result = await job.add(result, page, context, scan);
    afterKey = page.versions.at(-1)?.key ?? afterKey;
    if (!page.isKeyComplete || (clock.monotonicMs() < endMs && (await mayGoOn()))) continue;
    isFinished = false;
    break;
  }
  // A bucket without versions has a result too.
  result ??= await job.add(result, NO_VERSIONS, context, scan);
  const progress = { bucketId, purpose, revision, afterKey, result, isFinished };
  await metadata.root('SaveBucketScan', progress, { signal });
}
