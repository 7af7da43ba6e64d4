import { invalidArgument, decryptText, StoreError } from '@azimuth/common';
import type { Logger, NetworkContext } from '@azimuth/common';
import { targetSecretPurpose } from '@azimuth/s3-protocol';

import { DestinationError } from './destination/destination';
import type { Destination } from './destination/destination';
import { openDestination } from './destination/open-destination';
import type { ReplicationConfig } from './replication-config';
import type { WantedStream } from './wanted-streams';

/**
 * Opens a client for a replication destination. Without usable credentials, all its copies fail.
 */
export function destinationOfTarget(
  { source: { bucketId, name }, target }: WantedStream,
  { region, rootKey }: ReplicationConfig,
  { network, clock, logger }: NetworkContext & { readonly logger: Logger },
): Destination {
  try {
    if (target === null) {
      const hint = 'set it with `azimuth replication target set`';
      throw new StoreError('NOT_FOUND', { reason: 'the destination has no target', hint });
    }
    if (rootKey === undefined) throw invalidArgument('the setting rootKey is missing');
    const purpose = targetSecretPurpose(bucketId, name);
    const secretKey = decryptText(rootKey, purpose, target.sealedSecretKey);
    return openDestination({ bucket: name, target, secretKey, region }, { network, clock });
  } catch (error) {
    logger.warn({ destination: name, error }, 'cannot use the replication target');
    return lockedDestination(error);
  }
}

function lockedDestination(cause: unknown): Destination {
  const refuse = (): Promise<never> =>
    Promise.reject(new DestinationError('bucket', 'AssumeRoleNotPermitted', cause));
  return {
    putVersion: refuse,
    putMarker: refuse,
    putAttributes: refuse,
    check: refuse,
    close: () => undefined,
  };
}
