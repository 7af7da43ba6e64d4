import { VirtualClock } from '@azimuth/testkit';

import type { Disk } from '../../src/disk/disk';
import { DISK_OPERATIONS_MAX, DiskQueue } from '../../src/disk/disk-queue';
import { limitedDisk } from '../../src/disk/wrapped-disk';

it('lets a disk that hangs keep only its share of the I/O threads', async () => {
  let threads = 0;
  const hang = () => new Promise(() => (threads += 1));
  const disk = limitedDisk({ unlink: hang, list: hang } as unknown as Disk, new DiskQueue());
  for (let request = 0; request < 50; request += 1)
    void Promise.all([disk.unlink('a'), disk.list('b')]);
  await new VirtualClock().runUntil(1);
  expect(threads).toBe(DISK_OPERATIONS_MAX);
});
