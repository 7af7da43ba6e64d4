import type { FoundVersion } from '@azimuth/objects';
import { spreadOf } from '@azimuth/s3-protocol';

import type { OperationContext } from '../../operation';

const ZONE_HEADER = 'x-azimuth-zone';

type Viewing = Pick<OperationContext, 'view'>;

/**
 * True when the object may be stored in one zone, so that its zone must be looked up. Small objects
 * are stored with the metadata, whatever their class.
 */
export function mayBeInOneZone({ head }: Pick<FoundVersion, 'head'>, { view }: Viewing): boolean {
  return (
    spreadOf(head.storageClass) === 'one-zone' &&
    head.sizeBytes > view.map().settings.inlineBytesMax
  );
}

/**
 * Returns the `x-azimuth-zone` header: the zones that a one-zone object's parts depend on (S-4).
 * Null if the object is inline, or its placement groups span zones or are not yet in this gateway's
 * cluster map.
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
