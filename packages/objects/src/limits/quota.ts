/** Quota enforcement. See docs/decisions/0024-scans-quotas-and-reports.md. */
import { readUsage } from '@azimuth/cluster-client';
import { backoffMs, hasCode } from '@azimuth/common';
import { hasApplyVersion, METADATA_CHARGES_SINCE, sumAmounts, sumUsages } from '@azimuth/records';
import type { Amount, BucketRecord, MetadataBudget } from '@azimuth/records';
import {
  bucketConfiguration,
  exceedsQuota,
  metadataLimitOf,
  metadataLoadOf,
  S3Error,
} from '@azimuth/s3-protocol';

import type { ObjectContext } from '../object-context';
import type { ObjectLocation } from '../object-location';
import { isCertainRefusal } from '../write/store-content';
import type { Limit } from './quota-allowances';

const ATTEMPTS_MAX = 8;
const BACKOFF = { baseMs: 10, maxMs: 500 };
/** An index group's minimum share of a metadata quota. Key skew could fill a tiny one early. */
const GROUP_BUDGET_BYTES_MIN = 256 * 1024;
/**
 * Deletes add metadata too (events, delete markers). So that a bucket at its metadata quota can
 * still be cleaned up, deletes and attribute removals succeed up to this multiple of the quota.
 */
const CLEANUP_FACTOR = 3;

/** Returns the metadata size quota of the bucket or its owner, divided among the index groups. */
export function budgetOf(
  bucket: BucketRecord,
  { view, accountQuotas }: Pick<ObjectContext, 'view' | 'accountQuotas'>,
): { readonly budget?: MetadataBudget } {
  const { owner: account, bucketId } = bucket;
  const ofBucket = metadataLimitOf(bucketConfiguration(bucket, 'quota'));
  const ofAccount = metadataLimitOf(accountQuotas.all().get(account));
  const limitBytes = Math.min(ofBucket, ofAccount);
  if (limitBytes === Infinity) return {};
  const { settings } = view.map();
  if (!hasApplyVersion(settings, METADATA_CHARGES_SINCE)) return {};
  const bytes = Math.max(GROUP_BUDGET_BYTES_MIN, Math.floor(limitBytes / settings.indexGroups));
  return { budget: { account, scope: ofBucket < ofAccount ? bucketId : account, bytes } };
}

/**
 * Refuses a change to an object version if the bucket's or account's metadata quota is used up.
 *
 * @param kind `cleanup` if the version does not grow. That allows `CLEANUP_FACTOR` times the quota.
 * @throws S3Error QuotaExceeded
 */
export async function refuseChangeOverQuota(
  bucket: BucketRecord,
  kind: 'growth' | 'cleanup',
  context: ObjectContext,
): Promise<void> {
  const loadMax = kind === 'growth' ? 1 : CLEANUP_FACTOR;
  if ((await metadataLoad(bucket, context)) >= loadMax) throw metadataQuotaExceeded();
}

/** The keys that the metadata quota still lets a client DELETE without a version id. */
export type DeletableKeys = 'any' | 'existing' | 'none';

/** Returns which keys may be deleted under the metadata quota, as a DELETE can add metadata. */
export async function deletableKeys(
  bucket: BucketRecord,
  context: ObjectContext,
): Promise<DeletableKeys> {
  const addsMarker = bucket.versioning !== 'unversioned';
  if (!addsMarker && bucketConfiguration(bucket, 'notification') === null) return 'any';
  const load = await metadataLoad(bucket, context);
  if (load < 1) return 'any';
  return addsMarker && load >= CLEANUP_FACTOR ? 'none' : 'existing';
}

/** Builds the error for a bucket or account that has used up its quota for metadata. */
export function metadataQuotaExceeded(): S3Error {
  const message =
    'The quota for metadata is used up. Delete versions or delete markers by their id, abort ' +
    'uploads, or remove notifications that cannot be delivered. What a recovery window keeps ' +
    'counts until the window ends.';
  return new S3Error('QuotaExceeded', {}, { message });
}

/** Returns the used fraction of the bucket's or its account's metadata quota, whichever is more. */
async function metadataLoad(bucket: BucketRecord, context: ObjectContext): Promise<number> {
  const loads = limitsOf(bucket, context)
    .filter(({ quota }) => quota.bytes !== undefined)
    .map(async ({ quota, usage }) => metadataLoadOf(quota, await usage(context.clock.wallMs())));
  return Math.max(0, ...(await Promise.all(loads)));
}

/**
 * Rejects a write that would exceed a quota, before its body is read (G-15).
 *
 * @throws S3Error QuotaExceeded
 */
