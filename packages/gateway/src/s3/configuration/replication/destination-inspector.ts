import { decryptText, StoreError } from '@azimuth/common';
import type { NetworkContext } from '@azimuth/common';
import { TAKES_REPLICAS_HEADER } from '@azimuth/records';
import { childText, parseXml, S3Error, S3Session } from '@azimuth/s3-protocol';
import type { ReplicationTarget, S3ClientResponse } from '@azimuth/s3-protocol';

/** A bucket in another region, and how to reach it. */
export interface InspectedDestination {
  readonly bucket: string;
  /** The account that should own the bucket; null for any. */
  readonly accountId: string | null;
  /** The destination's endpoint and credentials. Only operators set them, which prevents SSRF. */
  readonly target: ReplicationTarget;
  /** The context string that the secret key in `target` was encrypted with, needed to decrypt. */
  readonly secretPurpose: string;
  /** True if the destination must have Object Lock, because the source bucket has it (O-25). */
  readonly needsLock?: boolean;
}

/** The result of probing a destination. `refused`: the credentials cannot read its versioning. */
export type DestinationState =
  | 'ready'
  | 'not-azimuth'
  | 'missing'
  | 'unversioned'
  | 'without-lock'
  | 'other-owner'
  | 'refused'
  | 'unreachable';

/** Checks whether buckets in other regions can accept replicas. */
export interface DestinationInspector {
  /** Probes the bucket. @throws StoreError INVALID_ARGUMENT if its credentials do not decrypt */
  inspect(destination: InspectedDestination, signal: AbortSignal): Promise<DestinationState>;
}

const IDLE_TIMEOUT_MS = 5_000;

/** Creates a probe for replication destinations. `rootKey` decrypts their secret keys. */
export function destinationInspector(
  rootKey: Buffer | null,
  context: NetworkContext,
): DestinationInspector {
  return {
    async inspect({ bucket, accountId, target, secretPurpose, needsLock = false }, signal) {
      if (rootKey === null) {
        throw new StoreError('INVALID_ARGUMENT', { reason: 'the gateway has no setting rootKey' });
      }
      const { endpoint: url, region, accessKey, sealedSecretKey } = target;
      const secretKey = decryptText(rootKey, secretPurpose, sealedSecretKey);
      const endpoint = { url, region, accessKey, secretKey };
      const session = new S3Session(endpoint, context, { idleTimeoutMs: IDLE_TIMEOUT_MS });
      const get = (
        headers: Readonly<Record<string, string>>,
        query = 'versioning=',
      ): Promise<S3ClientResponse> =>
        session.send({ method: 'GET', path: `/${bucket}`, query, headers }, signal);
      try {
        const lock = needsLock ? await get({}, 'object-lock=') : null;
        if (lock?.body.includes('ObjectLockConfigurationNotFoundError') === true)
          return 'without-lock';
        if (accountId === null) return stateOf(await get({}), target);
        const state = stateOf(await get({ 'x-amz-expected-bucket-owner': accountId }), target);
        // Bad credentials and a wrong expected owner are both refused. To tell which it was, retry
        // without `x-amz-expected-bucket-owner`.
        return state === 'refused' && stateOf(await get({}), target) !== 'refused'
          ? 'other-owner'
          : state;
      } catch (error) {
        if (error instanceof StoreError) return 'unreachable';
        // Only the XML parser throws S3Error here, so the endpoint is not an S3 service.
        if (error instanceof S3Error) return 'missing';
        throw error;
      } finally {
        session.close();
      }
    },
  };
}

function stateOf(
  { status, headers, body }: S3ClientResponse,
  { kind }: ReplicationTarget,
): DestinationState {
  if (status === 200 && versioningOf(body) !== 'Enabled') return 'unversioned';
  if (status === 200)
    return kind === 's3' || TAKES_REPLICAS_HEADER in headers ? 'ready' : 'not-azimuth';
  if (status === 404) return 'missing';
  return status >= 500 ? 'unreachable' : 'refused';
}

function versioningOf(document: Buffer): string | null {
  return childText(parseXml(document), 'Status');
}
