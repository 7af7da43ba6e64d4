import type { CrashLoopDetector } from '@azimuth/common';

import type { SegmentStoreOptions } from './store-options';
import { SegmentStore } from './segment-store';

/**
 * Opens the store of a disk. After a crash loop, first deletes the index, calls `onDiscard`, and
 * rebuilds the index from the segments. The caller must call `starts.end()`, even if this fails.
 *
 * @throws StoreError see {@link SegmentStore.open}.
 */
export async function openStoreOf(
  options: SegmentStoreOptions,
  starts: CrashLoopDetector,
  onDiscard: () => void,
): Promise<SegmentStore> {
  if (await starts.begin()) {
    const { logger, identity, indexBackend } = options;
    const { diskId } = identity;
    logger.warn({ diskId }, 'crash loop detected; shard index is rebuilt as a precaution');
    await indexBackend.destroy();
    onDiscard();
  }
  return SegmentStore.open(options);
}
