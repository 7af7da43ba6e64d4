import { systemFiles } from '@azimuth/common';
import { VirtualClock } from '@azimuth/testkit';

import { Disk } from '../../src/disk/disk';
import { DISK_OPERATIONS_MAX, DiskQueue } from '../../src/disk/disk-queue';
import { limitedDisk } from '../../src/disk/wrapped-disk';

it('lets a disk that hangs keep only its share of the I/O threads', async () => {
  let threads = 0;
  const hang = () => new Promise<never>(() => (threads += 1));
  const disk = limitedDisk(
    new Disk({ ...systemFiles, unlink: hang, readdir: hang }, '/'),
    new DiskQueue(),
  );
  for (let request = 0; request < 50; request += 1)
    void Promise.all([disk.unlink('a'), disk.list('b')]);
  await new VirtualClock().runUntil(1);
  expect(threads).toBe(DISK_OPERATIONS_MAX);
});
