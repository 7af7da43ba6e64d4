import { indexGroupOfBlob } from '@azimuth/cluster-client';
import { groupBy } from '@azimuth/common';
import type { BlobRef } from '@azimuth/records';

import type { GatewayParts } from './gateway-service';

/** How long corruption reports are batched, so that a failed disk does not flood the Raft log. */
const COLLECT_MS = 500;
const BLOBS_MAX = 512;
/** How long repeated reports of the same shard are suppressed. */
const FORGET_MS = 60_000;
const REPORTED_MAX = 8_192;

export type CorruptionReporterOptions = Pick<
  GatewayParts,
  'metadata' | 'view' | 'clock' | 'logger'
>;

/**
 * Reports shards that a read found missing or corrupt, so that they are repaired. A report that
 * fails or overflows its batch is dropped, because scrubbing finds the same shards.
 */
export class CorruptionReporter {
  readonly #options: CorruptionReporterOptions;
  /** Blob id → indexes of the shards that are not reported yet. */
  #waiting = new Map<string, Set<number>>();
  #reported = new Set<string>();
  #cancelSend: (() => void) | null = null;
  #forgetAtMs = 0;
  #isClosed = false;

  constructor(options: CorruptionReporterOptions) {
    this.#options = options;
  }

  /** Queues a missing or corrupt shard for the next batch of reports. */
  report(blob: BlobRef, shardIndex: number): void {
    const { clock } = this.#options;
    this.#forgetOldReports();
    const name = `${blob.blobId}/${shardIndex}`;
    if (this.#isClosed || this.#reported.has(name)) return;
    let shards = this.#waiting.get(blob.blobId);
    if (shards === undefined) {
      if (this.#waiting.size >= BLOBS_MAX) return;
      shards = new Set();
      this.#waiting.set(blob.blobId, shards);
    }
    shards.add(shardIndex);
    this.#reported.add(name);
    this.#cancelSend ??= clock.schedule(COLLECT_MS, () => {
      this.#cancelSend = null;
      void this.#send();
    });
  }

  close(): void {
    this.#isClosed = true;
    this.#cancelSend?.();
  }

  #forgetOldReports(): void {
    const nowMs = this.#options.clock.monotonicMs();
    if (nowMs < this.#forgetAtMs && this.#reported.size < REPORTED_MAX) return;
    this.#reported = new Set();
    this.#forgetAtMs = nowMs + FORGET_MS;
  }

  async #send(): Promise<void> {
    const { metadata, view, logger } = this.#options;
    const waiting = this.#waiting;
    this.#waiting = new Map();
    try {
      const { indexGroups } = view.map().settings;
      const reports = Array.from(waiting, ([blobId, shards]) => ({
        blobId,
        shardIndexes: [...shards].sort((a, b) => a - b),
      }));
      const groups = groupBy(reports, ({ blobId }) => indexGroupOfBlob(blobId, indexGroups));
      for (const [group, missing] of groups) {
        await metadata.index(group, 'ReportMissingShards', { missing });
        logger.warn({ group, blobs: missing.length }, 'reported corrupt shards for repair');
      }
    } catch (error) {
      logger.warn({ error, blobs: waiting.size }, 'cannot report corrupt shards');
    }
  }
}
