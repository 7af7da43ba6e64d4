import type { FreeSpace } from '@azimuth/common';
import { StoreError } from '@azimuth/common';

import type { Disk } from './disk';
import type { DiskHealth } from './disk-health';

export interface DiskSpaceOptions {
  /** Space to keep free. Near this limit the disk is `full`, and serves only reads and deletes. */
  readonly lowSpaceBytes: number;
  /** A capacity limit, for disks that share a file system. Null: use the whole file system. */
  readonly capacityBytes: number | null;
  /** The number of disks on this file system. Without `capacityBytes`, they split it equally. */
  readonly sharers?: number;
  /** Returns the bytes of non-segment files, which count against `capacityBytes`. */
  readonly otherBytes?: () => number;
}

/**
 * Free space is measured again once writes have claimed `bytes`, or the fraction `share` of the
 * last measurement. Counting our own writes is not enough: others may use the same file system.
 */
const RECHECK_AFTER = { bytes: 64 * 1024 * 1024, share: 1 / 32 };
/**
 * Free space thresholds, as fractions of `lowSpaceBytes` (below which new shards are refused): what
 * compaction must leave free, and what the shard index database needs in order to open.
 */
const KEPT_SHARE = { byCompaction: 1 / 4, forIndex: 1 / 8 };
/**
 * A delete needs space for its tombstone, so deletes are throttled when compaction has room for
 * fewer than `ofSegment` segments. That threshold is capped at `ofReserve` × `lowSpaceBytes`, so
 * that a filling disk refuses new shards before it throttles deletes.
 */
const CRITICAL_SHARE = { ofSegment: 2, ofReserve: 5 / 8 };

/**
 * Accounts for a disk's free space, to reject a shard before its first byte. Free space is the last
 * measurement minus all reservations since, so concurrent writers cannot overcommit it.
 */
export class DiskSpace {
  readonly #disk: Disk;
  readonly #health: DiskHealth;
  readonly #options: DiskSpaceOptions;
  #measured: FreeSpace = { capacityBytes: 0, freeBytes: 0 };
  #reservedBytes = 0;
  #reservedSinceMeasure = 0;
  readonly #usedBytes: () => number;

  constructor(disk: Disk, health: DiskHealth, options: DiskSpaceOptions, usedBytes: () => number) {
    this.#disk = disk;
    this.#health = health;
    this.#options = options;
    this.#usedBytes = usedBytes;
  }

  get capacityBytes(): number {
    const { capacityBytes, sharers = 1 } = this.#options;
    return capacityBytes ?? Math.floor(this.#measured.capacityBytes / sharers);
  }

  /** The fraction of the capacity that is unavailable to new shards: used or reserved. */
  get fill(): number {
    const { capacityBytes, lowSpaceBytes } = this.#options;
    const totalBytes = capacityBytes ?? this.#measured.capacityBytes;
    return 1 - (this.#freeBytes() - lowSpaceBytes) / Math.max(1, totalBytes);
  }

  /**
   * Bytes that compaction may write. As it frees space, it may exceed the disk's configured
   * capacity and use most of the free space reserve, leaving some for deletes and the index.
   */
  get spareBytes(): number {
    return this.#freeInFileSystem() - this.#options.lowSpaceBytes * KEPT_SHARE.byCompaction;
  }

  /** True when free space is so low that compaction will soon be unable to copy a segment. */
  isCritical(segmentBytesMax: number): boolean {
    const { ofSegment, ofReserve } = CRITICAL_SHARE;
    return (
      this.spareBytes <
      Math.min(ofSegment * segmentBytesMax, ofReserve * this.#options.lowSpaceBytes)
    );
  }

  /** Subtracts a write from the free space estimate, without checking that it fits. */
  async charge(sizeBytes: number): Promise<void> {
    this.#reservedSinceMeasure += sizeBytes;
    if (this.#isStale()) await this.measure();
  }

  get hasSpaceForIndex(): boolean {
    return this.#freeInFileSystem() > this.#options.lowSpaceBytes * KEPT_SHARE.forIndex;
  }

  async measure(): Promise<void> {
    this.#measured = await this.#disk.freeSpace();
    this.#reservedSinceMeasure = 0;
    this.#update();
  }

  /**
   * Reserves `sizeBytes` for one shard. The caller must call the returned function when the bytes
   * are in the file, or when the write was given up.
   *
   * @throws StoreError DISK_FULL.
   */
  async reserve(sizeBytes: number): Promise<() => void> {
    if (this.#isStale() || this.#health.state === 'full') await this.measure();
    const freeBytes = this.#freeBytes();
    if (freeBytes - sizeBytes < this.#options.lowSpaceBytes) {
      this.#update();
      throw new StoreError('DISK_FULL', { freeBytes, sizeBytes });
    }
    this.#reservedBytes += sizeBytes;
    this.#reservedSinceMeasure += sizeBytes;
    let isHeld = true;
    return () => {
      if (isHeld) this.#reservedBytes -= sizeBytes;
      isHeld = false;
    };
  }

  /** Claims space for compaction, even on a nearly full disk. @throws StoreError DISK_FULL */
  async takeSpare(sizeBytes: number): Promise<void> {
    if (this.#isStale()) await this.measure();
    const { spareBytes } = this;
    if (spareBytes < sizeBytes) throw new StoreError('DISK_FULL', { spareBytes, sizeBytes });
    this.#reservedSinceMeasure += sizeBytes;
  }

  /** Marks the disk as full after ENOSPC, whatever the last measurement showed. */
  markFull(): void {
    this.#measured = { ...this.#measured, freeBytes: 0 };
    this.#health.setLowOnSpace(true);
  }

  #isStale(): boolean {
    const { bytes, share } = RECHECK_AFTER;
    return this.#reservedSinceMeasure > Math.min(bytes, share * this.#measured.freeBytes);
  }

  #freeInFileSystem(): number {
    // This ignores space freed since the last measurement, so it can be too low. That is the safe
    // side: a shard refused up front goes to another disk, but ENOSPC midway fails the write.
    return this.#measured.freeBytes - Math.max(this.#reservedBytes, this.#reservedSinceMeasure);
  }

  #freeBytes(): number {
    const free = this.#freeInFileSystem();
    if (this.#options.capacityBytes === null) return free;
    const usedBytes = this.#usedBytes() + (this.#options.otherBytes?.() ?? 0);
    return Math.min(free, this.#options.capacityBytes - usedBytes - this.#reservedBytes);
  }

  /** Updates the low-space state with hysteresis, so that it does not flap with every shard. */
  #update(): void {
    const { lowSpaceBytes } = this.#options;
    const marginBytes = lowSpaceBytes / 4;
    const isFull = this.#health.state === 'full';
    const limitBytes = lowSpaceBytes + marginBytes * (isFull ? 2 : 1);
    this.#health.setLowOnSpace(this.#freeBytes() < limitBytes);
  }
}
