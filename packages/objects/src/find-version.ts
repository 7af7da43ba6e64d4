import { hasCode } from '@azimuth/common';
import { VersionDecision } from '@azimuth/iam';
import type { DecisionCondition } from '@azimuth/iam';
import type { IndexQueries, VersionHead } from '@azimuth/records';
import { httpDate, S3Error } from '@azimuth/s3-protocol';

import { sourceOf } from './import-source';
import type { ImportSource, SourceVersion } from './import-source';
import type { Caller, ObjectContext } from './object-context';
import { isVersioned, objectTarget } from './object-location';
import type { ObjectLocation } from './object-location';

/** A version or delete marker, with the location of its data if the query requested it. */
export type FoundVersion = NonNullable<IndexQueries['GetVersion']['result']> &
  Partial<Pick<SourceVersion, 'read'>>;

export interface VersionQuery {
  /** Null for the current version. */
  readonly versionId: string | null;
  /** Loads the location of the bytes too. It is a separate record, so the query costs more. */
  readonly withBody?: boolean;
  /** True for subresource requests, such as tags: a current delete marker gives 405, not 404. */
  readonly describes?: boolean;
}

type Decided = Pick<Caller, 'access' | 'decision' | 'signal'>;

/** Most attempts of a write whose object keeps changing between authorization and commit. */
const ATTEMPTS_MAX = 5;

/**
 * Finds a version. Returns null when there is none. The result may be a delete marker.
 *
 * @throws S3Error AccessDenied if the caller may not access the version that was found;
 *   NoSuchVersion if a point-in-time read needs a version that is no longer kept.
 */
export async function findVersion(
  location: ObjectLocation,
  query: VersionQuery,
  { access, decision, signal }: Decided,
  context: ObjectContext,
): Promise<FoundVersion | null> {
  const found = await lookUpVersion(location, query, signal, context);
  const version = found === 'gone' ? null : found;
  const decided = decision.confirm(version?.head ?? null);
  if (decided !== undefined) await decided;
  if (location.asOf !== undefined && version !== null) {
    // Authorize again: a policy can deny a specific version, which is known only after the lookup.
    const { head } = version;
    const target = objectTarget(location, head.versionId, () => Promise.resolve(head));
    await access.require('s3:GetObjectVersion', target);
  }
  if (found !== 'gone') return version;
  const message = 'The version that was current at that time has been permanently deleted.';
  throw new S3Error('NoSuchVersion', { Key: location.key }, { message });
}

function lookUpVersion(
  location: ObjectLocation,
  { versionId, withBody = false }: VersionQuery,
  signal: AbortSignal,
  context: ObjectContext,
): Promise<FoundVersion | null | 'gone'> {
  const { bucket, group, address, asOf } = location;
  const { metadata } = context;
  const source = sourceOf(bucket, context);
  if (asOf !== undefined) {
    const lookUpAsOf = () =>
      metadata.queryIndex(group, 'GetVersionAt', { ...address, ...asOf, withBody }, { signal });
    if (source === undefined) return lookUpAsOf();
    // The version current at `asOf` may still be only in the store that is being imported.
    return lookUpAsOf().then((found) => found ?? source.fetch(location).then(lookUpAsOf));
  }
  const lookUpHere = () =>
    metadata.queryIndex(group, 'GetVersion', { ...address, versionId, withBody }, { signal });
  if (source === undefined) return lookUpHere();
  return readThrough(lookUpHere, (here) => source.find(location, { versionId, here }, signal));
}

async function readThrough(
  lookUpHere: () => Promise<FoundVersion | null>,
  lookUpThere: (here: VersionHead | null) => ReturnType<ImportSource['find']>,
): Promise<FoundVersion | null> {
  const here = await lookUpHere();
  if (here !== null && here.head.isImported !== true) return here;
  // If the remote store has nothing newer, look locally again to catch a concurrent write.
  return (await lookUpThere(here?.head ?? null)) ?? lookUpHere();
}

