import { coversRetention, isHeld, lockEndMs } from '@azimuth/bucket-rules';
import { hasCode, invalidArgument, StoreError } from '@azimuth/common';
import type { Clock } from '@azimuth/common';
import { EVENT_HOLD, EVENT_HOLD_PERIOD, eventHoldIn } from '@azimuth/messages';
import { decodeReplicaHeader, REPLICA_HEADER, RETENTION_MODES } from '@azimuth/records';
import type { ReplicaAttributes, VersionHead } from '@azimuth/records';
import {
  encodeKey,
  encodeValue,
  parseVersionPage,
  textOf,
  versionsQuery,
} from '@azimuth/s3-client';
import type { ListedVersion, S3Answer, S3Call, VersionPage } from '@azimuth/s3-client';

const PAGE_VERSIONS = 1_000;
const ATTEMPTS_MAX = 5;
const RETRY_MS = 1_000;

/** A version in another region, as a list for that purpose describes it. */
export interface RemoteVersion extends Omit<ListedVersion, 'isLatest' | 'replica'> {
  /** The attributes that a copy of this version has. */
  readonly attributes: ReplicaAttributes;
}

interface RemoteBucket {
  readonly bucket: string;
  readonly send: (call: S3Call) => Promise<S3Answer>;
  readonly clock: Clock;
}

/**
 * Lists all versions and delete markers of a bucket in another Azimuth region.
 *
 * @throws StoreError as `listedVersions`; INVALID_ARGUMENT when the endpoint is no Azimuth
 */
export async function* remoteVersions(remote: RemoteBucket): AsyncGenerator<RemoteVersion> {
  const send = (call: S3Call) => remote.send({ ...call, headers: { [REPLICA_HEADER]: 'list' } });
  for await (const { replica, ...version } of listedVersions({ ...remote, send })) {
    const attributes = decodeReplicaHeader(replica);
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
 * Lists all versions and delete markers of a bucket in any S3 store, in the order of
 * ListObjectVersions. Keeps one page in memory.
 *
 * @throws StoreError UNAVAILABLE, TIMEOUT, PERMISSION_DENIED, INVALID_ARGUMENT
 */
export async function* listedVersions(remote: RemoteBucket): AsyncGenerator<ListedVersion> {
  let after: VersionPage['next'] = null;
  do {
    const query = versionsQuery({ prefix: '', after, limit: PAGE_VERSIONS });
    const { body } = await ask(remote, { method: 'GET', path: `/${remote.bucket}`, query });
    const page: VersionPage = parseVersionPage(body.toString());
    yield* page.versions;
    after = page.next;
  } while (after !== null);
}

/**
 * Asks a plain S3 store whether a copy has the legal hold of its version, and at least its
 * retention (O-25). A version without a lock costs no request.
 *
 * @throws StoreError as `listedVersions`
 */
export async function hasLockOf(
  remote: RemoteBucket,
  head: VersionHead,
  copyId: string,
): Promise<boolean> {
  const { bucket, clock } = remote;
  const retention =
    lockEndMs({ retention: head.retention }) > clock.wallMs() ? head.retention : undefined;
  if (retention === undefined && !isHeld(head)) return true;
  const [path, query] = [`/${bucket}/${encodeKey(head.key)}`, `versionId=${encodeValue(copyId)}`];
  const { headers } = await ask(remote, { method: 'HEAD', path, query });
  const mode = RETENTION_MODES.find((each) => each === headers['x-amz-object-lock-mode']);
  // Some stores drop the milliseconds.
  const untilMs = Date.parse(String(headers['x-amz-object-lock-retain-until-date'])) + 999;
  const isHeldThere = headers['x-amz-object-lock-legal-hold'] === 'ON';
  const eventHold = eventHoldIn(headers[EVENT_HOLD], (unit) => headers[EVENT_HOLD_PERIOD[unit]]);
  return (
    coversRetention(mode && { mode, untilMs, ...eventHold }, retention) &&
    (isHeldThere || !isHeld(head))
  );
}

async function ask({ send, clock }: RemoteBucket, call: S3Call): Promise<S3Answer> {
  for (let attempt = 1; ; attempt += 1) {
    try {
      const answer = await send(call);
      // A copy that was deleted meanwhile has no lock.
      return call.method === 'HEAD' && answer.status === 404 ? answer : requireSuccess(answer);
    } catch (error) {
      const isTemporary = hasCode(error, 'UNAVAILABLE', 'TIMEOUT');
      if (!isTemporary || attempt === ATTEMPTS_MAX) throw error;
      await clock.sleep(RETRY_MS * attempt);
    }
  }
}

function requireSuccess(answer: S3Answer): S3Answer {
  const { status, body } = answer;
  if (status === 200) return answer;
  const code = textOf(body.toString(), 'Code');
  const reason = `the other region answers ${code || String(status)}`;
  if (status >= 500) throw new StoreError('UNAVAILABLE', { reason });
  if (status !== 403) throw invalidArgument(reason);
  throw new StoreError('PERMISSION_DENIED', {
    reason,
    hint: ['AccessDenied', ''].includes(code)
      ? 'the user of the target needs s3:ListBucketVersions and s3:GetObjectVersion there'
      : 'check the access key, the secret key and the region of the target, and the clocks',
  });
}
