import { replicationOf, replicationTargetsOf, targetSecretPurpose } from '@azimuth/bucket-rules';
import type { BucketConfigurationName, ReplicationTarget } from '@azimuth/bucket-rules';
import type { MetadataClient } from '@azimuth/clients';
import { sealText, StoreError } from '@azimuth/common';
import type { BucketRecord } from '@azimuth/records';

import type { ClusterAccess } from '../cluster-access';
import { bucketNamed } from '../buckets/bucket-records';

interface Metadata {
  readonly metadata: MetadataClient;
}
type Targets = Readonly<Record<string, ReplicationTarget>>;

const BUCKET_NAME = /^[a-z0-9][a-z0-9.-]{1,61}[a-z0-9]$/;
const REGION_NAME = /^[a-z0-9-]{1,32}$/;
/** The document of a bucket's targets is limited, and so is the work for each version. */
const TARGETS_MAX = 32;

/** A target as an operator states it. */
export interface StatedTarget extends Omit<ReplicationTarget, 'sealedSecretKey'> {
  readonly secretKey: string;
}

/** A target without its secret key. */
export interface ListedTarget extends Omit<ReplicationTarget, 'sealedSecretKey'> {
  readonly destination: string;
}

/** @throws StoreError BUCKET_NOT_FOUND, UNAVAILABLE */
export async function listTargets(cluster: Metadata, name: string): Promise<ListedTarget[]> {
  const targets = replicationTargetsOf(await bucketNamed(cluster, name));
  return Object.entries(targets).map(([destination, target]) => {
    const { endpoint, region, kind, accessKey } = target;
    return { destination, endpoint, region, kind, accessKey };
  });
}

/**
 * Adds or replaces the target for a destination bucket.
 *
 * @throws StoreError BUCKET_NOT_FOUND; INVALID_ARGUMENT for a wrong setting or a missing root key;
 *   PRECONDITION_FAILED when somebody else changes the targets at the same time.
 */
export async function setTarget(
  cluster: Metadata & Pick<ClusterAccess, 'rootKey'>,
  place: { readonly bucket: string; readonly destination: string },
  { secretKey, ...stated }: StatedTarget,
): Promise<void> {
  const { rootKey } = cluster;
  const { destination } = place;
  if (rootKey === null) {
    throw new StoreError('INVALID_ARGUMENT', {
      reason: 'the admin settings have no root key, which encrypts the secret key',
      hint: 'add `rootKey` with the value that the gateways have',
    });
  }
  requireName(destination, BUCKET_NAME, 'bucket name');
  requireName(stated.region, REGION_NAME, 'region name');
  requireName(stated.accessKey, /^\S{1,256}$/, 'access key');
  if (secretKey === '') throw new StoreError('INVALID_ARGUMENT', { reason: 'empty secret key' });
  const endpoint = parseEndpoint(stated.endpoint);
  const bucket = await bucketNamed(cluster, place.bucket);
  const purpose = targetSecretPurpose(bucket.bucketId, destination);
  const target = { ...stated, endpoint, sealedSecretKey: sealText(rootKey, purpose, secretKey) };
  const targets = { ...replicationTargetsOf(bucket), [destination]: target };
  if (Object.keys(targets).length > TARGETS_MAX) {
    throw new StoreError('INVALID_ARGUMENT', {
      reason: `a bucket has at most ${TARGETS_MAX} targets`,
    });
  }
  await store(cluster, bucket, targets);
}

/**
 * Removes a target.
 *
 * @throws StoreError BUCKET_NOT_FOUND; NOT_FOUND; INVALID_ARGUMENT while a rule uses the target;
 *   PRECONDITION_FAILED as `setTarget`.
 */
export async function removeTarget(
  cluster: Metadata,
  name: string,
  destination: string,
): Promise<void> {
  const bucket = await bucketNamed(cluster, name);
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
  await store(cluster, bucket, targets);
}

async function store(
  { metadata }: Metadata,
  { name, bucketId, configurations }: BucketRecord,
  targets: Targets,
): Promise<void> {
  const configuration = 'replication-targets' satisfies BucketConfigurationName;
  await metadata.root('SetBucketConfiguration', {
    name,
    bucketId,
    configuration,
    document: Object.keys(targets).length === 0 ? null : JSON.stringify(targets),
    expected: configurations[configuration] ?? null,
  });
}

/** Returns only the origin, because S3 has no path before the name of a bucket. */
function parseEndpoint(text: string): string {
  const url = URL.canParse(text) ? new URL(text) : null;
  const isOrigin = url !== null && [url.origin, `${url.origin}/`].includes(url.href);
  if (isOrigin && ['http:', 'https:'].includes(url.protocol)) return url.origin;
  throw new StoreError('INVALID_ARGUMENT', {
    reason: 'the endpoint is not an http or https URL without a path',
    hint: 'for example https://s3.example.com',
  });
}

function requireName(text: string, pattern: RegExp, what: string): void {
  if (pattern.test(text)) return;
  throw new StoreError('INVALID_ARGUMENT', { reason: `${text} is not a valid ${what}` });
}
