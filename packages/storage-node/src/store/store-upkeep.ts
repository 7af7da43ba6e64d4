import { hasCode, isOutOfSpace, StoreError } from '@azimuth/common';
import type { Logger } from '@azimuth/common';

import { withCopyRoom } from '../disk/copy-room';
import type { DiskSpace } from '../disk/disk-space';
import type { ShardLocation } from '../index/index-record';
import { segmentOf } from '../index/index-record';
import type { ShardIndex } from '../index/shard-index';
import { chooseSegment, compactSegment, copyBytesOf } from '../segment/compaction';
import type { CompactionAccess } from '../segment/compaction';
import { runOf } from '../segment/segment-table';
import type { Checkpoint } from './checkpoint';
import { IndexAudit } from './index-audit';
import type { RecoveryResult } from './recover-store';

export interface UpkeepLimits {
  /** A checkpoint is due after this many records, or this many new segments. A start reads them. */
  readonly tailRecords: number;
  readonly tailSegments: number;
  /** The keys that the audit reads during a start. A small disk is then done. */
  readonly startAuditKeys: number;
}

export const UPKEEP_LIMITS: UpkeepLimits = {
  tailRecords: 20_000,
  tailSegments: 512,
  startAuditKeys: 10_000,
};
/** The keys that the audit reads in each later round of maintenance. */
const AUDIT_KEYS = 10_000;
const PAUSED_ROUNDS_MAX = 16;
/** About an hour. A read error may have passed by then. */
export const DAMAGE_ROUNDS = 3_600;
/** The space that a delete takes: its tombstone, a footer entry, and the changes of the index. */
const DELETE_BYTES = 512;
/** What deletes may take of critical space before compaction catches up, as a share of a segment. */
const DELETE_BURST_SHARE = 1 / 32;

/** The parts of the store that its upkeep needs. */
export interface UpkeepAccess extends Omit<CompactionAccess, 'index' | 'settle' | 'take'> {
  readonly space: DiskSpace;
  readonly index: ShardIndex;
  readonly limits: UpkeepLimits;
  readonly segmentBytesMax: number;
  readonly logger: Logger;
  sequence(): number;
  /** Resolves when the changes of shards that are running now have ended. */
  drain(): Promise<unknown>;
  check(location: ShardLocation): Promise<void>;
  compacted(freedBytes: number): void;
}

/**
 * The background work of a store: the audit after a start, checkpoints and compaction. Call one
 * method at a time. They throw StoreError STATE_CORRUPT when the index must be rebuilt.
 */
export class StoreUpkeep {
  readonly #access: UpkeepAccess;
  readonly #recovery: RecoveryResult;
  #audit: IndexAudit | null;
  /** The counts of records and segment numbers at the last checkpoint. */
  #saved = { records: 0, nextNumber: 0 };
  /** The `#circumstances` when compaction last found nothing to do. */
  #tidyAt = '';
  /** What deletes have taken of critical space since compaction last caught up. */
  #burstBytes = 0;
  /** True when the file of a deleted shard could not be removed. */
  #hasLeftovers = false;
  #rounds = 0;
  #pausedUntilRound = 0;
  /**
   * The live bytes of each segment whose compaction met damage. It waits until repair or a delete
   * changes them, or for `DAMAGE_ROUNDS`, because it would keep all others from their turn.
   */
  readonly #damaged = new Map<number, number | undefined>();

  constructor(access: UpkeepAccess, recovery: RecoveryResult) {
    this.#access = access;
    this.#recovery = recovery;
    this.#audit = new IndexAudit({ ...access, ...recovery, table: access.context.table });
  }

  get isAudited(): boolean {
    return this.#audit === null;
  }

  /** False while the totals lack the last changes before a crash (K2). */
  get isExact(): boolean {
    return this.isAudited || this.#recovery.isExact;
  }

  async start(): Promise<void> {
    await this.#stepAudit(this.#access.limits.startAuditKeys);
    await this.#saveIfPossible(false);
  }

  async round(): Promise<void> {
    const { context, limits } = this.#access;
    if (!context.health.isReadOnly) {
      const isDue =
        this.#records() - this.#saved.records >= limits.tailRecords ||
        context.table.nextNumber - this.#saved.nextNumber >= limits.tailSegments;
      if (isDue) await this.#save(false);
      await this.#compactIfDue();
    }
    await this.#stepAudit(AUDIT_KEYS);
  }

  /**
   * Backpressure for deletes from shared segments. They take space and only compaction frees it, so
   * they must not use up what compaction needs for its copy. It may run beside the other methods.
   *
   * @throws StoreError DISK_FULL until compaction has caught up
   */
  async admitDelete(): Promise<void> {
    const { space, segmentBytesMax, context } = this.#access;
    if (space.isCritical(segmentBytesMax)) {
      if (this.#burstBytes >= DELETE_BURST_SHARE * segmentBytesMax) {
        throw new StoreError('DISK_FULL', {
          diskId: context.diskId,
          reason: 'deletes wait for compaction',
        });
      }
      this.#burstBytes += DELETE_BYTES;
    }
    await space.charge(DELETE_BYTES);
  }

  /** Call it when nothing changes any more. */
  stop(): Promise<void> {
    return this.#saveIfPossible(this.isExact, true);
  }

