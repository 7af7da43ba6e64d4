import { openSealedText, StoreError } from '@azimuth/common';
import type { NetworkContext } from '@azimuth/common';
import { TAKES_REPLICAS_HEADER } from '@azimuth/records';
import { childText, parseXml, S3Error, S3Session } from '@azimuth/s3-protocol';
import type { ReplicationTarget, S3Answer } from '@azimuth/s3-protocol';

/** A bucket in another region, and how to reach it. */
export interface InspectedDestination {
  readonly bucket: string;
  /** The account that should own the bucket; null for any. */
  readonly accountId: string | null;
  /** Only operators set targets, so a client cannot make the gateway send requests to any host. */
  readonly target: ReplicationTarget;
  /** What the secret key of the target is sealed for. */
  readonly secretPurpose: string;
  /** True when the source bucket has Object Lock (O-25). */
  readonly needsLock?: boolean;
}

/** `refused`: the credentials of the target may not read the versioning of the bucket. */
export type DestinationState =
  | 'ready'
  | 'not-azimuth'
  | 'missing'
  | 'unversioned'
  | 'without-lock'
  | 'other-owner'
  | 'refused'
  | 'unreachable';

/** Asks buckets in other regions whether they can take replicas. */
export interface DestinationInspector {
  /** @throws StoreError INVALID_ARGUMENT when the gateway cannot decrypt the secret key. */
  inspect(destination: InspectedDestination, signal: AbortSignal): Promise<DestinationState>;
}

const SILENT_MS_MAX = 5_000;

/** @param rootKey null when the gateway has none. */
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
      const secretKey = openSealedText(rootKey, secretPurpose, sealedSecretKey);
      const endpoint = { url, region, accessKey, secretKey };
      const session = new S3Session(endpoint, context, { silentMsMax: SILENT_MS_MAX });
      const ask = (
        headers: Readonly<Record<string, string>>,
        query = 'versioning=',
      ): Promise<S3Answer> =>
        session.send({ method: 'GET', path: `/${bucket}`, query, headers }, signal);
      try {
        const lock = needsLock ? await ask({}, 'object-lock=') : null;
        if (lock?.body.includes('ObjectLockConfigurationNotFoundError') === true)
          return 'without-lock';
        if (accountId === null) return stateOf(await ask({}), target);
        const state = stateOf(await ask({ 'x-amz-expected-bucket-owner': accountId }), target);
        // The bucket gives the same answer to wrong credentials and to a wrong owner.
        return state === 'refused' && stateOf(await ask({}), target) !== 'refused'
          ? 'other-owner'
          : state;
      } catch (error) {
        if (error instanceof StoreError) return 'unreachable';
        // What answers there is not S3.
        if (error instanceof S3Error) return 'missing';
        throw error;
      } finally {
        session.close();
      }
    },
  };
}

function stateOf(
  { status, headers, body }: S3Answer,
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
