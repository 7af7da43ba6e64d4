import { hasCode, isOutOfSpace, StoreError } from '@azimuth/common';
import type { Logger } from '@azimuth/common';

import type { DiskSpace } from '../disk/disk-space';
import { withSpaceReservation } from '../disk/space-reservation';
import { segmentOf } from '../index/index-record';
import type { ShardLocation } from '../index/index-record';
import type { ShardIndex } from '../index/shard-index';
import { chooseSegment, compactSegment, copyBytesOf } from '../segment/compaction';
import type { CompactionAccess } from '../segment/compaction';
import { runOf } from '../segment/segment-table';
import type { Checkpoint } from './checkpoint';
import { IndexAudit } from './index-audit';
import type { RecoveryResult } from './recover-store';

export interface MaintenanceLimits {
  /** A checkpoint is due after this many new records, which bounds the replay after a crash. */
  readonly tailRecords: number;
  readonly tailSegments: number;
  /** How many shard index keys are verified during startup. The rest follow in the background. */
  readonly startAuditKeys: number;
}

export const MAINTENANCE_LIMITS: MaintenanceLimits = {
  tailRecords: 20_000,
  tailSegments: 512,
  startAuditKeys: 10_000,
};
/** Shard index keys that the background integrity check reads in one step. */
const AUDIT_KEYS = 10_000;
const PAUSED_ROUNDS_MAX = 16;
/** Maintenance rounds (about one per second) until compaction retries a corrupt segment. */
export const CORRUPTION_RETRY_ROUNDS = 3_600;
/** The space that a delete takes: its tombstone, a footer entry, and the changes of the index. */
const DELETE_BYTES = 512;
/**
 * On an almost full disk, the space that tombstones and index updates may take before further
 * deletes must wait for compaction, as a fraction of the segment size.
 */
const DELETE_BURST_SHARE = 1 / 32;

export interface MaintenanceAccess extends Omit<CompactionAccess, 'index' | 'settle' | 'take'> {
  readonly space: DiskSpace;
  readonly index: ShardIndex;
  readonly limits: MaintenanceLimits;
  readonly segmentBytesMax: number;
  readonly logger: Logger;
  sequence(): number;
  /** Resolves when the changes of shards that are running now have ended. */
  drain(): Promise<unknown>;
  /** Verifies a shard and reports any corruption. False only if it is no longer at `location`. */
  check(location: ShardLocation): Promise<boolean>;
  compacted(freedBytes: number): void;
}

/**
 * A shard store's background work: verifying its index after startup, checkpoints and compaction.
 * Call one method at a time. They throw StoreError STATE_CORRUPT when the index must be rebuilt.
 */
export class StoreMaintenance {
  readonly #access: MaintenanceAccess;
  readonly #recovery: RecoveryResult;
  #audit: IndexAudit | null;
  #saved = { records: 0, nextNumber: 0 };
  /** Fingerprint of compaction's inputs when it last found no work. It rests until they change. */
  #idleAt = '';
  /** Space used by deletes on an almost full disk. At a limit, they fail until compaction ends. */
  #burstBytes = 0;
  /** True when the file of a deleted shard could not be removed. */
  #hasLeftovers = false;
  #rounds = 0;
  #pausedUntilRound = 0;
  /**
   * The live bytes of each segment whose compaction hit corruption. So that it cannot starve the
   * others, it is skipped until that count changes, or for up to `CORRUPTION_RETRY_ROUNDS` rounds.
   */
  readonly #corrupt = new Map<number, number | undefined>();

  constructor(access: MaintenanceAccess, recovery: RecoveryResult) {
    this.#access = access;
    this.#recovery = recovery;
    this.#audit = new IndexAudit({ ...access, ...recovery, table: access.context.table });
  }

  get isAudited(): boolean {
    return this.#audit === null;
  }

  /** False after a crash, until the index's shard and byte totals are recounted (K2). */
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
   * Limits deletes on a nearly full disk, so that the tombstones they write do not use up the space
   * that compaction needs. Safe to call concurrently with the other methods.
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

  /** Writes the final checkpoint. Call it after all writes have ended. */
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

  /** A fingerprint of the store's state. Compaction that found no work waits until it changes. */
  #circumstances(): string {
    const { space, segmentBytesMax } = this.#access;
    const spareSegments = Math.min(2, space.spareBytes / segmentBytesMax);
    return [
      this.#records(),
      space.fill.toFixed(2),
      spareSegments.toFixed(1),
      this.#corrupt.size,
    ].join();
  }

  async #compactIfDue(): Promise<void> {
    const { space, segmentBytesMax } = this.#access;
    if (!space.isCritical(segmentBytesMax)) this.#burstBytes = 0;
    this.#rounds += 1;
    if (this.#rounds % CORRUPTION_RETRY_ROUNDS === 0) this.#corrupt.clear();
    if (!this.isExact || this.#rounds <= this.#pausedUntilRound) return;
    const circumstances = this.#circumstances();
    if (this.#idleAt === circumstances && this.#burstBytes === 0) return;
    try {
      await this.#compact(circumstances);
    } catch (error) {
      if (!hasCode(error, 'DISK_FULL') && !isOutOfSpace(error)) throw error;
      // Back off with jitter: other disks on this file system may compete for the same space.
      this.#pausedUntilRound = this.#rounds + this.#access.context.random.below(PAUSED_ROUNDS_MAX);
    }
  }

  async #compact(circumstances: string): Promise<void> {
    const { context, index, space, segmentBytesMax, logger } = this.#access;
    // Wait for writes and deletes in flight, so that `liveBytes` includes them.
    await this.#access.drain();
    const { liveBytes } = index.totals;
    for (const [number, bytes] of this.#corrupt) {
      if (liveBytes.get(number) !== bytes) this.#corrupt.delete(number);
    }
    const intact = context.table.all().filter(({ number }) => !this.#corrupt.has(number));
    const canDropTombstones = this.#corrupt.size === 0 && !this.#hasLeftovers;
    const segment = chooseSegment(intact, liveBytes, segmentBytesMax, space, canDropTombstones);
    if (segment === null) {
      this.#idleAt = circumstances;
      this.#burstBytes = 0;
      return;
    }
    const { number } = segment;
    // A corrupt segment is skipped until its live byte count changes, as when a shard is repaired.
    // Read that count before compacting, so that a repair during this attempt triggers a retry.
    const bytes = liveBytes.get(number);
    const copyBytes = copyBytesOf(segment, liveBytes, segmentBytesMax);
    const freedBytes = await withSpaceReservation({ ...context, space }, copyBytes, (take) =>
      compactSegment({ ...this.#access, take, settle: () => this.#settle() }, segment),
    );
    this.#access.compacted(freedBytes);
    if (freedBytes > 0) return;
    this.#corrupt.set(number, bytes);
    logger.warn({ diskId: context.diskId, segment: number }, 'cannot compact a corrupt segment');
  }

  /** Checkpoints the shard index. I/O errors are only logged: the last checkpoint stays valid. */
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
    // Note the segments that crash recovery must rescan, such as those from `nextNumber` on, and
    // only then await pending writes. That way all others are indexed by the checkpoint (K1).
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
   * Waits for running shard changes, then durably deletes single-shard segments that are no longer
   * used. Returns false if a deletion failed; that segment stays queued for the next call.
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
