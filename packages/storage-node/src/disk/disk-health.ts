import { isResourceExhaustion, StoreError } from '@azimuth/common';
import type { Logger } from '@azimuth/common';
import type { DiskId, DiskState } from '@azimuth/placement';

import type { Disk } from './disk';

export const FENCED_MARKER_PATH = 'fenced';
/**
 * A disk whose index ran out of space is reopened after this many checks in a row find free space.
 * This avoids flapping: each reopening triggers a comparison of its shards with other disks.
 */
export const ROUNDS_BEFORE_REOPENING = 10;
const EXHAUSTED = 'the process has run out of file descriptors or memory';

/**
 * Tells whether a disk accepts writes. A failed fsync fences the disk permanently: the kernel may
 * have dropped the dirty pages and may report success the next time. A retry would then acknowledge
 * lost bytes.
 */
export class DiskHealth {
  readonly #diskId: DiskId;
  readonly #disk: Disk;
  readonly #logger: Logger;
  #fencedReason: string | null = null;
  #isLowOnSpace = false;
  #isSuspended = false;
  #roundsWithSpace = 0;

  constructor(diskId: DiskId, { disk, logger }: { readonly disk: Disk; readonly logger: Logger }) {
    this.#diskId = diskId;
    this.#disk = disk;
    this.#logger = logger;
  }

  get state(): Exclude<DiskState, 'down' | 'lost'> {
    if (this.#fencedReason !== null) return 'fenced';
    return this.#isLowOnSpace || this.#isSuspended ? 'full' : 'online';
  }

  /** True after an I/O failure or resource exhaustion. The disk then rejects even deletes. */
  get isReadOnly(): boolean {
    return this.#fencedReason !== null || this.#isSuspended;
  }

  get isSuspended(): boolean {
    return this.#isSuspended;
  }

  setLowOnSpace(isLowOnSpace: boolean): void {
    this.#isLowOnSpace = isLowOnSpace;
  }

  /**
   * Makes the disk permanently read-only, unless the cause is resource exhaustion. After a failed
   * fsync of a file, call `fence` instead: data may be lost whatever the cause.
   */
  fenceUnlessExhausted(reason: string, cause: unknown): StoreError {
    if (!isResourceExhaustion(cause)) return this.fence(reason, cause);
    return new StoreError('OVERLOADED', { diskId: this.#diskId, reason: EXHAUSTED }, cause);
  }

  /** Makes the disk read-only until it is replaced. Returns the error for all waiting callers. */
  fence(reason: string, cause?: unknown): StoreError {
    const diskId = this.#diskId;
    if (this.#fencedReason === null) {
      this.#fencedReason = reason;
      this.#logger.error({ diskId, reason }, 'disk fenced');
      // Persist the read-only state for the next startup, if the failed disk still allows it.
      this.#writeMarker(reason).catch(() => undefined);
    }
    return new StoreError('DISK_FENCED', { diskId, reason }, cause);
  }

  /**
   * Makes the disk read-only until it is reopened, after its shard index ran out of space, file
   * descriptors or memory. The index may then lack shards that are on disk, and its LevelDB may
   * refuse all further writes. Returns the error for all waiting callers.
   */
  suspend(cause: unknown): StoreError {
    const diskId = this.#diskId;
    const reason = isResourceExhaustion(cause) ? EXHAUSTED : 'no space for the shard index';
    if (!this.#isSuspended) this.#logger.error({ diskId }, `${reason}; disk is read-only`);
    this.#isSuspended = true;
    return new StoreError('DISK_FULL', { diskId, reason }, cause);
  }

  /** True once a disk stopped by `suspend` has had free space for several calls in a row. */
  isReopeningDue(hasSpace: boolean): boolean {
    const isWaiting = this.#isSuspended && this.#fencedReason === null;
    this.#roundsWithSpace = isWaiting && hasSpace ? this.#roundsWithSpace + 1 : 0;
    return this.#roundsWithSpace >= ROUNDS_BEFORE_REOPENING;
  }

  /** @throws StoreError DISK_FENCED after an I/O failure, DISK_FULL after resource exhaustion */
  requireWritable(): void {
    const [diskId, reason] = [this.#diskId, this.#fencedReason];
    if (reason !== null) throw new StoreError('DISK_FENCED', { diskId, reason });
    if (this.#isSuspended) throw new StoreError('DISK_FULL', { diskId });
  }

  /** Writes the marker file that keeps the disk fenced after a restart. */
  async #writeMarker(reason: string): Promise<void> {
    const file = await this.#disk.open(FENCED_MARKER_PATH, 'create');
    await file.write([Buffer.from(`${reason}\n`)], 0);
    await file.close();
  }
}
