import type { Resolution } from '@azimuth/cluster-client';
import { mapLimited } from '@azimuth/common';
import { isSuperseded, isToBeEmptied } from '@azimuth/placement';
import type { BlobRef } from '@azimuth/records';

import type { CuratorContext } from '../curator-context';
import { indexGroupOfBlob } from '../outbox';
import { readableNodeOf } from './blob-shards';

const CHECKS_IN_PARALLEL = 8;

/**
 * Verifies the shards of those blobs that are marked as lost, because a disk may have returned. A
 * blob with k intact shards loses its mark and is repaired. Returns the ids of the ones still lost.
 */
export async function recheckLost(
  context: CuratorContext,
  resolved: ReadonlyMap<string, Resolution>,
): Promise<ReadonlySet<string>> {
  const { metadata, logger, signal } = context;
  const marked = [...resolved.values()].flatMap((each) => (each?.isLost === true ? each.blob : []));
  const lost = new Set(marked.map(({ blobId }) => blobId));
  await mapLimited(marked, CHECKS_IN_PARALLEL, async (blob) => {
    const { blobId } = blob;
    const shardIndexes = await repairableShards(context, blob);
    if (shardIndexes === null) return;
    const args = { missing: [{ blobId, shardIndexes }], mustMove: isLeftBehind(context, blob) };
    await metadata.index(indexGroupOfBlob(context, blobId), 'MarkBlobsFound', args, { signal });
    logger.info({ blobId }, 'a lost blob is readable again');
    lost.delete(blobId);
  });
  return lost;
}

/** True if the blob's placement group is being evacuated. Evacuation skips lost blobs. */
function isLeftBehind({ view }: CuratorContext, { pgId }: BlobRef): boolean {
  const map = view.map();
  const group = map.groups.get(pgId);
  if (group === undefined) return false;
  return group.interim === undefined ? isSuperseded(map, group) : isToBeEmptied(group);
}

/** The indexes of the shards not proven intact; null if there are more than m, too many to fix. */
async function repairableShards(
  { view, control, signal }: CuratorContext,
  { blobId, pgId, profile }: BlobRef,
): Promise<number[] | null> {
  const map = view.map();
  const group = map.groups.get(pgId);
  if (group === undefined) return null;
  const missing: number[] = [];
  for (const [shardIndex, diskId] of group.slots.entries()) {
    const node = readableNodeOf(map, diskId);
    const names = [{ blobId, shardIndex }];
    const verdicts = node && (await control.verifyShards(node, diskId, names, signal));
    if (verdicts?.[0] !== 'intact') missing.push(shardIndex);
    if (missing.length > profile.m) return null;
  }
  return missing;
}