/** Prepares to authorize access to a version, which is fetched only if a policy or ACL needs it. */
export function decisionOn(
  locate: () => ObjectLocation,
  { versionId, signal }: Pick<VersionQuery & Caller, 'versionId' | 'signal'>,
  context: ObjectContext,
): VersionDecision {
  return new VersionDecision(async () => {
    const found = await lookUpVersion(locate(), { versionId }, signal, context);
    return found === 'gone' ? null : (found?.head ?? null);
  });
}

/**
 * Finds a version that is not a delete marker.
 *
 * @throws S3Error as `findVersion`; NoSuchKey, NoSuchVersion (V-12); for a delete marker NoSuchKey
 *   (V-10) or MethodNotAllowed (V-11), with headers that distinguish it from a missing object.
 */
export async function requireVersion(
  location: ObjectLocation,
  query: VersionQuery,
  caller: Decided,
  context: ObjectContext,
): Promise<FoundVersion> {
  const version = await findVersion(location, query, caller, context);
  const { key } = location;
  if (version === null) {
    if (query.versionId === null) throw new S3Error('NoSuchKey', { Key: key });
    throw new S3Error('NoSuchVersion', { Key: key, VersionId: query.versionId });
  }
  if (!version.head.isDeleteMarker) return version;

  const headers: Record<string, string> = { 'x-amz-delete-marker': 'true' };
  if (isVersioned(location.bucket)) headers['x-amz-version-id'] = version.head.versionId;
  if (query.versionId === null && query.describes !== true) {
    throw new S3Error('NoSuchKey', { Key: key }, { headers });
  }
  headers['last-modified'] = httpDate(version.head.lastModifiedMs);
  headers['allow'] = 'DELETE';
  throw new S3Error(
    'MethodNotAllowed',
    { Method: 'GET', ResourceType: 'DeleteMarker' },
    { headers },
  );
}

/**
 * Runs a write that replaces, changes or deletes a version. Authorization can depend on that
 * version, so `write` must put `condition` into its metadata command. The command then fails if the
 * version has changed since, and the write is re-authorized and retried.
 *
 * While the bucket is being imported from another store, `needs` says what to fetch from there
 * first: the named version, or all versions of the key.
 *
 * @throws S3Error as `findVersion`; StoreError VERSION_CHANGED.
 */
export async function writeDecided<Result>(
  location: ObjectLocation,
  { versionId, needs }: Pick<VersionQuery, 'versionId'> & { needs: 'nothing' | 'version' | 'all' },
  caller: Decided,
  context: ObjectContext,
  write: (condition: DecisionCondition) => Promise<Result>,
): Promise<Result> {
  const source = sourceOf(location.bucket, context);
  if (source !== undefined && (needs !== 'nothing' || 'decidedOn' in caller.decision.condition)) {
    const query = { ...location.address, versionId, withBody: false };
    const here = await context.metadata.queryIndex(location.group, 'GetVersion', query, caller);
    if (needs === 'all' || here === null || here.head.isImported === true)
      await source.fetch(location);
  }
  for (let attempt = 1; ; attempt += 1) {
    try {
      return await write(caller.decision.condition);
    } catch (error) {
      if (attempt === ATTEMPTS_MAX || !hasCode(error, 'VERSION_CHANGED')) throw error;
      await findVersion(location, { versionId }, caller, context);
    }
  }
}

/**
 * Requires the permission to read a version, as a GET would. A request that compares an ETag, a
 * time or a size with a version learns something about it, so it needs this permission too.
 *
 * @throws S3Error AccessDenied.
 * @see https://docs.aws.amazon.com/AmazonS3/latest/userguide/conditional-deletes.html
 */
export async function requireReading(
  location: ObjectLocation,
  versionId: string | null,
  { access, decision }: Pick<Caller, 'access' | 'decision'>,
): Promise<void> {
  // Reading a specific or past version needs a different IAM action (V-13).
  const isCurrent = versionId === null && location.asOf === undefined;
  const action = isCurrent ? 's3:GetObject' : 's3:GetObjectVersion';
  await decision.require((object) =>
    access.require(action, objectTarget(location, versionId, object)),
  );
}
