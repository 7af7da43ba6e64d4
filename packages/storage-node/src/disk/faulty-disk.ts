import type { Clock, FaultSource } from '@azimuth/common';

import type { Disk, DiskFile } from './disk';

/**
 * A full disk still allows `sync`, because a sync needs no space. A failed sync means lost writes.
 */
type Access = 'read' | 'write' | 'sync';

export interface DiskFaultOptions {
  readonly faults: FaultSource;
  readonly clock: Clock;
}

/** A disk that is slow, full or failing when fault injection asks for it. */
export function faultyDisk(disk: Disk, options: DiskFaultOptions): Disk {
  const after = <T>(access: Access, work: () => Promise<T>): Promise<T> =>
    suffer(access, options).then(work);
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

/** @throws an error with `code` EIO or ENOSPC, like a real system call. */
async function suffer(access: Access, { faults, clock }: DiskFaultOptions): Promise<void> {
  const { diskDelayMs, diskErrors, isDiskFull } = faults.current();
  if (diskDelayMs > 0) await clock.sleep(diskDelayMs);
  const isWriting = access !== 'read';
  if (diskErrors === 'all' || diskErrors === (isWriting ? 'write' : 'read'))
    throw systemError('EIO', 'i/o error');
  if (isDiskFull && access === 'write') throw systemError('ENOSPC', 'no space left on device');
}

function systemError(code: string, text: string): Error {
  return Object.assign(new Error(`${code}: ${text} (injected)`), { code });
}
