import { injectDiskFault } from '@azimuth/common';
import type { DiskAccess, DiskFaultOptions } from '@azimuth/common';

import type { Disk, DiskFile } from './disk';

const ERROR_TEXTS = { EIO: 'i/o error', ENOSPC: 'no space left on device' };

/** A disk that is slow, full or failing when fault injection asks for it, as a real one is. */
export function faultyDisk(disk: Disk, options: DiskFaultOptions): Disk {
  const after = async <T>(access: DiskAccess, work: () => Promise<T>): Promise<T> => {
    const code = await injectDiskFault(access, options);
    if (code === null) return work();
    throw Object.assign(new Error(`${code}: ${ERROR_TEXTS[code]} (injected)`), { code });
  };
  const faultyFile = (file: DiskFile): DiskFile => ({
    write: (buffers, offsetBytes) => after('write', () => file.write(buffers, offsetBytes)),
    read: (target, offsetBytes) => after('read', () => file.read(target, offsetBytes)),
    datasync: () => after('sync', () => file.datasync()),
    truncate: (sizeBytes) => after('write', () => file.truncate(sizeBytes)),
    size: () => file.size(),
    close: () => file.close(),
  });
  return {
    open: (path, mode) =>
      after(mode === 'read' ? 'read' : 'write', () => disk.open(path, mode)).then(faultyFile),
    rename: (from, to) => after('write', () => disk.rename(from, to)),
    // Works on a full disk too, because it frees space.
    unlink: (path) => disk.unlink(path),
    list: (directory) => disk.list(directory),
    makeDirectory: (path) => after('write', () => disk.makeDirectory(path)),
    syncDirectory: (path) => after('sync', () => disk.syncDirectory(path)),
    syncParent: () => disk.syncParent(),
    async freeSpace() {
      const space = await disk.freeSpace();
      return options.faults.current().isDiskFull ? { ...space, freeBytes: 0 } : space;
    },
  };
}
