import { DISK_OPERATIONS_MAX, ioThreadsFor } from '@azimuth/common';
import { VirtualClock } from '@azimuth/testkit';

import type { Disk } from '../src/disk/disk';
import { limitedDisk } from '../src/disk/wrapped-disk';

it.each([1, 12, 60])(
  'leaves I/O threads for the Raft log when all of %i disks hang',
  async (count) => {
    let threads = 0;
    const hang = () => new Promise(() => (threads += 1));
    for (let n = 0; n < count; n += 1) {
      const disk = limitedDisk({ unlink: hang, list: hang } as unknown as Disk);
      for (let request = 0; request < 50; request += 1) void [disk.unlink('a'), disk.list('b')];
    }
    await new VirtualClock().runUntil(1);
    expect(threads).toBe(count * DISK_OPERATIONS_MAX);
    expect(ioThreadsFor(count) - threads).toBeGreaterThanOrEqual(16);
  },
);
