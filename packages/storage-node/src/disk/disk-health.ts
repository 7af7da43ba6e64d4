import { StoreError } from '@azimuth/common';
import type { DiskId, DiskState } from '@azimuth/placement';

/**
 * Tells whether a disk accepts writes. A failed fsync fences the disk permanently: the kernel may
 * have dropped the dirty pages and may report success the next time. A retry would then acknowledge
 * lost bytes.
 */
export class DiskHealth {
  readonly #diskId: DiskId;
  readonly #onFenced: (reason: string) => void;
  #fencedReason: string | null = null;
  #isLowOnSpace = false;
  #isSuspended = false;

  constructor(diskId: DiskId, onFenced: (reason: string) => void) {
    this.#diskId = diskId;
    this.#onFenced = onFenced;
  }

  get state(): Exclude<DiskState, 'down' | 'lost'> {
    if (this.#fencedReason !== null) return 'fenced';
    return this.#isLowOnSpace || this.#isSuspended ? 'full' : 'online';
  }

  /** True when the disk takes not even deletes. */
  get isReadOnly(): boolean {
    return this.#fencedReason !== null || this.#isSuspended;
  }

  get isSuspended(): boolean {
    return this.#isSuspended && this.#fencedReason === null;
  }

  setLowOnSpace(isLowOnSpace: boolean): void {
    this.#isLowOnSpace = isLowOnSpace;
  }

  /** Makes the disk read-only until it is replaced. Returns the error for all waiting callers. */
  fence(reason: string, cause?: unknown): StoreError {
    if (this.#fencedReason === null) {
      this.#fencedReason = reason;
      this.#onFenced(reason);
    }
    return new StoreError('DISK_FENCED', { diskId: this.#diskId, reason }, cause);
  }

  /**
   * Makes the disk read-only until its store is opened again: the index had no room, so it is now
   * behind the segments. Returns the error for all waiting callers.
   */
  suspend(cause: unknown): StoreError {
    this.#isSuspended = true;
    return new StoreError('DISK_FULL', { diskId: this.#diskId }, cause);
  }

  /** @throws StoreError DISK_FENCED · DISK_FULL. */
  requireWritable(): void {
    const [diskId, reason] = [this.#diskId, this.#fencedReason];
    if (reason !== null) throw new StoreError('DISK_FENCED', { diskId, reason });
    if (this.#isSuspended) throw new StoreError('DISK_FULL', { diskId });
  }
}
