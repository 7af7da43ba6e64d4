import type { Clock, Logger } from '@azimuth/common';
import type { BlobRef } from '@azimuth/records';

import type { StorageClient } from '../storage/storage-client';
import type { ClusterView } from '../view/cluster-view';

const QUEUE_LENGTH_MAX = 10_000;
const DISCARDS_AT_A_TIME_MAX = 8;
/** Delay before a blob is deleted again, to catch shards that were still being written. */
const DISCARD_AGAIN_MS = 5_000;
const AGAIN_MAX = 1_000;

interface DiscarderOptions {
  readonly view: ClusterView;
  readonly storage: StorageClient;
  readonly clock: Clock;
  readonly logger: Logger;
}

export type DiscardedBlob = Pick<BlobRef, 'blobId' | 'pgId'>;

/**
 * Deletes, in the background, the shards of blobs that nothing will ever reference. This is only an
 * optimisation: when a deletion is lost (a node is down, the queue is full), the shard is an orphan
 * and the collector deletes it later.
 */
export class BlobDiscarder {
  readonly #options: DiscarderOptions;
  readonly #queue: DiscardedBlob[] = [];
  #running = 0;
  #again = 0;
  #onIdle: (() => void)[] = [];

  constructor(options: DiscarderOptions) {
    this.#options = options;
  }

  /**
   * Discards a write that was abandoned while shards were being sent. A node that had received a
   * whole shard may make it durable after the deletion, so the deletion is repeated later.
   */
  discardAborted(blob: DiscardedBlob): void {
    this.discard([blob]);
    if (this.#again >= AGAIN_MAX) return;
    this.#again += 1;
    this.#options.clock.schedule(DISCARD_AGAIN_MS, () => {
      this.#again -= 1;
      this.discard([blob]);
    });
  }

  discard(blobs: readonly DiscardedBlob[]): void {
    for (const blob of blobs) {
      if (this.#queue.length < QUEUE_LENGTH_MAX) this.#queue.push(blob);
    }
    while (this.#running < DISCARDS_AT_A_TIME_MAX && this.#queue.length > 0) {
      this.#running += 1;
      void this.#work();
    }
  }

  async idle(): Promise<void> {
    if (this.#running === 0) return;
    await new Promise<void>((resolve) => this.#onIdle.push(resolve));
  }

  async #work(): Promise<void> {
    for (let blob = this.#queue.shift(); blob !== undefined; blob = this.#queue.shift()) {
      await this.#delete(blob);
    }
    this.#running -= 1;
    if (this.#running > 0) return;
    for (const resolve of this.#onIdle.splice(0)) resolve();
  }

  async #delete({ blobId, pgId }: DiscardedBlob): Promise<void> {
    const { view, storage, logger } = this.#options;
    try {
      const map = view.map();
      const slots = map.groups.get(pgId)?.slots ?? [];
      const deletions = slots.map(async (diskId, shardIndex) => {
        const node = map.nodes.get(map.disks.get(diskId)?.nodeId ?? '');
        if (node?.state !== 'up') return;
        await storage.deleteShard({ node, diskId, blobId, shardIndex });
      });
      const results = await Promise.allSettled(deletions);
      const failed = results.filter(({ status }) => status === 'rejected').length;
      if (failed > 0)
        logger.debug({ blobId, pgId, failed }, 'deleted only some shards of an abandoned write');
    } catch (error) {
      logger.debug({ blobId, pgId, error }, 'cannot delete the shards of an abandoned write');
    }
  }
}
