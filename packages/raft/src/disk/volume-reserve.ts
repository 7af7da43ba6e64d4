import { untilBeatMs } from '@azimuth/common';
import type { Clock, Logger } from '@azimuth/common';
import type { SpaceLevel, VolumeStatus } from '@azimuth/records';

/** The file system under the directory of a node. */
export interface Volume {
  /** Measures the volume. `freeBytes` is the space that this process may still use. */
  space(): Promise<{ readonly capacityBytes: number; readonly freeBytes: number }>;
  /** Grows the ballast file towards `sizeBytes`, by at most `limitBytes`. Returns its size. */
  hold(sizeBytes: number, limitBytes: number): number;
  /** Shrinks the file that reserves disk space by up to `sizeBytes`. Returns the new file size. */
  release(sizeBytes: number): number;
}

export interface VolumeReserveOptions {
  readonly volume: Volume;
  /** Disk space to set aside for essential writes. Capped at a quarter of the volume. */
  readonly reserveBytes: number;
  /** Extra free space that compactions need while a snapshot pins the tables they replace. */
  readonly snapshotBytes: () => number;
  readonly clock: Clock;
  readonly logger: Logger;
}

const POLL_MS = 250;
/** With this much spare space, the volume cannot fill up between polls `SLOW_POLL_MS` apart. */
const SLOW_POLL_FREE_BYTES = 16 * 1024 ** 3;
const SLOW_POLL_MS = 2_000;
const SHARE_MAX = 1 / 4;
/** The ballast file, which reserves disk space, regrows in this many steps, one per poll. */
const STEPS = 16;
/** Hysteresis: a low-space state ends only at this multiple of the required free space. */
const MARGIN = 1.25;
/** Below this much free space, a volume counts as full. */
const FULL_BYTES = 1024 * 1024;

/**
 * Reserves space on the volume of a metadata node for work that must always continue: votes,
 * deletions, and the snapshots and compactions that free space after deletions.
 *
 * V1 A ballast file occupies the space, so that no other process can take it.
 * V2 Work that adds data is refused before the reserved space is used.
 * V3 The ballast does not shrink while the volume fills fast. Another process is then writing in
 *    bulk and would take the freed space too, so we wait for it to fail on the full volume.
 */
export class VolumeReserve {
  readonly #options: VolumeReserveOptions;
  #reserveBytes: number;
  #heldBytes = 0;
  #space = { capacityBytes: 0, freeBytes: 0 };
  #level: SpaceLevel = 'ample';
  #cancel: () => void = () => undefined;
  #isClosed = false;

  private constructor(options: VolumeReserveOptions) {
    this.#options = options;
    this.#reserveBytes = options.reserveBytes;
  }

  /** Resolves when the volume has enough space to open the node's data, however long that takes. */
  static async open(options: VolumeReserveOptions): Promise<VolumeReserve> {
    const reserve = new VolumeReserve(options);
    await reserve.#measure();
    reserve.#heldBytes = options.volume.hold(reserve.#reserveBytes, reserve.#spareBytes);
    await reserve.waitForSpace();
    reserve.#schedulePoll();
    return reserve;
  }

  get spaceLevel(): SpaceLevel {
    return this.#level;
  }

  /** True if writing `sizeBytes` leaves the free space that Raft needs to keep running. */
  hasSpaceFor(sizeBytes: number): boolean {
    return this.#space.freeBytes - sizeBytes >= this.#workBytes / 2;
  }

  /** Bytes that can still be written before the volume is so full that new data is refused. */
  get unneededBytes(): number {
    return this.#level === 'ample' ? this.#space.freeBytes - this.#neededBytes : 0;
  }

  /**
   * The disk space set aside for when the volume fills up. Data that the node buffers in memory
   * must fit in it, so that it can still be flushed.
   */
  get reserveBytes(): number {
    return this.#reserveBytes;
  }

  status(): VolumeStatus {
    const { capacityBytes, freeBytes } = this.#space;
    return {
      room: this.#level,
      capacityBytes,
      freeBytes: freeBytes + this.#heldBytes,
      neededBytes: this.#reserveBytes + this.#neededBytes,
    };
  }

