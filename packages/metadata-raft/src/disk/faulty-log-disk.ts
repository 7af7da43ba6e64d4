import { injectDiskFault, StoreError } from '@azimuth/common';
import type { DiskAccess, DiskFaultOptions } from '@azimuth/common';

import type { LogDisk, LogFile } from './log-disk';

/** A log disk that is slow, full (DISK_FULL) or failing (DISK_FENCED) on request. */
export function faultyLogDisk(disk: LogDisk, options: DiskFaultOptions): LogDisk {
  const after = async (access: DiskAccess, work: () => Promise<void>): Promise<void> => {
    const injected = await injectDiskFault(access, options);
    if (injected === null) return work();
    throw new StoreError(injected === 'EIO' ? 'DISK_FENCED' : 'DISK_FULL', { injected });
  };
  const faultyFile = (file: LogFile): LogFile => ({
    get sizeBytes() {
      return file.sizeBytes;
    },
    write: (offset, bytes) => after('write', () => file.write(offset, bytes)),
    sync: () => after('sync', () => file.sync()),
    read: (offset, lengthBytes) => file.read(offset, lengthBytes),
    readInto: (offset, target) => file.readInto(offset, target),
    truncate: (sizeBytes) => file.truncate(sizeBytes),
    close: () => file.close(),
  });
  return {
    list: () => disk.list(),
    open: (name) => disk.open(name).then(faultyFile),
    remove: (name) => disk.remove(name),
    rename: (source, target) => disk.rename(source, target),
    syncDirectory: () => after('sync', () => disk.syncDirectory()),
    addressOf: (name) => disk.addressOf(name),
    link: (source, name) => disk.link(source, name),
    isLink: (source, name) => disk.isLink(source, name),
  };
}
