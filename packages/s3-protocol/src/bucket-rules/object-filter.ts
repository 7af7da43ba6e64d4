import { lookUp } from '@azimuth/common';
import type { VersionHead } from '@azimuth/records';

/** Selects objects. An absent field selects all. Sizes are in bytes and exclusive (L-2, L-3). */
export interface ObjectFilter {
  readonly prefix?: string | undefined;
  readonly tags?: Readonly<Record<string, string>> | undefined;
  readonly largerThan?: number | undefined;
  readonly smallerThan?: number | undefined;
}

export type FilteredVersion = Pick<VersionHead, 'key' | 'tags' | 'sizeBytes'>;

export function matchesFilter(
  { prefix = '', tags, largerThan = -1, smallerThan = Infinity }: ObjectFilter,
  version: FilteredVersion,
): boolean {
  return (
    version.key.startsWith(prefix) &&
    version.sizeBytes > largerThan &&
    version.sizeBytes < smallerThan &&
    (tags === undefined ||
      Object.entries(tags).every(([name, value]) => lookUp(version.tags, name) === value))
  );
}

export function hasSizeFilter({ largerThan, smallerThan }: ObjectFilter): boolean {
  return largerThan !== undefined || smallerThan !== undefined;
}
