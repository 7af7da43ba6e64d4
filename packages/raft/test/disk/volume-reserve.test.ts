import { silentLogger } from '@azimuth/common';
import { VirtualClock } from '@azimuth/testkit';

import { VolumeReserve } from '../../src/disk/volume-reserve';
import type { Volume } from '../../src/disk/volume-reserve';

const MIB = 1024 * 1024;
const RESERVE_BYTES = 64 * MIB;

/** A volume that others write to as well. */
class ModelVolume implements Volume {
  usedBytes = 0;
  heldBytes = 0;
  readonly capacityBytes: number;

  constructor(capacityBytes: number) {
    this.capacityBytes = capacityBytes;
  }

  get freeBytes(): number {
    return this.capacityBytes - this.usedBytes - this.heldBytes;
  }

  space(): Promise<{ capacityBytes: number; freeBytes: number }> {
    return Promise.resolve({ capacityBytes: this.capacityBytes, freeBytes: this.freeBytes });
  }

  hold(sizeBytes: number, limitBytes: number): number {
    this.heldBytes += Math.min(sizeBytes - this.heldBytes, limitBytes, this.freeBytes);
    return this.heldBytes;
  }

  release(sizeBytes: number): number {
    this.heldBytes = Math.max(0, this.heldBytes - sizeBytes);
    return this.heldBytes;
  }
}

describe('the reserve of a metadata volume', () => {
  let snapshotBytes = 0;
  const open = (volume: Volume): Promise<VolumeReserve> =>
    VolumeReserve.open({
      volume,
      reserveBytes: RESERVE_BYTES,
      snapshotBytes: () => snapshotBytes,
      clock: new VirtualClock(),
      logger: silentLogger,
    });

  beforeEach(() => {
    snapshotBytes = 0;
  });

  it('is complete while there is space, and a quarter of a small volume at most', async () => {
    const large = new ModelVolume(1024 * MIB);
    expect((await open(large)).spaceLevel).toBe('ample');
    expect(large.heldBytes).toBe(RESERVE_BYTES);
    const small = new ModelVolume(64 * MIB);
    expect((await open(small)).spaceLevel).toBe('ample');
    expect(small.heldBytes).toBe(16 * MIB);
  });

  it('V2: what grows is refused before the reserve is touched', async () => {
    const volume = new ModelVolume(1024 * MIB);
    const reserve = await open(volume);
    while (reserve.spaceLevel === 'ample') {
      volume.usedBytes += 4 * MIB;
      await reserve.poll();
    }
    expect(reserve.spaceLevel).toBe('short');
    expect(volume.heldBytes).toBe(RESERVE_BYTES);
  });

  it('keeps space for the snapshots that free space', async () => {
    const volume = new ModelVolume(1024 * MIB);
    const reserve = await open(volume);
    snapshotBytes = volume.freeBytes;
    await reserve.poll();
    expect(reserve.spaceLevel).toBe('short');
  });

  it('V1: whoever fills the volume does not get all of it at once', async () => {
    const volume = new ModelVolume(1024 * MIB);
    const reserve = await open(volume);
    const levels: string[] = [];
    for (let times = 0; times < 3; times += 1) {
      volume.usedBytes += volume.freeBytes;
      await reserve.poll();
      levels.push(reserve.spaceLevel);
    }
    expect(levels).toEqual(['short', 'scarce', 'exhausted']);
  });

  it('V3: a copy that fills the volume ends before it has the reserve', async () => {
    const volume = new ModelVolume(1029 * MIB);
    const reserve = await open(volume);
    for (let hasFitted = true; hasFitted;) {
      hasFitted = volume.freeBytes >= 10 * MIB;
      volume.usedBytes += Math.min(10 * MIB, volume.freeBytes);
      await reserve.poll();
    }
    expect(reserve.spaceLevel).toBe('short');
    expect(volume.heldBytes + volume.freeBytes).toBe(RESERVE_BYTES);
  });

  it('takes its space again, and a little more than it needed lets writes go on', async () => {
    const volume = new ModelVolume(1024 * MIB);
    const reserve = await open(volume);
    const usedBytes = volume.freeBytes;
    volume.usedBytes = usedBytes;
    await reserve.poll();
    volume.usedBytes = usedBytes - RESERVE_BYTES;
    for (let looks = 0; looks < 40; looks += 1) await reserve.poll();
    expect(volume.heldBytes).toBe(RESERVE_BYTES);
    expect(reserve.spaceLevel).toBe('short');
    volume.usedBytes -= RESERVE_BYTES / 2;
    await reserve.poll();
    expect(reserve.spaceLevel).toBe('ample');
  });
});
