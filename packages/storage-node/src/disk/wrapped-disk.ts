import { FairSemaphore, injectDiskFault } from '@azimuth/common';
import type { DiskAccess, DiskFaultOptions } from '@azimuth/common';

import type { Disk, DiskFile } from './disk';

/** With those of its index and its backups, a disk then keeps at most 16 I/O threads. */
export const DISK_OPERATIONS_MAX = 12;
const ERROR_TEXTS = { EIO: 'i/o error', ENOSPC: 'no space left on device' };

/** `access` is null for an operation that works on a full disk too, and moves no data. */
type Around = <T>(access: DiskAccess | null, work: () => Promise<T>) => Promise<T>;

/** A disk that cannot take all I/O threads of the process, even when it hangs. */
export function limitedDisk(disk: Disk): Disk {
  const threads = new FairSemaphore({ permits: DISK_OPERATIONS_MAX });
  return wrapDisk(disk, (_access, work) => threads.run(work));
}

/** A disk that is slow, full or failing when fault injection asks for it, as a real one is. */
export function faultyDisk(disk: Disk, options: DiskFaultOptions): Disk {
  const faulty = wrapDisk(disk, async (access, work) => {
    const code = access && (await injectDiskFault(access, options));
    if (code === null) return work();
    throw Object.assign(new Error(`${code}: ${ERROR_TEXTS[code]} (injected)`), { code });
  });
  return {
    ...faulty,
    async freeSpace() {
      const space = await disk.freeSpace();
      return options.faults.current().isDiskFull ? { ...space, freeBytes: 0 } : space;
    },
  };
}

function wrapDisk(disk: Disk, around: Around): Disk {
  const wrapFile = (file: DiskFile): DiskFile => ({
    write: (buffers, offsetBytes) => around('write', () => file.write(buffers, offsetBytes)),
    read: (target, offsetBytes) => around('read', () => file.read(target, offsetBytes)),
    datasync: () => around('sync', () => file.datasync()),
    truncate: (sizeBytes) => around('write', () => file.truncate(sizeBytes)),
    size: () => around(null, () => file.size()),
    close: () => around(null, () => file.close()),
  });
  return {
    open: (path, mode) =>
      around(mode === 'read' ? 'read' : 'write', () => disk.open(path, mode)).then(wrapFile),
    rename: (from, to) => around('write', () => disk.rename(from, to)),
    unlink: (path) => around(null, () => disk.unlink(path)),
    list: (directory) => around(null, () => disk.list(directory)),
    makeDirectory: (path) => around('write', () => disk.makeDirectory(path)),
    syncDirectory: (path) => around('sync', () => disk.syncDirectory(path)),
    syncParent: () => around(null, () => disk.syncParent()),
    freeSpace: () => around(null, () => disk.freeSpace()),
  };
}
