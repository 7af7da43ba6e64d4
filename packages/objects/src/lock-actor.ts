import type { Principal } from '@azimuth/iam';
import type { Actor, BucketRecord } from '@azimuth/records';
import { objectLockOf, trackingOf } from '@azimuth/s3-protocol';

import type { ObjectContext } from './object-context';

/**
 * An account's daily limit on Object Lock audit entries, as a multiple of its quota of object
 * versions. Backup tools that extend every retention daily need about one entry per version.
 */
const TRAIL_ENTRIES_PER_VERSION = 10;
const TRAIL_ENTRIES_PER_DAY_MIN = 1_000;
/** An account's size quota, divided by this, limits its Object Lock audit entries per day. */
const TRAIL_ENTRY_BYTES = 1_024;
const AUTHOR_LENGTH_MAX = 200;

/** Returns the `actor` argument for the Object Lock audit trail, if the bucket has Object Lock. */
export function actorOf(
  bucket: BucketRecord,
  { arn }: Principal,
  { accountQuotas }: Pick<ObjectContext, 'accountQuotas'>,
  bypassesGovernance = false,
): { readonly actor?: Actor } {
  if (objectLockOf(bucket) === null) return {};
  const actor = { name: arn, bypassesGovernance };
  const { versions = Infinity, bytes = Infinity } = accountQuotas.all().get(bucket.owner) ?? {};
  const entries = Math.min(TRAIL_ENTRIES_PER_VERSION * versions, bytes / TRAIL_ENTRY_BYTES);
  if (entries === Infinity) return { actor };
  const entriesPerDay = Math.min(
    Number.MAX_SAFE_INTEGER,
    TRAIL_ENTRIES_PER_DAY_MIN + Math.floor(entries),
  );
  return { actor: { ...actor, allowance: { account: bucket.owner, entriesPerDay } } };
}

/** Returns the command argument that records who made a change, for point-in-time recovery. */
export function trackingFor(
  bucket: BucketRecord,
  { kind, accessKeyId, service, arn }: Principal,
  { view }: Pick<ObjectContext, 'view'>,
): ReturnType<typeof trackingOf> {
  const author = accessKeyId ?? service ?? (kind === 'anonymous' ? kind : arn);
  // Reread how long the bucket keeps deleted versions: it may have changed during a long upload.
  const known = view.knownBucket(bucket.name);
  const windowDays = (known?.bucketId === bucket.bucketId ? known : bucket).windowDays;
  return trackingOf(
    { versioning: bucket.versioning, owner: bucket.owner, windowDays },
    author.slice(0, AUTHOR_LENGTH_MAX),
    view.documents(),
  );
}
