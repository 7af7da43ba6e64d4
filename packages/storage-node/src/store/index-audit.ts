import { StoreError } from '@azimuth/common';

import type { ShardLocation } from '../index/index-record';
import { IndexTotals } from '../index/index-totals';
import type { StoredTotals } from '../index/index-totals';
import type { IndexScan, ShardIndex } from '../index/shard-index';
import { RUN_LENGTH, runOf } from '../segment/segment-table';
import type { SegmentName, SegmentTable } from '../segment/segment-table';

const PAGE_KEYS = 1_000;

/** A segment without a footer at startup. It may have lost records that the index points to. */
export interface DoubtfulSegment extends SegmentName {
  /** The offsets of the segment's intact records. */
  readonly offsets: ReadonlySet<number>;
  /** True if the segment has no records and no index entry points to it, so it can be removed. */
  isBlank: boolean;
  /** True once the segment has a footer. Otherwise the next startup must scan it again. */
  isSealed: boolean;
}

export interface IndexAuditOptions {
  readonly index: ShardIndex;
  readonly table: SegmentTable;
  readonly doubtful: ReadonlyMap<number, DoubtfulSegment>;
  /** True after a clean shutdown. Wrong stored shard or byte counts then mean index corruption. */
  readonly isExact: boolean;
  /** Tries to read a shard that is indexed but was not found on disk. Failure triggers a repair. */
  check(location: ShardLocation): Promise<unknown>;
}

/**
 * Reads the entire shard index once after startup, in the background. It detects index corruption
 * and entries whose shard is missing on disk (V3, V5), and corrects the stored shard and byte
 * counts, which a crash leaves stale (K2). Create it while no index change is in progress.
 */
export class IndexAudit {
  readonly #options: IndexAuditOptions;
  readonly #scan: IndexScan;
  readonly #claimed: StoredTotals;
  readonly #counted = new IndexTotals();
  /** Cached segment directory listings: one byte per segment number, 1 if its file exists. */
  readonly #runs = new Map<number, Uint8Array>();
  #locations: ShardLocation[] = [];
  #budget = 0;

  constructor(options: IndexAuditOptions) {
    this.#options = options;
    this.#scan = options.index.scan();
    this.#claimed = options.index.totals.stored;
  }

  /**
   * Audits about `keys` more index keys and file names. Returns true when the audit is complete.
   *
   * @throws StoreError STATE_CORRUPT when the index must be rebuilt
   */
  async step(keys: number): Promise<boolean> {
    for (this.#budget = keys; this.#budget > 0;) {
      const location = this.#locations.at(-1);
      if (location === undefined) {
        const page = await this.#scan.next(PAGE_KEYS);
        if (page === null) return this.#finish();
        this.#locations = page.locations;
        this.#budget -= page.keyCount;
        continue;
      }
      const run = runOf(location.segment);
      if (location.segmentKind === 'own' && !this.#runs.has(run)) await this.#list(run);
      // Pop before checking, so that a read error cannot make the audit repeat an entry for ever.
      this.#locations.pop();
      this.#counted.count(location, 1);
      if (this.#hasRecord(location)) continue;
      this.#budget -= PAGE_KEYS / 100;
      await this.#options.check(location);
    }
    return false;
  }

  async #list(run: number): Promise<void> {
    const names = await this.#options.table.listRun(run);
    const files = new Uint8Array(RUN_LENGTH);
    for (const { number } of names) files[number % RUN_LENGTH] = 1;
    this.#runs.set(run, files);
    this.#budget -= names.length;
  }

  #hasRecord({ segment, segmentKind, offsetBytes }: ShardLocation): boolean {
    const { table, doubtful } = this.#options;
    const inDoubt = doubtful.get(segment);
    if (inDoubt !== undefined) {
      inDoubt.isBlank = false;
      return inDoubt.offsets.has(offsetBytes);
    }
    if (segmentKind === 'shared') return table.get(segment) !== null;
    return this.#runs.get(runOf(segment))?.[segment % RUN_LENGTH] === 1;
  }

  #finish(): true {
    const { index, isExact } = this.#options;
    const difference = this.#counted;
    difference.add(this.#claimed, -1);
    if (isExact && !difference.isZero) {
      throw new StoreError('STATE_CORRUPT', { reason: 'the shard index has lost entries' });
    }
    index.totals.add(difference.stored, 1);
    return true;
  }
}