export async function refuseOverQuota(
  { bucket }: ObjectLocation,
  growth: Amount,
  context: ObjectContext,
): Promise<void> {
  const limits = limitsOf(bucket, context);
  if (context.quotaAllowances.covers(bucket.bucketId, growth, limits)) return;
  for (const limit of limits) await fits(limit, growth, context.clock.wallMs());
}

/**
 * Refuses new delete markers once the version count reaches twice its quota. The slack lets a
 * bucket at its quota still delete each key, and the cap keeps markers from filling the metadata.
 *
 * @throws S3Error QuotaExceeded
 */
export async function refuseMarkersOverQuota(
  bucket: BucketRecord,
  context: ObjectContext,
): Promise<void> {
  if (bucket.versioning === 'unversioned') return;
  for (const { quota, ...rest } of limitsOf(bucket, context)) {
    if (quota.versions === undefined) continue;
    const limit = { quota: { versions: 2 * quota.versions }, ...rest };
    await fits(limit, { bytes: 0, versions: 1 }, context.clock.wallMs());
  }
}

/**
 * Commits a write if it fits the quotas. Each writer reserves quota before it reads the usage, so
 * of two concurrent writers at least one sees the other, on any number of gateways.
 *
 * @throws S3Error QuotaExceeded; SlowDown when writers keep competing for the remaining quota
 */
export function withinQuota<Result>(
  location: ObjectLocation,
  growth: Amount,
  context: ObjectContext,
  commit: () => Promise<Result>,
): Promise<Result> {
  const limits = limitsOf(location.bucket, context);
  return limits.length === 0 ? commit() : commitReserved(location, growth, limits, context, commit);
}

async function commitReserved<Result>(
  { bucket: { bucketId }, group }: ObjectLocation,
  growth: Amount,
  limits: readonly Limit[],
  context: ObjectContext,
  commit: () => Promise<Result>,
): Promise<Result> {
  const { metadata, clock, random, quotaAllowances } = context;
  if (await quotaAllowances.spend(bucketId, growth, limits)) return commit();
  for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt += 1) {
    if (attempt > 0) await clock.sleep(backoffMs(attempt - 1, BACKOFF, random));
    const reservation = { bucketId, id: random.bytes(8).toString('hex') };
    const reserved = await metadata
      .index(group, 'ReserveRoom', { ...reservation, amount: growth })
      .catch((error: unknown) => {
        // This error means that too many writes in flight have reserved quota, so retry later.
        if (hasCode(error, 'INVALID_ARGUMENT')) return null;
        throw error;
      });
    if (reserved === null) continue;
    const { nowMs } = reserved;
    let mayCommitLater = false;
    try {
      const results = await Promise.all(limits.map((limit) => fits(limit, growth, nowMs)));
      if (!results.includes(false)) return await commit();
    } catch (error) {
      mayCommitLater = !isCertainRefusal(error);
      throw error;
    } finally {
      // Release the reserved quota, unless the write may still commit: then it expires in a minute.
      if (!mayCommitLater)
        metadata
          .index(group, 'ReserveRoom', { ...reservation, amount: null })
          .catch(() => undefined);
    }
  }
  throw new S3Error('SlowDown');
}

/** True if `growth` fits the quota along with other writes in flight. Throws if not even alone. */
async function fits({ quota, usage }: Limit, growth: Amount, nowMs: number): Promise<boolean> {
  const metered = await usage(nowMs);
  // Count deleted versions kept for recovery too, or a tenant could fill the cluster with them.
  const used = sumAmounts([metered, metered.kept]);
  if (exceedsQuota(quota, used, growth)) throw new S3Error('QuotaExceeded');
  if (metadataLoadOf(quota, metered) >= 1) throw metadataQuotaExceeded();
  const ofOthers = sumAmounts([
    used,
    metered.reserved,
    { bytes: -growth.bytes, versions: -growth.versions },
  ]);
  return !exceedsQuota(quota, ofOthers, growth);
}

function limitsOf(bucket: BucketRecord, context: ObjectContext): readonly Limit[] {
  const ofBucket = bucketConfiguration(bucket, 'quota');
  const ofAccount = context.accountQuotas.all().get(bucket.owner);
  const limits: Limit[] = [];
  if (ofBucket !== null) {
    const usage: Limit['usage'] = (nowMs) => readUsage(context, [bucket], nowMs).then(sumUsages);
    limits.push({ quota: ofBucket, source: bucket, usage });
  }
  if (ofAccount !== undefined) {
    limits.push({
      quota: ofAccount,
      source: ofAccount,
      usage: (nowMs) => context.accountUsage.read(bucket, nowMs),
    });
  }
  return limits;
}
