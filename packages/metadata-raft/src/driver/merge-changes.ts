import { required } from '@azimuth/common';

const PARTS_PER_MERGE = 16;
/** A merge pauses for this multiple of the time that it has worked, so clients hardly notice it. */
export const MERGE_TRANQUILITY = 12;

/**
 * Chooses consecutive snapshots of changes to merge; null when no merge is due. Pure. It merges
 * only parts of similar size, so a record is rewritten once for every sixteenfold growth of the
 * state. The full snapshot and the newest one stay as they are.
 */
export function partsToMerge<Part extends { readonly sizeBytes: number }>(
  chain: readonly Part[],
): readonly Part[] | null {
  for (let first = 1; first + PARTS_PER_MERGE < chain.length; first += 1) {
    const parts = chain.slice(first, first + PARTS_PER_MERGE);
    const sizes = parts.map(({ sizeBytes }) => sizeBytes);
    const meanBytes = sizes.reduce((sum, size) => sum + size) / PARTS_PER_MERGE;
    if (required(sizes[0], 'size') <= 2 * meanBytes) return parts;
  }
  return null;
}
