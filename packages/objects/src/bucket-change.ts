import { hasCode, lookUp } from '@azimuth/common';
import type { BucketRecord, RootCommands } from '@azimuth/records';
import { bucketConfiguration, S3Error } from '@azimuth/s3-protocol';
import type { BucketConfigurationName, BucketConfigurations } from '@azimuth/s3-protocol';

import type { ObjectContext } from './object-context';
import { requireFreshView } from './require-writes';

/** Longest wait for a committed bucket change to appear in this process's cluster view. */
const VIEW_WAIT_MS_MAX = 2_000;
const VIEW_WAIT_STEP_MS = 250;
/** Bucket configurations that require versioning to be enabled. */
const NEED_VERSIONS = ['object-lock', 'replication'];
const ATTEMPTS_MAX = 20;

/**
 * Stores a bucket configuration, or removes it with null. Then waits for this process's cluster
 * view to catch up, so that the client's next request sees the change.
 *
 * @throws S3Error NoSuchBucket, MaxMessageLengthExceeded, TooManyConfigurations, SlowDown;
 *   OperationAborted when the configuration needs versioning, which was suspended meanwhile.
 */
export function changeConfiguration<Name extends BucketConfigurationName>(
  bucket: BucketRecord,
  configuration: Name,
  value: BucketConfigurations[Name] | null,
  context: ObjectContext,
): Promise<void> {
  const document = value === null ? null : JSON.stringify(value);
  return changeDocument(bucket, configuration, document, context);
}

/**
 * Updates a bucket configuration by compare-and-swap, so that no concurrent change is lost.
 *
 * @throws S3Error as `changeConfiguration`; OperationAborted when every attempt conflicts.
 */
export async function updateConfiguration<Name extends BucketConfigurationName>(
  bucket: BucketRecord,
  configuration: Name,
  update: (value: BucketConfigurations[Name] | null) => BucketConfigurations[Name] | null,
  context: ObjectContext,
): Promise<void> {
  await requireFreshView(context);
  const { name, bucketId } = bucket;
  let current: BucketRecord | null = bucket;
  for (let attempt = 1; ; attempt += 1) {
    if (current?.bucketId !== bucketId) throw new S3Error('NoSuchBucket', { BucketName: name });
    const expected = current.configurations[configuration] ?? null;
    const value = update(bucketConfiguration(current, configuration));
    const document = value === null ? null : JSON.stringify(value);
    if (document === expected) return;
    const change = { name, bucketId, configuration, document, expected };
    try {
      await commit(bucket, 'SetBucketConfiguration', change, context);
      await awaitConfigurationChange(change, context);
      return;
    } catch (error) {
      const isOvertaken = error instanceof S3Error && error.code === 'OperationAborted';
      if (!isOvertaken || attempt === ATTEMPTS_MAX) throw error;
    }
    await awaitConfigurationChange(change, context);
    current = await context.view.bucket(name);
  }
}

/** Stores or removes a serialized bucket configuration by full name, such as `analytics/ID`. */
export async function changeDocument(
  bucket: BucketRecord,
  configuration: string,
  document: string | null,
  context: ObjectContext,
): Promise<void> {
  await requireFreshView(context);
  const expected = lookUp(bucket.configurations, configuration) ?? null;
  if (expected === document) return;
  const { name, bucketId } = bucket;
  const change = { name, bucketId, configuration, document };
  const needsVersions = document !== null && NEED_VERSIONS.includes(configuration);
  await commit(
    bucket,
    'SetBucketConfiguration',
    needsVersions ? { ...change, versioning: 'enabled' } : change,
    context,
  );
  await awaitConfigurationChange({ name, bucketId, configuration, expected }, context);
}

type DocumentChange = Record<'name' | 'bucketId' | 'configuration', string> & {
  readonly expected: string | null;
};

/** Waits until our cached copy of a bucket configuration is no longer the old one, `expected`. */
function awaitConfigurationChange(
  { name, bucketId, configuration, expected }: DocumentChange,
  context: ObjectContext,
): Promise<void> {
  return awaitView(
    name,
    (record) =>
      record?.bucketId !== bucketId ||
      (lookUp(record.configurations, configuration) ?? null) !== expected,
    context,
  );
}

/**
 * Enables or suspends versioning. A bucket can never become `unversioned` again (V-1).
 *
 * @throws S3Error NoSuchBucket, SlowDown; OperationAborted when a configuration that needs
 *   versioning was added concurrently.
 */
export async function changeVersioning(
  bucket: BucketRecord,
  versioning: 'enabled' | 'suspended',
  context: ObjectContext,
): Promise<void> {
  await requireFreshView(context);
  if (bucket.versioning === versioning) return;
  const { name, bucketId } = bucket;
  const without = versioning === 'suspended' ? NEED_VERSIONS : [];
  await commit(bucket, 'SetBucketVersioning', { name, bucketId, versioning, without }, context);
  await awaitView(
    name,
    (record) => record?.bucketId !== bucketId || record.versioning !== bucket.versioning,
    context,
  );
}

async function commit<Name extends 'SetBucketConfiguration' | 'SetBucketVersioning'>(
  bucket: BucketRecord,
  command: Name,
  args: RootCommands[Name]['args'] & { readonly document?: string | null },
  { metadata, changeLimiter }: ObjectContext,
): Promise<void> {
  const { name } = bucket;
  const addedBytes = Buffer.byteLength(args.document ?? '');
  try {
    await changeLimiter.change(bucket, () => metadata.root(command, args), addedBytes);
  } catch (error) {
    if (hasCode(error, 'BUCKET_NOT_FOUND')) {
      throw new S3Error('NoSuchBucket', { BucketName: name }, { cause: error });
    }
    if (hasCode(error, 'INVALID_ARGUMENT') && error.detail['isShared'] === true) {
      const message = 'The account has used up its quota for bucket configurations.';
      throw new S3Error('TooManyConfigurations', {}, { message, cause: error });
    }
    // The configuration document is the only argument that a client can make too large.
    if (hasCode(error, 'INVALID_ARGUMENT')) {
      throw new S3Error('MaxMessageLengthExceeded', {}, { cause: error });
    }
    if (hasCode(error, 'PRECONDITION_FAILED')) {
      throw new S3Error('OperationAborted', {}, { cause: error });
    }
    throw error;
  }
}

async function awaitView(
  name: string,
  isNew: (record: BucketRecord | null) => boolean,
  { view, clock }: ObjectContext,
): Promise<void> {
  const startedMs = clock.monotonicMs();
  while (!isNew(await view.bucket(name))) {
    if (clock.monotonicMs() - startedMs > VIEW_WAIT_MS_MAX) return;
    await view.waitForChange(VIEW_WAIT_STEP_MS);
  }
}
