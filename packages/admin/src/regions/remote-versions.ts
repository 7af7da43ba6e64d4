import { hasCode, StoreError } from '@azimuth/common';
import type { Clock } from '@azimuth/common';
import { decodeReplicaHeader, REPLICA_HEADER } from '@azimuth/records';
import type { ReplicaAttributes } from '@azimuth/records';
import { parseVersionPage, textOf, versionsQuery } from '@azimuth/s3-client';
import type { ListedVersion, S3Answer, S3Call, VersionPage } from '@azimuth/s3-client';

import { refusal } from '../cluster-access';

const PAGE_VERSIONS = 1_000;
const ATTEMPTS_MAX = 5;
const RETRY_MS = 1_000;

/** A version in another region, as a list for that purpose describes it. */
export interface RemoteVersion {
  readonly key: string;
  readonly versionId: string;
  readonly isDeleteMarker: boolean;
  readonly sizeBytes: number;
  readonly etag: string;
  /** The attributes that a copy of this version has. */
  readonly attributes: ReplicaAttributes;
}

type Send = (call: S3Call) => Promise<S3Answer>;

/**
 * Lists all versions and delete markers of a bucket in another Azimuth region.
 *
 * @throws StoreError as `listedVersions`; INVALID_ARGUMENT when the endpoint is no Azimuth
 */
export async function* remoteVersions(
  bucket: string,
  send: Send,
  clock: Clock,
): AsyncGenerator<RemoteVersion> {
  const headers = { [REPLICA_HEADER]: 'list' };
  for await (const version of listedVersions(bucket, (call) => send({ ...call, headers }), clock)) {
    yield described(version);
  }
}

/**
 * Lists all versions and delete markers of a bucket in any S3 store, in the order of
 * ListObjectVersions. Keeps one page in memory.
 *
 * @throws StoreError UNAVAILABLE, TIMEOUT, PERMISSION_DENIED, INVALID_ARGUMENT
 */
export async function* listedVersions(
  bucket: string,
  send: Send,
  clock: Clock,
): AsyncGenerator<ListedVersion> {
  let after: VersionPage['next'] = null;
  do {
    const page: VersionPage = parseVersionPage(await pageAfter(bucket, after, send, clock));
    yield* page.versions;
    after = page.next;
  } while (after !== null);
}

async function pageAfter(
  bucket: string,
  after: VersionPage['next'],
  send: Send,
  clock: Clock,
): Promise<string> {
  const query = versionsQuery({ prefix: '', after, limit: PAGE_VERSIONS });
  for (let attempt = 1; ; attempt += 1) {
    try {
      const answer = await send({ method: 'GET', path: `/${bucket}`, query });
      return requireList(answer);
    } catch (error) {
      const isTemporary = hasCode(error, 'UNAVAILABLE', 'TIMEOUT');
      if (!isTemporary || attempt === ATTEMPTS_MAX) throw error;
      await clock.sleep(RETRY_MS * attempt);
    }
  }
}

function requireList({ status, body }: S3Answer): string {
  const text = body.toString('utf8');
  if (status === 200) return text;
  const code = textOf(text, 'Code');
  const reason = `the other region answers ${code || String(status)}`;
  if (status >= 500) throw new StoreError('UNAVAILABLE', { reason });
  if (status !== 403) throw new StoreError('INVALID_ARGUMENT', { reason });
  throw new StoreError('PERMISSION_DENIED', {
    reason,
    hint:
      code === 'AccessDenied'
        ? 'the user of the target needs s3:ListBucketVersions there'
        : 'check the access key, the secret key and the region of the target, and the clocks',
  });
}

function described(version: ListedVersion): RemoteVersion {
  const { key, versionId, isDeleteMarker, sizeBytes, etag, replica } = version;
  const attributes = decodeReplicaHeader(replica);
  if (attributes === null) {
    throw refusal(
      'the other region does not describe its versions',
      'both regions need this release of Azimuth',
    );
  }
  return { key, versionId, isDeleteMarker, sizeBytes, etag, attributes };
}
