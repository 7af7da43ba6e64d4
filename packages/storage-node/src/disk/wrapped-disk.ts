import { injectDiskFault } from '@azimuth/common';
import type { DiskAccess, DiskFaultOptions } from '@azimuth/common';

import type { Disk, DiskFile } from './disk';
import type { DiskQueue } from './disk-queue';

const ERROR_TEXTS = { EIO: 'i/o error', ENOSPC: 'no space left on device' };

/** `access` is null for an operation that works on a full disk too, and moves no data. */
type Around = <T>(access: DiskAccess | null, work: () => Promise<T>) => Promise<T>;

/** A disk whose operations go through `queue`. */
export function limitedDisk(disk: Disk, queue: DiskQueue): Disk {
  return wrapDisk(disk, (_access, work) => queue.run(work));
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
    removeDirectory: (path) => around(null, () => disk.removeDirectory(path)),
    syncDirectory: (path) => around('sync', () => disk.syncDirectory(path)),
    syncParent: () => around(null, () => disk.syncParent()),
    freeSpace: () => around(null, () => disk.freeSpace()),
  };
}