  /** Resolves when the node can be opened, that is, when its volume is not exhausted. */
  async waitForSpace(): Promise<void> {
    const { clock, logger } = this.#options;
    for (let polls = 0; ; polls += 1) {
      await this.poll();
      if (this.#level !== 'exhausted' || this.#isClosed) return;
      if (polls === 0) logger.error({ ...this.status() }, 'no space left: waiting for free space');
      await clock.sleep(POLL_MS);
    }
  }

  /** Measures free space. Shrinks the ballast file if space is short, and otherwise regrows it. */
  async poll(): Promise<void> {
    const { logger } = this.#options;
    const freeBytesBefore = this.#space.freeBytes;
    await this.#measure();
    if (this.#adjust(freeBytesBefore)) await this.#measure();
    const level = this.#judge();
    if (level === this.#level) return;
    this.#level = level;
    if (level === 'ample') logger.info({ ...this.status() }, 'the volume has free space again');
    else logger.warn({ ...this.status() }, 'the volume is low on space');
  }

  close(): void {
    this.#isClosed = true;
    this.#cancel();
  }

  /** Shrinks the ballast file if space is low, or else regrows it. True if its size changed. */
  #adjust(freeBytesBefore: number): boolean {
    const { volume } = this.#options;
    const { freeBytes } = this.#space;
    const heldBytesBefore = this.#heldBytes;
    const stepBytes = Math.ceil(this.#reserveBytes / STEPS);
    const missingBytes = this.#workBytes - freeBytes;
    if (missingBytes > 0) {
      // V3: release no space while another process fills the volume fast; it would take that too.
      const isFilling = freeBytesBefore - freeBytes > stepBytes && freeBytes > FULL_BYTES;
      if (!isFilling && heldBytesBefore > 0) this.#heldBytes = volume.release(missingBytes);
    } else if (heldBytesBefore < this.#reserveBytes && this.#spareBytes >= stepBytes) {
      this.#heldBytes = volume.hold(this.#reserveBytes, stepBytes);
    }
    return this.#heldBytes !== heldBytesBefore;
  }

  #judge(): SpaceLevel {
    const { freeBytes } = this.#space;
    if (this.#heldBytes === 0 && freeBytes < this.#workBytes / 2) return 'exhausted';
    if (this.#heldBytes < this.#reserveBytes / 2) return 'scarce';
    const neededBytes = this.#neededBytes * (this.#level === 'ample' ? 1 : MARGIN);
    return this.#heldBytes < this.#reserveBytes || freeBytes < neededBytes ? 'short' : 'ample';
  }

  /** New data is refused when the volume has less free space than this (V2). */
  get #neededBytes(): number {
    return this.#reserveBytes + this.#options.snapshotBytes();
  }

  /** Free space that writes need between polls. With less, the preallocated reserve shrinks. */
  get #workBytes(): number {
    return this.#reserveBytes / 2;
  }

  /** How many more bytes may be preallocated as the volume's emergency reserve. */
  get #spareBytes(): number {
    return Math.max(0, this.#space.freeBytes - this.#workBytes * MARGIN);
  }

  async #measure(): Promise<void> {
    this.#space = await this.#options.volume.space();
    const shareBytes = Math.floor(this.#space.capacityBytes * SHARE_MAX);
    this.#reserveBytes = Math.min(this.#options.reserveBytes, shareBytes);
  }

  #schedulePoll(): void {
    const { clock } = this.#options;
    const delayMs =
      this.unneededBytes > SLOW_POLL_FREE_BYTES ? untilBeatMs(clock, SLOW_POLL_MS) : POLL_MS;
    this.#cancel = clock.schedule(delayMs, () => {
      this.poll()
        .catch((error: unknown) => {
          this.#options.logger.error({ error }, 'the volume cannot be measured');
        })
        .finally(() => {
          if (!this.#isClosed) this.#schedulePoll();
        });
    });
  }
}
