import { isDeepStrictEqual } from 'node:util';

import { hasCode, invalidArgument, StoreError } from '@azimuth/common';
import type { Clock } from '@azimuth/common';
import { decodeReplicaHeader, REPLICA_HEADER, RETENTION_MODES } from '@azimuth/records';
import type { ReplicaAttributes, VersionHead } from '@azimuth/records';
import {
  coversRetention,
  encodeKey,
  encodeValue,
  EVENT_HOLD,
  EVENT_HOLD_PERIOD,
  eventHoldIn,
  isHeld,
  listBucket,
  lockEndMs,
  parseTaggingResponse,
  textOf,
} from '@azimuth/s3-protocol';
import type { ListedVersion, S3ClientResponse, S3Call } from '@azimuth/s3-protocol';

const ATTEMPTS_MAX = 5;
const RETRY_MS = 1_000;

/** An object version as listed by another Azimuth region. */
export interface RemoteVersion extends Omit<
  ListedVersion,
  'isLatest' | 'lastModifiedMs' | 'replicaHeader'
> {
  /** The version's attributes, in the form that replication sends to another region. */
  readonly attributes: ReplicaAttributes;
}

/** Reads from a third-party S3 store, to compare replicated versions with their originals. */
export interface PlainStore {
  versionsOf(key: string): AsyncIterable<ListedVersion>;
  /** True if the remote copy `copyId` has the version's legal hold and at least its retention. */
  hasLockOf(head: VersionHead, copyId: string): Promise<boolean>;
  /** True if the remote version `copyId` has the tags of `head`; null if access is refused. */
  hasTagsOf(head: VersionHead, copyId: string): Promise<boolean | null>;
}

interface RemoteBucket {
  readonly bucket: string;
  readonly send: (call: S3Call) => Promise<S3ClientResponse>;
  readonly clock: Clock;
}

/**
 * Lists all versions and delete markers of a bucket in another Azimuth region.
 *
 * @throws StoreError as `listedVersions`; INVALID_ARGUMENT when the endpoint is no Azimuth
 */
export async function* remoteVersions(remote: RemoteBucket): AsyncGenerator<RemoteVersion> {
  const send = (call: S3Call) => remote.send({ ...call, headers: { [REPLICA_HEADER]: 'list' } });
  for await (const { replicaHeader = '', ...version } of listedVersions({ ...remote, send })) {
    const attributes = decodeReplicaHeader(replicaHeader);
    if (attributes === null) {
      throw invalidArgument(
        'the other region does not describe its versions',
        'if it is another S3 store, set the target again with --kind s3',
      );
    }
    yield { ...version, attributes };
  }
}

/**
 * Lists a remote bucket's versions and delete markers in its store's order, a page at a time.
 *
 * @throws StoreError UNAVAILABLE, TIMEOUT, PERMISSION_DENIED, INVALID_ARGUMENT
 */
export async function* listedVersions(remote: RemoteBucket): AsyncGenerator<ListedVersion> {
  for await (const { entries } of versionPages(remote, '')) yield* entries;
}

/** Returns functions that inspect copies in a non-Azimuth bucket. Errors: see `listedVersions`. */
export function plainStore(remote: RemoteBucket): PlainStore {
  return {
    async *versionsOf(key) {
      for await (const { entries } of versionPages(remote, key)) {
        const own = entries.filter((entry) => entry.key === key);
        yield* own;
        if (own.length < entries.length) return;
      }
    },
    hasLockOf: (head, copyId) => hasLockOf(remote, head, copyId),
    hasTagsOf: (head, copyId) => hasTagsOf(remote, head, copyId),
  };
}

function versionPages(remote: RemoteBucket, prefix: string) {
  return listBucket(
    { operation: 'ListObjectVersions', prefix },
    async (query) =>
      (await request(remote, { method: 'GET', path: `/${remote.bucket}`, query })).body,
  );
}

/** True if the remote copy has the same tags as `head`; null if reading its tags is denied. */
async function hasTagsOf(remote: RemoteBucket, head: VersionHead, copyId: string) {
  const ours = new Map(Object.entries(head.tags));
  if (ours.size === 0 && head.changed === undefined) return true;
  const path = `/${remote.bucket}/${encodeKey(head.key)}`;
  const query = `tagging=&versionId=${encodeValue(copyId)}`;
  const { status, body } = await request(remote, { method: 'GET', path, query }, [403, 404, 501]);
  if (status === 403) return null;
  return isDeepStrictEqual(ours, new Map(Object.entries(parseTaggingResponse(body) ?? {})));
}

/**
 * Asks a plain S3 store whether a copy has the legal hold of its version, and at least its
 * retention (O-25). A version without a lock costs no request.
 *
 * @throws StoreError as `listedVersions`
 */
async function hasLockOf(
  remote: RemoteBucket,
  head: VersionHead,
  copyId: string,
): Promise<boolean> {
  const { bucket, clock } = remote;
  const retention =
    lockEndMs({ retention: head.retention }) > clock.wallMs() ? head.retention : undefined;
  if (retention === undefined && !isHeld(head)) return true;
  const [path, query] = [`/${bucket}/${encodeKey(head.key)}`, `versionId=${encodeValue(copyId)}`];
  // Tolerate 404: a copy that was deleted meanwhile is reported as lacking its Object Lock.
  const { headers } = await request(remote, { method: 'HEAD', path, query }, [404]);
  const mode = RETENTION_MODES.find((each) => each === headers['x-amz-object-lock-mode']);
  // Some stores truncate the date to seconds. Add 999 ms, so that their lock does not look shorter.
  const untilMs = Date.parse(String(headers['x-amz-object-lock-retain-until-date'])) + 999;
  const isHeldThere = headers['x-amz-object-lock-legal-hold'] === 'ON';
  const eventHold = eventHoldIn(headers[EVENT_HOLD], (unit) => headers[EVENT_HOLD_PERIOD[unit]]);
  return (
    coversRetention(mode && { mode, untilMs, ...eventHold }, retention) &&
    (isHeldThere || !isHeld(head))
  );
}

async function request(
  { send, clock }: RemoteBucket,
  call: S3Call,
  expectedStatuses: readonly number[] = [],
): Promise<S3ClientResponse> {
  for (let attempt = 1; ; attempt += 1) {
    try {
      const response = await send(call);
      return expectedStatuses.includes(response.status) ? response : requireSuccess(response);
    } catch (error) {
      const isTemporary = hasCode(error, 'UNAVAILABLE', 'TIMEOUT');
      if (!isTemporary || attempt === ATTEMPTS_MAX) throw error;
      await clock.sleep(RETRY_MS * attempt);
    }
  }
}

function requireSuccess(response: S3ClientResponse): S3ClientResponse {
  const { status, body } = response;
  if (status === 200) return response;
  const code = textOf(body.toString(), 'Code');
  const reason = `the other region returned ${code || String(status)}`;
  if (status >= 500) throw new StoreError('UNAVAILABLE', { reason });
  if (status !== 403) throw invalidArgument(reason);
  throw new StoreError('PERMISSION_DENIED', {
    reason,
    hint: ['AccessDenied', ''].includes(code)
      ? 'the user of the target needs s3:ListBucketVersions and s3:GetObjectVersion there'
      : 'check the access key, the secret key and the region of the target, and the clocks',
  });
}
