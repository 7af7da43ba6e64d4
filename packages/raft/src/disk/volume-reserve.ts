import { untilBeatMs } from '@azimuth/common';
import type { Clock, Logger } from '@azimuth/common';
import type { VolumeRoom, VolumeStatus } from '@azimuth/records';

/** The file system under the directory of a node. */
export interface Volume {
  /** `freeBytes` is the space that this process may still use. */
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

const LOOK_MS = 250;
/** A volume with this much room to spare cannot fill up in FAR_LOOK_MS. */
const FAR_BYTES = 16 * 1024 ** 3;
const FAR_LOOK_MS = 2_000;
const SHARE_MAX = 1 / 4;
/** The number of steps in which the reserve is filled. */
const STEPS = 16;
/**
 * The room is `ample` again only when it is this many times the required amount. This prevents
 * frequent changes.
 */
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
  #room: VolumeRoom = 'ample';
  #cancel: () => void = () => undefined;
  #isClosed = false;

  private constructor(options: VolumeReserveOptions) {
    this.#options = options;
    this.#reserveBytes = options.reserveBytes;
  }

  /** Resolves when the volume has enough room to open the node's data, however long that takes. */
  static async open(options: VolumeReserveOptions): Promise<VolumeReserve> {
    const reserve = new VolumeReserve(options);
    await reserve.#measure();
    reserve.#heldBytes = options.volume.hold(reserve.#reserveBytes, reserve.#spareBytes);
    await reserve.waitForRoom();
    reserve.#lookLater();
    return reserve;
  }

  get room(): VolumeRoom {
    return this.#room;
  }

  /** True when this many bytes can be written without using the room of essential work. */
  hasRoomFor(sizeBytes: number): boolean {
    return this.#space.freeBytes - sizeBytes >= this.#workBytes / 2;
  }

  /** The free space that can be used before the volume is short of room. */
  get unneededBytes(): number {
    return this.#room === 'ample' ? this.#space.freeBytes - this.#neededBytes : 0;
  }

  /** The current size of the reserve. Data that the node buffers in memory must fit into it. */
  get reserveBytes(): number {
    return this.#reserveBytes;
  }

  status(): VolumeStatus {
    const { capacityBytes, freeBytes } = this.#space;
    return {
      room: this.#room,
      capacityBytes,
      freeBytes: freeBytes + this.#heldBytes,
      neededBytes: this.#reserveBytes + this.#neededBytes,
    };
  }

  /** Resolves when the node can be opened, that is, when its volume is not exhausted. */
  async waitForRoom(): Promise<void> {
    const { clock, logger } = this.#options;
    for (let looks = 0; ; looks += 1) {
      await this.look();
      if (this.#room !== 'exhausted' || this.#isClosed) return;
      if (looks === 0) logger.error({ ...this.status() }, 'no space left: waiting for room');
      await clock.sleep(LOOK_MS);
    }
  }

  /** Measures the volume, and enlarges or reduces the reserve. */
  async look(): Promise<void> {
    const { logger } = this.#options;
    const freeBytesBefore = this.#space.freeBytes;
    await this.#measure();
    if (this.#adjust(freeBytesBefore)) await this.#measure();
    const room = this.#judge();
    if (room === this.#room) return;
    this.#room = room;
    if (room === 'ample') logger.info({ ...this.status() }, 'the volume has room again');
    else logger.warn({ ...this.status() }, 'the volume is short of room');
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
      // V3
      const isFilling = freeBytesBefore - freeBytes > stepBytes && freeBytes > FULL_BYTES;
      if (!isFilling && heldBytesBefore > 0) this.#heldBytes = volume.release(missingBytes);
    } else if (heldBytesBefore < this.#reserveBytes && this.#spareBytes >= stepBytes) {
      this.#heldBytes = volume.hold(this.#reserveBytes, stepBytes);
    }
    return this.#heldBytes !== heldBytesBefore;
  }

  #judge(): VolumeRoom {
    const { freeBytes } = this.#space;
    if (this.#heldBytes === 0 && freeBytes < this.#workBytes / 2) return 'exhausted';
    if (this.#heldBytes < this.#reserveBytes / 2) return 'scarce';
    const neededBytes = this.#neededBytes * (this.#room === 'ample' ? 1 : MARGIN);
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

  #lookLater(): void {
    const { clock } = this.#options;
    const delayMs = this.unneededBytes > FAR_BYTES ? untilBeatMs(clock, FAR_LOOK_MS) : LOOK_MS;
    this.#cancel = clock.schedule(delayMs, () => {
      this.look()
        .catch((error: unknown) => {
          this.#options.logger.error({ error }, 'the volume cannot be measured');
        })
        .finally(() => {
          if (!this.#isClosed) this.#lookLater();
        });
    });
  }
}
