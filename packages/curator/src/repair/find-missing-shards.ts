import type { PlacementGroup } from '@azimuth/placement';

import type { CuratorContext } from '../curator-context';
import { resolveBlobs } from '../outbox';
import { disksOfGroup, listGroup, readableDisks } from '../shards/group-listing';
import { reportMissing } from '../shards/report-missing';

interface FoundShards {
  readonly blobs: number;
  readonly reportedShards: number;
}

/**
 * Compares the shard lists of a group's disks with the referenced blobs, and reports shards that a
 * readable slot should list but does not. The repair outbox does the rest; if a shard only arrived
 * late, repair finds it intact. Unreachable slots are skipped, because their content is unknown.
 * The group is compared again when they return. In contrast to a verification, no shard is read.
 */
export async function findMissingShards(
  context: CuratorContext,
  group: PlacementGroup,
): Promise<FoundShards> {
  const map = context.view.map();
  const readable = new Set(readableDisks(map, disksOfGroup(group)));
  const slots = [...group.slots.keys()].filter((slot) => readable.has(group.slots[slot] ?? ''));
  let blobs = 0;
  let reportedShards = 0;
  for await (const page of listGroup(context, group, [...readable])) {
    blobs += page.length;
    const short = page.filter(({ present }) => slots.some((slot) => !present.has(slot)));
    if (short.length > 0) reportedShards += await reportShort(context, short, slots);
    await context.throttle.run(() => Promise.resolve(), context.signal);
  }
  return { blobs, reportedShards };
}

async function reportShort(
  context: CuratorContext,
  short: readonly { readonly blob: { blobId: string }; readonly present: ReadonlySet<number> }[],
  slots: readonly number[],
): Promise<number> {
  const blobIds = short.map(({ blob }) => blob.blobId);
  const resolved = await resolveBlobs(context, blobIds);
  const missing = short.flatMap(({ blob: { blobId }, present }) => {
    const isReferenced = resolved.get(blobId) != null;
    const shardIndexes = slots.filter((slot) => !present.has(slot));
    return isReferenced ? [{ blobId, shardIndexes }] : [];
  });
  return reportMissing(context, missing, 'reconcile');
}