  #records(): number {
    return this.#access.log.recordCount;
  }

  async #stepAudit(keys: number): Promise<void> {
    if ((await this.#audit?.step(keys)) !== true) return;
    this.#audit = null;
    const { table, health } = this.#access.context;
    if (health.isReadOnly) return;
    for (const segment of this.#recovery.doubtful.values()) {
      if (segment.isBlank) await table.remove(segment);
      if (segment.isBlank || segment.isSealed) table.settle(segment.number);
    }
  }

  /** Changes with each record, and with the free space, of which own segments take their part. */
  #circumstances(): string {
    const { space, segmentBytesMax } = this.#access;
    const room = Math.min(2, space.spareBytes / segmentBytesMax);
    return [this.#records(), space.fill.toFixed(2), room.toFixed(1), this.#damaged.size].join();
  }

  async #compactIfDue(): Promise<void> {
    const { space, segmentBytesMax } = this.#access;
    if (!space.isCritical(segmentBytesMax)) this.#burstBytes = 0;
    this.#rounds += 1;
    if (this.#rounds % DAMAGE_ROUNDS === 0) this.#damaged.clear();
    if (!this.isExact || this.#rounds <= this.#pausedUntilRound) return;
    const circumstances = this.#circumstances();
    if (this.#tidyAt === circumstances && this.#burstBytes === 0) return;
    try {
      await this.#compact(circumstances);
    } catch (error) {
      if (!hasCode(error, 'DISK_FULL') && !isOutOfSpace(error)) throw error;
      // Other disks may have tried for the same room. They must not all try again together.
      this.#pausedUntilRound = this.#rounds + this.#access.context.random.below(PAUSED_ROUNDS_MAX);
    }
  }

  async #compact(circumstances: string): Promise<void> {
    const { context, index, space, segmentBytesMax, logger } = this.#access;
    // The totals follow a record a little later than the log counts it.
    await this.#access.drain();
    const { liveBytes } = index.totals;
    for (const [number, bytes] of this.#damaged) {
      if (liveBytes.get(number) !== bytes) this.#damaged.delete(number);
    }
    const sound = context.table.all().filter(({ number }) => !this.#damaged.has(number));
    const canDropTombstones = this.#damaged.size === 0 && !this.#hasLeftovers;
    const segment = chooseSegment(sound, liveBytes, segmentBytesMax, space, canDropTombstones);
    if (segment === null) {
      this.#tidyAt = circumstances;
      this.#burstBytes = 0;
      return;
    }
    const { number } = segment;
    // Before the attempt, because repair may replace the damaged record during it.
    const bytes = liveBytes.get(number);
    const copyBytes = copyBytesOf(segment, liveBytes, segmentBytesMax);
    const freedBytes = await withCopyRoom({ ...context, space }, copyBytes, (take) =>
      compactSegment({ ...this.#access, take, settle: () => this.#settle() }, segment),
    );
    this.#access.compacted(freedBytes);
    if (freedBytes > 0) return;
    this.#damaged.set(number, bytes);
    logger.warn({ diskId: context.diskId, segment: number }, 'cannot compact a damaged segment');
  }

  /** A start or a stop must not fail for a checkpoint: the last one stays valid. */
  async #saveIfPossible(isExact: boolean, isLast = false): Promise<void> {
    const { context, logger } = this.#access;
    if (context.health.isReadOnly) return;
    await this.#save(isExact, isLast).catch((error: unknown) => {
      if (hasCode(error, 'STATE_CORRUPT')) throw error;
      logger.warn({ diskId: context.diskId, error }, 'cannot write a checkpoint');
    });
  }

  async #save(isExact: boolean, isLast = false): Promise<void> {
    const { context, index } = this.#access;
    const { table } = context;
    // K1: fix the tail first. Everything before it is in the index once the store has drained.
    const { nextNumber } = table;
    const records = this.#records();
    const unsettled = table.unsettled();
    const shared = table
      .all()
      .filter(({ kind, number }) => kind === 'shared' && table.isSettled(number))
      .map(
        ({ number, sizeBytes, tombstoneBytes, minSequence, footerBytes }) =>
          [number, sizeBytes, tombstoneBytes, minSequence, footerBytes] as const,
      );
    await this.#settle();
    await context.directorySync.run();
    await index.sync(isLast);
    const sequence = this.#access.sequence();
    const totals = index.totals.stored;
    const checkpoint: Checkpoint = { nextNumber, unsettled, sequence, shared, totals, isExact };
    await index.writeMeta('checkpoint', checkpoint);
    this.#saved = { records, nextNumber };
  }

  /**
   * Waits for the running changes, and removes the own segments of dead records durably. Returns
   * false when such a file is left. The index then remembers it for the next attempt.
   */
  async #settle(): Promise<boolean> {
    const { context, index, logger } = this.#access;
    const { table, diskId } = context;
    await this.#access.drain();
    const removed: ShardLocation[] = [];
    let isClean = true;
    for await (const location of index.removals()) {
      try {
        await table.remove(segmentOf(location));
        removed.push(location);
      } catch (error) {
        isClean = false;
        logger.error({ diskId, error }, 'cannot delete a segment');
      }
    }
    for (const run of new Set(removed.map(({ segment }) => runOf(segment)))) {
      await context.runs.sync(run);
    }
    await this.#access.apply(removed.map((location) => ({ kind: 'removed', location })));
    this.#hasLeftovers = !isClean;
    return isClean;
  }
}
