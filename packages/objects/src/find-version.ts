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

/** A version or a delete marker, and the location of its bytes if that was asked for. */
export type FoundVersion = NonNullable<IndexQueries['GetVersion']['result']> &
  Partial<Pick<SourceVersion, 'read'>>;

/** Selects a version of a key. */
export interface VersionQuery {
  /** Null for the current version. */
  readonly versionId: string | null;
  /** Loads the location of the bytes too. It is a separate record, so the query costs more. */
  readonly withBody?: boolean;
  /**
   * Set for requests about tags or annotations. A delete marker has none, so the request is refused
   * as if it had named the marker by its version id.
   */
  readonly describes?: boolean;
}

/** The access decision must also hold for the version that is found. */
type Decided = Pick<Caller, 'access' | 'decision' | 'signal'>;

/** After this many attempts the client must retry: others change the version each time. */
const ATTEMPTS_MAX = 5;

/**
 * Finds a version. Returns null when there is none. The result may be a delete marker.
 *
 * @throws S3Error AccessDenied when access was decided on another version and is not allowed for
 *   this one; NoSuchVersion when the version of an earlier time is gone.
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
  if (location.past !== undefined && version !== null) {
    // A policy can deny single versions, and only the look-up has told which one a time selects.
    const { head } = version;
    const target = objectTarget(location, head.versionId, () => Promise.resolve(head));
    await access.require('s3:GetObjectVersion', target);
  }
  if (found !== 'gone') return version;
  const message = 'The version that was current at that time has been deleted for good.';
  throw new S3Error('NoSuchVersion', { Key: location.key }, { message });
}

function lookUpVersion(
  location: ObjectLocation,
  { versionId, withBody = false }: VersionQuery,
  signal: AbortSignal,
  context: ObjectContext,
): Promise<FoundVersion | null | 'gone'> {
  const { bucket, group, address, past } = location;
  const { metadata } = context;
  const source = sourceOf(bucket, context);
  if (past !== undefined) {
    const lookUpPast = () =>
      metadata.queryIndex(group, 'GetVersionAt', { ...address, ...past, withBody }, { signal });
    if (source === undefined) return lookUpPast();
    // The version of that time may not have been imported yet.
    return lookUpPast().then((found) => found ?? source.fetch(location).then(lookUpPast));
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
  // A client may have taken the key over since the first look.
  return (await lookUpThere(here?.head ?? null)) ?? lookUpHere();
}

/** A decision that is not taken yet. It looks up the version only when a rule needs it. */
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
 * Runs a write that replaces, changes or deletes a version. `write` sends the condition of the
 * access decision with the command, so that it never changes a version that the decision did not
 * cover. When another write came first, access is decided again and the write is repeated.
 *
 * `needs` says what the effect depends on: the version that it names, or all versions of the key. An
 * import brings them first.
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
  // V-13: the action depends on whether the caller names a version.
  const isCurrent = versionId === null && location.past === undefined;
  const action = isCurrent ? 's3:GetObject' : 's3:GetObjectVersion';
  await decision.require((object) =>
    access.require(action, objectTarget(location, versionId, object)),
  );
}
