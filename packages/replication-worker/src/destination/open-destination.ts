import type { NetworkContext } from '@azimuth/common';

import { AzimuthDestination } from './azimuth-destination';
import type { Destination } from './destination';
import type { DestinationAddress } from './remote-bucket';
import { S3Destination } from './s3-destination';

/** Creates a client for a replication destination. It connects on first use. */
export function openDestination(address: DestinationAddress, context: NetworkContext): Destination {
  return address.target.kind === 'azimuth'
    ? new AzimuthDestination(address, context)
    : new S3Destination(address, context);
}
