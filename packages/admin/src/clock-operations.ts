/** The clock of the cluster. See docs/operations/clocks.md. */
import { indexGroupsOf, readReplicationBacklog } from '@azimuth/cluster-client';
import { replicationOf } from '@azimuth/s3-protocol';

import { listBuckets } from './buckets/bucket-records';
import { flag, writes } from './operation';
import type { Call } from './operation';

export const CLOCK_OPERATIONS = {
  /** With `yes`, confirms a wall clock jump as correct, so that data expires by the new time. */
  AcceptClock: writes({ yes: flag }, async (call, { yes }) => {
    const wallMs = Math.floor(call.clock.wallMs());
    if (yes) {
      await call.metadata.root('AcceptClock', { wallMs });
      await retryRefusedCopies(call);
    }
    return { wallMs, isAccepted: yes };
  }),
};

/**
 * Retries replications that failed as `SrcObjectNotEligible`. Release 1.0 failed versions that way
 * if their timestamps seemed to be in the future. Accepting a clock jump can make them valid.
 */
async function retryRefusedCopies({ metadata, view }: Call): Promise<void> {
  const indexGroups = indexGroupsOf(view.map());
  const buckets = (await listBuckets({ metadata })).filter((each) => replicationOf(each) !== null);
  for (const { name: bucket, bucketId } of buckets) {
    const { rules } = await readReplicationBacklog(metadata, { indexGroups, bucketId, rules: [] });
    if (rules.some(({ failed }) => 'SrcObjectNotEligible' in failed))
      await metadata.root('BeginBucketScan', { bucket, bucketId, purpose: 'replication-retry' });
  }
}
