import { indexGroupsOf } from '@azimuth/cluster-client';
import { invalidArgument } from '@azimuth/common';
import { hasApplyVersion } from '@azimuth/records';
import { replicationOf } from '@azimuth/s3-protocol';
import * as z from 'zod';

import { bucketNamed, configureBucket } from '../buckets/bucket-records';
import { scanBucket } from '../buckets/scan-bucket';
import { reads, text, timeLimitSeconds, writes } from '../operation';
import type { Call, Fields } from '../operation';
import type { Verdict, VersionVerdict } from './compare-versions';
import { CopyRepair } from './repair-copies';
import { replicationReports } from './replication-status';
import { destinationsOf, verifyCopies } from './verify-copies';

const REQUEST = { bucket: text, timeLimitSeconds };
/** Selects the replicas to compare with their source bucket. Default: all destinations. */
const COMPARED = { bucket: text, destination: text.optional() };

/** The first state machine version that can accept replicated objects dated in the future. */
const HORIZON_APPLY_VERSION = 28;
/**
 * The date up to which an operator accepts future-dated replicas, from a source whose clock ran
 * ahead. It must be before 2100, because version sequence numbers derive from the timestamp, and
 * exceed the safe integer range in 2109.
 */
const horizonDay = z.iso.date().refine((day) => day < '2100', 'a date before 2100');

/** The comparison results that mean that a replica is, or may be, missing or wrong. */
const FAULTS: readonly Verdict[] = [
  'pending',
  'failed',
  'missing',
  'different',
  'outdated',
  'unverified',
];

export interface ComparisonTotals {
  /** True when no replica is pending, failed, missing, different, outdated or unverified. */
  readonly isEqual: boolean;
  /** How many versions were requeued for replication; undefined if the call only reports. */
  readonly requested: number | undefined;
  readonly versions: Partial<Record<Verdict, number>>;
}

/** A call that streams the versions without a verified, equal replica, followed by totals. */
type Comparison = Call<{ readonly destination: string } & (VersionVerdict | ComparisonTotals)>;

export const REPLICATION_OPERATIONS = {
  GetReplicationStatus: reads(
    { bucket: text.optional() },
    ({ metadata, view, clock }, { bucket }) =>
      replicationReports(
        { metadata, indexGroups: indexGroupsOf(view.map()) },
        bucket,
        clock.wallMs(),
      ),
  ),
  /** Queues replication of the versions that predate the rules. */
  BackfillCopies: writes(REQUEST, (call, input) => request(call, input, 'replication-backfill')),
  RetryCopies: writes(REQUEST, (call, input) => request(call, input, 'replication-retry')),
  /** Lets a bucket accept future-dated replicas up to the end of `day` (UTC). */
  SetReplicaHorizon: writes({ bucket: text, day: horizonDay }, async (call, { bucket, day }) => {
    if (!hasApplyVersion(call.view.map().settings, HORIZON_APPLY_VERSION))
      throw invalidArgument(
        'some metadata nodes still run an older release',
        'finish the upgrade first',
      );
    await configureBucket(call, await bucketNamed(call, bucket), 'replica-horizon', day);
  }),
  VerifyCopies: reads(COMPARED, (call: Comparison, input) => compare(call, input, false)),
  RepairCopies: writes(COMPARED, (call: Comparison, input) => compare(call, input, true)),
};

/** Queues a bucket's existing or failed versions for replication, without awaiting the copies. */
async function request(
  call: Call,
  input: Fields<typeof REQUEST>,
  purpose: 'replication-backfill' | 'replication-retry',
) {
  const { bucket } = input;
  if (replicationOf(await bucketNamed(call, bucket)) === null)
    throw invalidArgument(
      `bucket ${bucket} has no replication rules`,
      'add them with PutBucketReplication',
    );
  const { result } = await scanBucket(call, { ...input, purpose });
  return { bucket, ...result };
}

async function compare(call: Comparison, input: Fields<typeof COMPARED>, isRepairing: boolean) {
  const bucket = await bucketNamed(call, input.bucket);
  const all = input.destination === undefined ? destinationsOf(bucket) : [input.destination];
  if (all.length === 0) throw invalidArgument(`bucket ${bucket.name} has no replication rules`);
  let areAllEqual = true;
  for (const destination of all) {
    const repair = isRepairing ? new CopyRepair(call, bucket, destination) : null;
    const versions: ComparisonTotals['versions'] = {};
    for await (const found of verifyCopies(call, bucket, destination)) {
      call.signal.throwIfAborted();
      versions[found.verdict] = (versions[found.verdict] ?? 0) + 1;
      if (found.verdict === 'equal') continue;
      await repair?.add(found);
      await call.report({ destination, ...found });
    }
    const isEqual = FAULTS.every((verdict) => versions[verdict] === undefined);
    await call.report({ destination, isEqual, requested: await repair?.finish(), versions });
    areAllEqual &&= isEqual;
  }
  return { isEqual: areAllEqual };
}
