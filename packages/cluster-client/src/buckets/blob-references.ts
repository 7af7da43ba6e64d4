import { groupBy, inBatches } from '@azimuth/common';
import { indexGroupOfSlot } from '@azimuth/placement';
import { indexSlotOfBlob } from '@azimuth/records';
import type { IndexQueries } from '@azimuth/records';

import type { CallOptions, MetadataClient } from '../metadata/metadata-client';

const RESOLVE_BLOBS_MAX = 200;

/** The reference to a blob; null when nothing references it. */
export type Resolution = IndexQueries['ResolveBlobs']['result'][number];

/** Names the only index group that may reference the blob, given the number of index groups. */
export function indexGroupOfBlob(blobId: string, indexGroups: number): string {
  return indexGroupOfSlot(indexSlotOfBlob(blobId), indexGroups);
}

/**
 * Looks up what references each blob, with linearizable reads. Only an explicit null proves a blob
 * unreferenced; a missing map entry or a thrown error does not. The proof holds only for the time
 * of the read, so call this again before deleting anything (R2).
 */
export async function resolveBlobs(
  metadata: Pick<MetadataClient, 'queryIndex'>,
  indexGroups: number,
  blobIds: readonly string[],
  options: CallOptions,
): Promise<ReadonlyMap<string, Resolution>> {
  const byGroup = groupBy(new Set(blobIds), (blobId) => indexGroupOfBlob(blobId, indexGroups));
  const resolved = new Map<string, Resolution>();
  for (const [group, ids] of byGroup) {
    for (const page of inBatches(ids, RESOLVE_BLOBS_MAX)) {
      const responses = await metadata.queryIndex(
        group,
        'ResolveBlobs',
        { blobIds: page },
        options,
      );
      page.forEach((blobId, index) => {
        const response = responses[index];
        // Omit a blob that got no answer, so that it is not mistaken for an unreferenced one.
        if (response !== undefined) resolved.set(blobId, response);
      });
    }
  }
  return resolved;
}

/**
 * Yields pages of the blobs of an index group that are in one of the placement groups `pgIds`, or
 * are marked as lost. It reads all references of the index group.
 */
export async function* scanBlobs(
  metadata: Pick<MetadataClient, 'queryIndex'>,
  indexGroup: string,
  pgIds: readonly number[],
  options: CallOptions,
): AsyncGenerator<readonly NonNullable<Resolution>[]> {
  let scan: IndexQueries['ScanBlobs']['args'] = { pgIds, after: null };
  do {
    const page = await metadata.queryIndex(indexGroup, 'ScanBlobs', scan, options);
    yield page.blobs;
    scan = { pgIds, after: page.next };
  } while (scan.after !== null);
}

/** True only when the read proved that nothing references the blob. */
export function isUnreferenced(resolved: ReadonlyMap<string, Resolution>, blobId: string): boolean {
  return resolved.get(blobId) === null;
}

/** True if the blob must be kept durable: it is not known to be unreferenced or declared lost. */
export function needsProtection(
  resolved: ReadonlyMap<string, Resolution>,
  blobId: string,
): boolean {
  return !isUnreferenced(resolved, blobId) && resolved.get(blobId)?.isLost !== true;
}
