import { untilBeatMs } from '@azimuth/common';
import type { Clock, Logger } from '@azimuth/common';
import type { SpaceLevel, VolumeStatus } from '@azimuth/records';

/** The file system under the directory of a node. */
export interface Volume {
  /** Measures the volume. `freeBytes` is the space that this process may still use. */
  space(): Promise<{ readonly capacityBytes: number; readonly freeBytes: number }>;
  /** Enlarges the reserve towards `sizeBytes`, by at most `limitBytes`. Returns its new size. */
  hold(sizeBytes: number, limitBytes: number): number;
  /** Frees up to `sizeBytes` of the reserve. Returns its new size. */
  release(sizeBytes: number): number;
}

export interface VolumeReserveOptions {
  readonly volume: Volume;
  /** The size of the reserve. On a small volume it is at most a quarter of the volume. */
  readonly reserveBytes: number;
  /** The space that compactions need besides the reserve, while a snapshot keeps the old tables. */
  readonly snapshotBytes: () => number;
  readonly clock: Clock;
  readonly logger: Logger;
}

const POLL_MS = 250;
/** With this much spare space, the volume cannot fill up between two slow polls. */
const SLOW_POLL_FREE_BYTES = 16 * 1024 ** 3;
const SLOW_POLL_MS = 2_000;
const SHARE_MAX = 1 / 4;
/** The number of steps in which the reserve is filled. */
const STEPS = 16;
/** Hysteresis: the level returns to `ample` only at this multiple of the required free space. */
const MARGIN = 1.25;
/** A volume with less free space is full. Whatever filled it cannot write any more. */
const FULL_BYTES = 1024 * 1024;

/**
 * Keeps free space on the volume of a metadata node for work that must always continue: votes,
 * deletions, and the snapshots and compactions that free space after deletions.
 *
 * V1 A file holds the reserve, so the space is kept whichever process fills the volume.
 * V2 Work that needs more space is refused before the reserve is used.
 * V3 No reserve is released while the volume fills fast. The cause is then a copy or a download,
 *    which would use all of it. It ends when the volume is full.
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

  /** True if `sizeBytes` can be written without taking the space that essential writes need. */
  hasSpaceFor(sizeBytes: number): boolean {
    return this.#space.freeBytes - sizeBytes >= this.#workBytes / 2;
  }

  /** The free space that can be used before the volume is low on space. */
  get unneededBytes(): number {
    return this.#level === 'ample' ? this.#space.freeBytes - this.#neededBytes : 0;
  }

  /** The current size of the reserve. Data that the node buffers in memory must fit into it. */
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

  /** Measures the volume, and enlarges or reduces the reserve. */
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

  /** Returns true when the size of the reserve changed. */
  #adjust(freeBytesBefore: number): boolean {
    const { volume } = this.#options;
    const { freeBytes } = this.#space;
    const heldBytesBefore = this.#heldBytes;
    const stepBytes = Math.ceil(this.#reserveBytes / STEPS);
    const missingBytes = this.#workBytes - freeBytes;
    if (missingBytes > 0) {
      // V3: keep the reserve while the volume fills fast, or the other writer would consume it.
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

  /** V2: the free space that must exist besides the reserve. */
  get #neededBytes(): number {
    return this.#reserveBytes + this.#options.snapshotBytes();
  }

  /** The space to keep free besides the reserve, for writes before the next measurement. */
  get #workBytes(): number {
    return this.#reserveBytes / 2;
  }

  /** The space that the reserve may still take. */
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
