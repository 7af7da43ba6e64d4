import { hasCode, lookUp } from '@azimuth/common';
import type { BucketRecord, RootCommands } from '@azimuth/records';
import { bucketConfiguration, S3Error } from '@azimuth/s3-protocol';
import type { BucketConfigurationName, BucketConfigurations } from '@azimuth/s3-protocol';

import type { ObjectContext } from './object-context';
import { requireFreshView } from './require-writes';

/** How long we wait until a change is visible in the view of this process. */
const VIEW_WAIT_MS_MAX = 2_000;
const VIEW_WAIT_STEP_MS = 250;
/** Configurations that have a meaning only while the bucket makes versions. */
const NEED_VERSIONS = ['object-lock', 'replication'];
/** How often a change is computed again because another change came first. */
const ATTEMPTS_MAX = 20;

/**
 * Stores a configuration, or removes it with null, and waits until this process uses the change. A
 * client that has put a configuration relies on it, so the old one must not answer its next
 * request.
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
 * Changes a part of a configuration. The new value is computed from the current one, and computed
 * again when another change came first, so that no change is lost.
 *
 * @throws S3Error as `changeConfiguration`; OperationAborted when other changes came first each
 *   time.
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
      await otherDocument(change, context);
      return;
    } catch (error) {
      const isOvertaken = error instanceof S3Error && error.code === 'OperationAborted';
      if (!isOvertaken || attempt === ATTEMPTS_MAX) throw error;
    }
    await otherDocument(change, context);
    current = await context.view.bucket(name);
  }
}

/**
 * As `changeConfiguration`, for kinds of which a bucket may have several. Takes the full name and
 * the text.
 */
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
  await otherDocument({ name, bucketId, configuration, expected }, context);
}

type DocumentChange = Record<'name' | 'bucketId' | 'configuration', string> & {
  readonly expected: string | null;
};

/** Waits until the document in the view of this process differs from the previous one. */
function otherDocument(
  { name, bucketId, configuration, expected }: DocumentChange,
  context: ObjectContext,
): Promise<void> {
  return seen(
    name,
    (record) =>
      record?.bucketId !== bucketId ||
      (lookUp(record.configurations, configuration) ?? null) !== expected,
    context,
  );
}

/**
 * V-1: a bucket can never become `unversioned` again.
 *
 * @throws S3Error NoSuchBucket, SlowDown; OperationAborted when a configuration that needs versions
 *   was put meanwhile.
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
  await seen(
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
      const message = 'The account has used up its room for the configurations of buckets.';
      throw new S3Error('TooManyConfigurations', {}, { message, cause: error });
    }
    // The document is the only argument that a client can make too large.
    if (hasCode(error, 'INVALID_ARGUMENT')) {
      throw new S3Error('MaxMessageLengthExceeded', {}, { cause: error });
    }
    if (hasCode(error, 'PRECONDITION_FAILED')) {
      throw new S3Error('OperationAborted', {}, { cause: error });
    }
    throw error;
  }
}

async function seen(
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
