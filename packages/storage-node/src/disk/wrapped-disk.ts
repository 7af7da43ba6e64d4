import { injectDiskFault } from '@azimuth/common';
import type { DiskAccess, DiskFaultOptions, OpenFile } from '@azimuth/common';

import { Disk } from './disk';
import type { DiskFiles } from './disk';
import type { DiskQueue } from './disk-queue';

const ERROR_TEXTS = { EIO: 'i/o error', ENOSPC: 'no space left on device' };

/** Wraps a disk operation. `access` is null for those exempt from injected faults, like `close`. */
type Around = <T>(access: DiskAccess | null, work: () => Promise<T>) => Promise<T>;

/** A disk whose operations go through `queue`. */
export function limitedDisk(disk: Disk, queue: DiskQueue): Disk {
  return new Disk(
    wrapFiles(disk.files, (_access, work) => queue.run(work)),
    disk.root,
  );
}

/** Wraps a disk so that fault injection can make it slow, full or failing. */
export function faultyDisk(disk: Disk, options: DiskFaultOptions): Disk {
  const faulty = wrapFiles(disk.files, async (access, work) => {
    const code = access && (await injectDiskFault(access, options));
    if (code === null) return work();
    throw Object.assign(new Error(`${code}: ${ERROR_TEXTS[code]} (injected)`), { code });
  });
  const freeSpace: DiskFiles['freeSpace'] = async () => {
    const space = await disk.freeSpace();
    return options.faults.current().isDiskFull ? { ...space, freeBytes: 0 } : space;
  };
  return new Disk({ ...faulty, freeSpace }, disk.root);
}

function wrapFiles(files: DiskFiles, around: Around): DiskFiles {
  const wrapFile = (file: OpenFile): OpenFile => ({
    write: (buffers, offsetBytes) => around('write', () => file.write(buffers, offsetBytes)),
    read: (target, offsetBytes) => around('read', () => file.read(target, offsetBytes)),
    datasync: () => around('sync', () => file.datasync()),
    truncate: (sizeBytes) => around('write', () => file.truncate(sizeBytes)),
    size: () => around(null, () => file.size()),
    readSync: (target, offsetBytes) => file.readSync(target, offsetBytes),
    close: () => around(null, () => file.close()),
  });
  return {
    open: (path, mode, permissions) =>
      around(mode === 'read' ? 'read' : 'write', () => files.open(path, mode, permissions)).then(
        wrapFile,
      ),
    rename: (from, to) => around('write', () => files.rename(from, to)),
    unlink: (path) => around(null, () => files.unlink(path)),
    readdir: (path) => around(null, () => files.readdir(path)),
    mkdir: (path, options) => around('write', () => files.mkdir(path, options)),
    rmdir: (path) => around(null, () => files.rmdir(path)),
    syncDirectory: (path) => around('sync', () => files.syncDirectory(path)),
    freeSpace: (path) => around(null, () => files.freeSpace(path)),
  };
}
