import type { ShardAttributes, ShardCut } from '@azimuth/cluster-client';
import { invalidArgument, StoreError } from '@azimuth/common';
import type { Clock } from '@azimuth/common';
import { stripeLayout } from '@azimuth/placement';

import { shardName } from '../segment/shard-id';
import type { ShardId } from '../segment/shard-id';
import type { ShardUpload } from '../store/shard-store';
import type { Exchange } from './request-connection';

const POLL_MS = 10;
/** How long a request to truncate a running upload to N bytes waits for those N bytes to arrive. */
const CUT_WAIT_MS = 5_000;

interface DiskShard {
  readonly diskId: string;
  readonly id: ShardId;
}

interface OpenUpload {
  readonly attributes: ShardAttributes;
  readonly upload: ShardUpload;
  readonly exchange: Pick<Exchange, 'destroy'>;
}

/** The shards that a node is receiving. Admission at the gateways bounds their number. */
export class OpenUploads {
  readonly #clock: Clock;
  readonly #open = new Map<string, OpenUpload>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get count(): number {
    return this.#open.size;
  }

  /** Registers an upload in progress. Returns a function that unregisters it. */
  add(location: DiskShard, open: OpenUpload): () => void {
    const key = keyOf(location);
    this.#open.set(key, open);
    return () => {
      if (this.#open.get(key) === open) this.#open.delete(key);
    };
  }

  /**
   * Ends a running shard upload early, because the writer has shortened the blob to
   * `blobSizeBytes`. Waits for the bytes of the shorter shard, and stores them.
   *
   * @throws StoreError SHARD_NOT_FOUND when those bytes do not arrive in time; INVALID_ARGUMENT;
   *   the errors of `ShardUpload.finish`
   */
  async cut(location: DiskShard, { blobSizeBytes, tableChecksum }: ShardCut): Promise<void> {
    for (let waitedMs = 0; waitedMs < CUT_WAIT_MS; waitedMs += POLL_MS) {
      const open = this.#open.get(keyOf(location));
      const shorter = open && shorterShard(open.attributes, blobSizeBytes);
      if (open && shorter && open.upload.receivedBytes >= shorter.shardSizeBytes) {
        const stored = open.upload.cut(shorter, tableChecksum);
        // Close the upload's connection at once, so that no late byte lands in a reused buffer.
        open.exchange.destroy();
        return stored;
      }
      await this.#clock.sleep(POLL_MS);
    }
    throw new StoreError('SHARD_NOT_FOUND', { reason: 'no upload has these bytes' });
  }

  /** Resolves when no upload is open, or after `waitMs`. */
  async drained(waitMs: number): Promise<void> {
    const deadlineMs = this.#clock.monotonicMs() + waitMs;
    while (this.count > 0 && this.#clock.monotonicMs() < deadlineMs) {
      await this.#clock.sleep(POLL_MS);
    }
  }
}

function keyOf({ diskId, id }: DiskShard): string {
  return `${diskId}/${shardName(id)}`;
}

/** A shard's attributes for an upload that ends early. Only whole stripes keep their layout. */
function shorterShard(whole: ShardAttributes, blobSizeBytes: number): ShardAttributes {
  const layout = stripeLayout(blobSizeBytes, whole.profile, whole.blockBytes);
  const isPrefix = layout.fullStripes > 0 && layout.tailBlockBytes === 0;
  if (!isPrefix || blobSizeBytes >= whole.blobSizeBytes) throw invalidArgument('size');
  return { ...whole, blobSizeBytes, shardSizeBytes: layout.shardSizeBytes };
}
