import type { CrashLoopDetector } from '@azimuth/common';

import type { SegmentStoreOptions } from './segment-store';
import { SegmentStore } from './segment-store';

/**
 * Opens the store of a disk. After a crash loop, first deletes the index, calls `onDiscard`, and
 * rebuilds the index from the segments. The caller must reset `starts` when it closes the store.
 *
 * @throws StoreError see {@link SegmentStore.open}.
 */
export function openStoreOf(
  options: SegmentStoreOptions,
  starts: CrashLoopDetector,
  onDiscard: () => void,
): Promise<SegmentStore> {
  return starts.guard(async (isCrashLoop) => {
    if (isCrashLoop) {
      const { logger, identity, indexBackend } = options;
      const { diskId } = identity;
      logger.warn({ diskId }, 'crash loop detected; shard index is rebuilt as a precaution');
      await indexBackend.destroy();
      onDiscard();
    }
    return SegmentStore.open(options);
  });
}
