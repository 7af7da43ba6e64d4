/** Operations on replication targets: the remote buckets that a bucket's rules may copy to. */
import { invalidArgument, lookUp, encryptText, StoreError } from '@azimuth/common';
import type { Dictionary } from '@azimuth/common';
import type { BucketRecord } from '@azimuth/records';
import { replicationOf, replicationTargetsOf, targetSecretPurpose } from '@azimuth/s3-protocol';
import type { ReplicationTarget } from '@azimuth/s3-protocol';
import * as z from 'zod';

import { bucketNamed, configureBucket } from '../buckets/bucket-records';
import type { WithMetadata } from '../buckets/bucket-records';
import { requireRootKey } from '../cluster-access';
import { reads, text, writes } from '../operation';
import type { Call, Fields } from '../operation';

const BUCKET_NAME = /^[a-z0-9][a-z0-9.-]{1,61}[a-z0-9]$/;
const REGION_NAME = /^[a-z0-9-]{1,32}$/;
/** Maximum replication targets per bucket. Bounds the bucket record and the work per version. */
const TARGETS_MAX = 32;

const TARGET = { bucket: text, destination: text };
/** The input that defines a replication target: the bucket `destination` at `endpoint`. */
const STATED_TARGET = {
  ...TARGET,
  endpoint: text,
  region: text,
  /** The remote store's type. Default: unchanged, or `azimuth` for a new target. */
  kind: z.enum(['azimuth', 's3']).optional(),
  accessKey: text,
  secretKey: text,
};

export const TARGET_OPERATIONS = {
  SetReplicationTarget: writes(STATED_TARGET, setTarget),
  /** Lists the targets without their secret keys. */
  ListReplicationTargets: reads({ bucket: text }, async (call, { bucket }) => {
    const targets = Object.entries(replicationTargetsOf(await bucketNamed(call, bucket)));
    return targets.map(([destination, { endpoint, region, kind, accessKey }]) => {
      return { destination, endpoint, region, kind, accessKey };
    });
  }),
  RemoveReplicationTarget: writes(TARGET, removeTarget),
};

/**
 * Sets the endpoint and credentials used to replicate to a destination bucket.
 *
 * @throws StoreError BUCKET_NOT_FOUND; INVALID_ARGUMENT for a wrong setting; PRECONDITION_FAILED
 *   after a concurrent change.
 */
async function setTarget(call: Call, input: Fields<typeof STATED_TARGET>) {
  const { bucket: name, destination, secretKey, ...stated } = input;
  const rootKey = await requireRootKey(call);
  requireName(destination, BUCKET_NAME, 'bucket name');
  requireName(stated.region, REGION_NAME, 'region name');
  requireName(stated.accessKey, /^\S{1,256}$/, 'access key');
  if (secretKey === '') throw invalidArgument('empty secret key');
  const endpoint = parseEndpoint(stated.endpoint);
  const bucket = await bucketNamed(call, name);
  const purpose = targetSecretPurpose(bucket.bucketId, destination);
  const kind = stated.kind ?? lookUp(replicationTargetsOf(bucket), destination)?.kind ?? 'azimuth';
  const sealedSecretKey = encryptText(rootKey, purpose, secretKey);
  const target = { ...stated, kind, endpoint, sealedSecretKey };
  const targets = { ...replicationTargetsOf(bucket), [destination]: target };
  if (Object.keys(targets).length > TARGETS_MAX) {
    throw invalidArgument(`a bucket has at most ${TARGETS_MAX} targets`);
  }
  await storeTargets(call, bucket, targets);
}

/**
 * Removes a bucket's replication target: the endpoint and credentials for `destination`.
 *
 * @throws StoreError BUCKET_NOT_FOUND; NOT_FOUND; INVALID_ARGUMENT while a rule uses the target;
 *   PRECONDITION_FAILED as `setTarget`.
 */
async function removeTarget(call: Call, { bucket: name, destination }: Fields<typeof TARGET>) {
  const bucket = await bucketNamed(call, name);
  const { [destination]: removed, ...targets } = replicationTargetsOf(bucket);
  if (removed === undefined) throw new StoreError('NOT_FOUND', { bucket: name, destination });
  const users = replicationOf(bucket)?.rules.filter(
    (rule) => rule.destination.bucket === destination,
  );
  if (users !== undefined && users.length > 0) {
    throw new StoreError('INVALID_ARGUMENT', {
      reason: 'replication rules use this target',
      hint: 'remove these rules first, with PutBucketReplication or DeleteBucketReplication',
      rules: users.map(({ id }) => id).join(', '),
    });
  }
  await storeTargets(call, bucket, targets);
}

/** Sets a bucket's replication targets. @throws StoreError PRECONDITION_FAILED on a lost race */
export function storeTargets(
  cluster: WithMetadata,
  bucket: BucketRecord,
  targets: Dictionary<ReplicationTarget>,
): Promise<void> {
  const stored = Object.keys(targets).length === 0 ? null : targets;
  return configureBucket(cluster, bucket, 'replication-targets', stored, { ifUnchanged: true });
}

/** Parses an http(s) URL without a path, and returns its origin. S3 endpoints have no path. */
export function parseEndpoint(text: string): string {
  const url = URL.canParse(text) ? new URL(text) : null;
  const isOrigin = url !== null && [url.origin, `${url.origin}/`].includes(url.href);
  if (isOrigin && ['http:', 'https:'].includes(url.protocol)) return url.origin;
  throw invalidArgument(
    'the endpoint is not an http or https URL without a path',
    'for example https://s3.example.com',
  );
}

function requireName(text: string, pattern: RegExp, what: string): void {
  if (pattern.test(text)) return;
  throw invalidArgument(`${text} is not a valid ${what}`);
}
