import type { Logger } from '@azimuth/common';

import type { ShardLocation } from '../index/index-record';
import type { IndexChange, ShardIndex } from '../index/shard-index';
import type { Finding, Findings } from '../scrubber/findings';
import type { ShardId } from '../segment/shard-id';

export interface CorruptionReportsOptions {
  readonly diskId: string;
  readonly index: ShardIndex;
  readonly findings: Findings;
  readonly logger: Logger;
  /** Runs `task` while nothing else changes this shard. */
  exclusive(id: ShardId, task: () => Promise<void>): Promise<void>;
  apply(changes: readonly IndexChange[]): Promise<void>;
}

/**
 * Records the corrupt shards that readers find, and clears each report once the shard is readable.
 *
 * D1 Only the on-disk copy that the shard index currently points to may be reported. Nothing would
 *    ever clear a report about a copy that was already replaced or deleted.
 *
 * The methods never throw, because the caller already has its own error to report.
 */
export class CorruptionReports {
  readonly #options: CorruptionReportsOptions;

  constructor(options: CorruptionReportsOptions) {
    this.#options = options;
  }

  /** Reports a corrupt record, unless it was replaced or deleted meanwhile (D1). */
  async reportRecord(location: ShardLocation, problem: string): Promise<void> {
    const { id, attributes } = location;
    if (this.#options.findings.has(id)) return;
    await this.#exclusive(id, async () => {
      if (await this.#isAt(location)) await this.note({ id, pgId: attributes.pgId, problem });
    });
  }

  /**
   * Reports a corrupt index entry. Marks the shard as corrupt at once, then locks it and rereads
   * the entry. If a concurrent PUT has replaced it with a good one, removes the mark again (D1).
   */
  async reportIndexEntry(id: ShardId): Promise<void> {
    const { findings, index } = this.#options;
    if (findings.has(id)) return;
    const finding = { id, pgId: 0, problem: 'index entry' };
    await this.note(finding);
    await this.#exclusive(id, async () => {
      if (findings.get(id) !== finding) return;
      if ((await index.find(id)) !== 'corrupt') await this.#forget(id);
    });
  }

  /** Records a shard as corrupt. The caller must confirm that under the shard's lock (D1). */
  async note(finding: Finding): Promise<void> {
    const { diskId, findings, logger } = this.#options;
    const { id, problem } = finding;
    try {
      const isNew = await findings.add(finding);
      if (isNew) logger.warn({ diskId, ...id, problem }, 'shard is corrupt');
    } catch (error) {
      logger.error({ diskId, ...id, error }, 'cannot record a corrupt shard');
    }
  }

  /** Withdraws the corruption report `known` after the shard was read intact. */
  async reportIntact(known: Finding, location: ShardLocation): Promise<void> {
    const { id } = location;
    await this.#exclusive(id, async () => {
      const isSame = this.#options.findings.get(id) === known && (await this.#isAt(location));
      if (isSame) await this.#forget(id);
    });
  }

  async #forget(id: ShardId): Promise<void> {
    await this.#options.apply(this.#options.findings.clear(id));
  }

  async #isAt({ id, segment, offsetBytes }: ShardLocation): Promise<boolean> {
    const current = await this.#options.index.find(id);
    if (current === 'corrupt' || current === null) return false;
    return current.segment === segment && current.offsetBytes === offsetBytes;
  }

  async #exclusive(id: ShardId, task: () => Promise<void>): Promise<void> {
    const { diskId, logger } = this.#options;
    await this.#options.exclusive(id, task).catch((error: unknown) => {
      logger.warn({ diskId, ...id, error }, 'cannot update the list of corrupt shards');
    });
  }
}
