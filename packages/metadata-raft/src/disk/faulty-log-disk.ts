import { StoreError } from '@azimuth/common';
import type { Clock, FaultSource } from '@azimuth/common';

import type { LogDisk, LogFile } from './log-disk';

export interface LogFaultOptions {
  readonly faults: FaultSource;
  readonly clock: Clock;
}

/** A log disk that is slow, full or failing when fault injection requests it. */
export function faultyLogDisk(disk: LogDisk, options: LogFaultOptions): LogDisk {
  return {
    list: () => disk.list(),
    open: async (name) => faultyLogFile(await disk.open(name), options),
    remove: (name) => disk.remove(name),
    rename: (source, target) => disk.rename(source, target),
    async syncDirectory() {
      await suffer('sync', options);
      await disk.syncDirectory();
    },
  };
}

function faultyLogFile(file: LogFile, options: LogFaultOptions): LogFile {
  return {
    get sizeBytes() {
      return file.sizeBytes;
    },
    async write(offset, bytes) {
      await suffer('write', options);
      await file.write(offset, bytes);
    },
    async sync() {
      await suffer('sync', options);
      await file.sync();
    },
    read: (offset, lengthBytes) => file.read(offset, lengthBytes),
    truncate: (sizeBytes) => file.truncate(sizeBytes),
    close: () => file.close(),
  };
}

/** @throws StoreError DISK_FENCED, DISK_FULL, like a failed write or sync of the log. */
async function suffer(access: 'write' | 'sync', options: LogFaultOptions): Promise<void> {
  const { faults, clock } = options;
  const { diskDelayMs, diskErrors, isDiskFull } = faults.current();
  if (diskDelayMs > 0) await clock.sleep(diskDelayMs);
  const isFailing = diskErrors === 'write' || diskErrors === 'all';
  if (isFailing) throw new StoreError('DISK_FENCED', { injected: 'EIO' });
  if (isDiskFull && access === 'write') throw new StoreError('DISK_FULL', { injected: 'ENOSPC' });
}
