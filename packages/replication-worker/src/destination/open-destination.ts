import type { NetworkContext } from '@azimuth/common';

import { AzimuthDestination } from './azimuth-destination';
import type { Destination } from './destination';
import type { DestinationPlace } from './remote-bucket';
import { S3Destination } from './s3-destination';

/** Opens the destination that a target describes. It connects with the first call. */
export function openDestination(place: DestinationPlace, context: NetworkContext): Destination {
  return place.target.kind === 'azimuth'
    ? new AzimuthDestination(place, context)
    : new S3Destination(place, context);
}
