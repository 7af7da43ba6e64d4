import type { DiskId } from '@azimuth/placement';

import type { CuratorContext } from '../curator-context';
import { addressOf, attributesOf, readRange, WINDOW_BYTES, writeShard } from './blob-shards';
import type { BlobShape } from './blob-shards';
import type { RebuildTarget } from './rebuild-shards';

/**
 * Copies a shard between disks, verifying every page at both ends. A failed copy is only logged:
 * the caller must verify the new shard, and rebuild it from others if necessary.
 */
export async function copyShard(
  context: CuratorContext,
  blob: BlobShape,
  { from, target }: { readonly from: DiskId; readonly target: RebuildTarget },
): Promise<void> {
  const map = context.view.map();
  const source = addressOf(map, from, blob.blobId, target.shardIndex);
  const address = addressOf(map, target.diskId, blob.blobId, target.shardIndex);
  if (source === null || address === null) return;
  const { storage, throttle, metrics, logger, signal } = context;
  const attributes = attributesOf(blob);
  const { shardSizeBytes } = attributes;
  const writer = storage.openShard(address, attributes, signal);
  try {
    await writeShard(writer, async () => {
      for (let at = 0; at < shardSizeBytes; at += WINDOW_BYTES) {
        const range = { from: at, to: Math.min(at + WINDOW_BYTES, shardSizeBytes) };
        await throttle.run(async () => {
          await writer.write(await readRange(context, source, shardSizeBytes, range));
        }, signal);
      }
    });
  } catch (error) {
    signal.throwIfAborted();
    logger.info({ blobId: blob.blobId, from, error }, 'a shard could not be copied');
    return;
  }
  metrics.shardsCopied.inc();
  metrics.bytesCopied.inc(shardSizeBytes);
}
