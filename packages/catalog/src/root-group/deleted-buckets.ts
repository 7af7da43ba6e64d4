/**
 * Frees metadata quota by dropping settings, such as CORS rules, from the records of buckets that
 * are deleted but can still be restored. See decision 47.
 *
 * D1 Every version stays recoverable for as long as before, even if the bucket's name is reused.
 * D2 A restored bucket never grants more access than it did before its deletion.
 * D3 Records are trimmed only if that lets a command succeed that would otherwise exceed the quota.
 */
import type { Claim } from '@azimuth/common';
import { hasApplyVersion, METADATA_CHARGES_SINCE } from '@azimuth/records';
import type { BucketRecord } from '@azimuth/records';

import { bucketCharge, netCharge } from './root-quotas';
import type { RootRecords, RootState } from './root-state';

type Deleted = RootRecords['deleted'];

/** Settings that a deleted bucket may lose to free quota. No stored version may depend on them. */
const DISPOSABLE: ReadonlySet<string> = new Set([
  'acl',
  'analytics',
  'cors',
  'intelligent-tiering',
  'inventory',
  'inventory-run',
  'lifecycle',
  'logging',
  'metrics',
  'notification',
  'policy',
  'replication',
  'tagging',
  'website',
]);

/**
 * Checks the quota for creating or changing a bucket. Deleted buckets that can still be restored
 * count too. To make room, it purges the owner's empty deleted buckets, and then strips
 * configurations, such as lifecycle rules, from the remaining deleted ones.
 *
 * @throws StoreError as `RootQuotas.require`, before any change
 */
export function requireBucketQuota(
  state: RootState,
  before: BucketRecord | null,
  after: BucketRecord,
  claim: Claim,
): void {
  let growth = netCharge(bucketCharge(after), before && bucketCharge(before));
  const plan: (readonly [bucketId: string, rest: Deleted | null])[] = [];
  const mayReclaim = hasApplyVersion(state.settings(), METADATA_CHARGES_SINCE);
  const exceeded = () => state.quotas.exceededBy(growth, claim);
  for (const deleted of mayReclaim && exceeded() ? candidates(state, after.owner) : []) {
    const limit = exceeded();
    if (limit === undefined || (limit === 'buckets' && !isForgettable(deleted))) break;
    const rest = isForgettable(deleted) ? null : stripped(deleted);
    const freed = netCharge(bucketCharge(deleted), rest && bucketCharge(rest));
    if (!freed.amounts.some(([, amount]) => amount > 0)) continue;
    growth = netCharge(growth, freed);
    plan.push([deleted.bucketId, rest]);
  }
  state.quotas.require([], [growth], claim);
  for (const [bucketId, rest] of plan) {
    if (rest === null) state.delete('deleted', bucketId);
    else state.put('deleted', bucketId, rest);
  }
}

function candidates(state: RootState, owner: string): readonly Deleted[] {
  return [...state.all('deleted')]
    .filter((each) => each.owner === owner)
    .sort(
      (a, b) => Number(isForgettable(b)) - Number(isForgettable(a)) || a.deletedMs - b.deletedMs,
    );
}

/**
 * True if a deleted bucket's record can be dropped. It must stay while it has data, or a custom
 * undelete period (`windowDays`), which a new bucket of the same name has to inherit (D1).
 */
function isForgettable({ isEmpty, windowDays }: Deleted): boolean {
  return isEmpty === true && windowDays === undefined;
}

function stripped(bucket: Deleted): Deleted {
  const entries = Object.entries(bucket.configurations).filter(
    ([name]) => !DISPOSABLE.has(name.replace(/\/.*/s, '')),
  );
  if ('policy' in bucket.configurations) entries.push(['policy', denyAll(bucket.name)]);
  return { ...bucket, configurations: Object.fromEntries(entries), isStripped: true };
}

/**
 * Replaces a deleted bucket's policy that is dropped to free quota, or undeleting it could allow
 * access that was denied before (D2). The account root can always replace this policy (P-4).
 */
function denyAll(name: string): string {
  const Resource = [`arn:aws:s3:::${name}`, `arn:aws:s3:::${name}/*`];
  const Statement = [{ Effect: 'Deny', Principal: '*', Action: 's3:*', Resource }];
  // Encode twice: configurations are stored as JSON, and a policy's value is itself a JSON text.
  return JSON.stringify(JSON.stringify({ Version: '2012-10-17', Statement }));
}
