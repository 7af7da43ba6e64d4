import type { FoundVersion } from '@azimuth/objects';
import { spreadOf } from '@azimuth/s3-protocol';

import type { OperationContext } from '../../operation';

const ZONE_HEADER = 'x-azimuth-zone';

type Viewing = Pick<OperationContext, 'view'>;

/** True if the object has a one-zone storage class and is too large to be stored inline. */
export function mayBeInOneZone({ head }: Pick<FoundVersion, 'head'>, { view }: Viewing): boolean {
  return (
    spreadOf(head.storageClass) === 'one-zone' &&
    head.sizeBytes > view.map().settings.inlineBytesMax
  );
}

/**
 * Returns the `x-azimuth-zone` header, which lists the zone of each blob of a one-zone object
 * (S-4). Null if none of the object's blobs is known to be confined to one zone.
 */
export function zoneHeaders(
  version: FoundVersion,
  context: Viewing,
): Readonly<Record<string, string>> | null {
  if (!mayBeInOneZone(version, context)) return null;
  const { groups } = context.view.map();
  const zones = new Set<string>();
  for (const { pgId } of version.body?.blobs ?? []) {
    const zone = groups.get(pgId)?.zone;
    if (zone !== undefined) zones.add(zone);
  }
  return zones.size === 0 ? null : { [ZONE_HEADER]: [...zones].sort().join(', ') };
}
