import { indexGroupOfBlob } from '@azimuth/cluster-client';
import { groupBy } from '@azimuth/common';
import type { BlobRef } from '@azimuth/records';

import type { GatewayParts } from './gateway-service';

/** We collect reports for this time, so that a broken disk costs one command and not thousands. */
const COLLECT_MS = 500;
const BLOBS_MAX = 512;
/** A shard is not reported again within this time. By then, repair knows it or never will. */
const FORGET_MS = 60_000;
const REPORTED_MAX = 8_192;

export type DamageReporterOptions = Pick<GatewayParts, 'metadata' | 'view' | 'clock' | 'logger'>;

/**
 * Reports the shards that a read found missing or damaged, so that they are repaired. This is best
 * effort and bounded: a report that does not fit or that fails is dropped, because the scrub finds
 * the damage too.
 */
export class DamageReporter {
  readonly #options: DamageReporterOptions;
  /** Blob id → indexes of the shards that are not reported yet. */
  #waiting = new Map<string, Set<number>>();
  #reported = new Set<string>();
  #cancelSend: (() => void) | null = null;
  #forgetAtMs = 0;
  #isClosed = false;

  constructor(options: DamageReporterOptions) {
    this.#options = options;
  }

  /** Returns without waiting for the report to be sent. */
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

  /** Drops the reports that are not sent yet. */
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
      const damaged = Array.from(waiting, ([blobId, shards]) => ({
        blobId,
        shardIndexes: [...shards].sort((a, b) => a - b),
      }));
      const groups = groupBy(damaged, ({ blobId }) => indexGroupOfBlob(blobId, indexGroups));
      for (const [group, missing] of groups) {
        await metadata.index(group, 'ReportMissingShards', { missing });
        logger.warn({ group, blobs: missing.length }, 'reported damaged shards for repair');
      }
    } catch (error) {
      logger.warn({ error, blobs: waiting.size }, 'cannot report damaged shards; will retry');
    }
  }
}
