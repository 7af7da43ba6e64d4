import { isUnreferenced } from '@azimuth/cluster-client';
import { mapLimited } from '@azimuth/common';
import type { OutboxEntry } from '@azimuth/records';

import { forEachIndexGroup } from '../curator-context';
import type { CuratorContext } from '../curator-context';
import { acknowledge, isOurs, outboxPages, resolveBlobs } from '../outbox';
import type { RetrySchedule } from '../schedules/retry-schedule';
import { moveBlob, targetGroup } from '../shards/move-blob';

const COPIES_IN_PARALLEL = 8;
/** Pause after a page of blobs of which none can regain full redundancy yet, to limit load. */
const FRUITLESS_PAGE_PAUSE_MS = 200;

/** Moves blobs written with reduced redundancy during an outage into normal placement groups. */
export async function restripeOutbox(
  context: CuratorContext,
  retries: RetrySchedule,
): Promise<void> {
  await forEachIndexGroup(context, async (indexGroup) => {
    let wasFruitless = false;
    for await (const entries of outboxPages(context, indexGroup, 'restripe')) {
      if (wasFruitless) await context.clock.sleep(FRUITLESS_PAGE_PAUSE_MS, context.signal);
      const ours = entries.filter((entry) => isOurs(context, entry));
      const due = ours.filter(
        (entry) => retries.isDue(entry.id) && targetGroup(context, entry.blob) !== null,
      );
      await restripePage(context, indexGroup, due, retries);
      wasFruitless = ours.length > 0 && due.length === 0;
    }
  });
}

async function restripePage(
  context: CuratorContext,
  indexGroup: string,
  due: readonly OutboxEntry[],
  retries: RetrySchedule,
): Promise<void> {
  if (due.length === 0) return;
  const resolved = await resolveBlobs(context, due);
  const obsolete = due.filter(({ blob }) => isUnreferenced(resolved, blob.blobId));
  await acknowledge(context, indexGroup, obsolete);
  await mapLimited(due, COPIES_IN_PARALLEL, async (entry) => {
    const reference = resolved.get(entry.blob.blobId);
    if (reference == null) return;
    context.signal.throwIfAborted();
    try {
      const { blob } = reference;
      await moveBlob(context, indexGroup, blob, targetGroup(context, blob));
      await acknowledge(context, indexGroup, [entry]);
    } catch (error) {
      context.signal.throwIfAborted();
      retries.postpone(entry.id);
      context.logger.warn(
        { blobId: entry.blob.blobId, error },
        'cannot re-stripe a blob yet; will retry',
      );
    }
  });
}
