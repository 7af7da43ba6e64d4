import { StoreError, withPauseAwareTimeout } from '@azimuth/common';
import type { Clock } from '@azimuth/common';
import { storageService } from '@azimuth/rpc';
import type { Registration, Role } from '@azimuth/rpc';

import { handlersOf } from '../server/disk-calls';
import type { DiskCalls } from '../server/disk-calls';
import type { BackupDisk } from './backup-disk';

/** Per-disk timeout for measuring backup space. It is below the caller's RPC timeout. */
const SPACE_WAIT_MS = 10_000;
const READERS: readonly Role[] = ['curator', 'admin'];
const WRITERS: readonly Role[] = ['curator'];

export const BACKUP_CALLERS = {
  GetBackupSpace: READERS,
  ListBackupObjects: READERS,
  ReadBackupObject: READERS,
  WriteBackupObject: WRITERS,
  RemoveBackupObject: WRITERS,
};

type BackupCalls = Pick<DiskCalls, keyof typeof BACKUP_CALLERS>;

/** Implements the backup RPCs on `disks`, which are keyed by disk id. */
export function backupCalls(
  disks: ReadonlyMap<string, { readonly backups: BackupDisk }>,
  clock: Clock,
): BackupCalls {
  const diskOf = (diskId: string): BackupDisk => {
    const disk = disks.get(diskId);
    if (disk === undefined) throw new StoreError('DISK_UNKNOWN', { diskId });
    return disk.backups;
  };
  return {
    GetBackupSpace: async () => {
      // A disk that fails or hangs must not hide the others.
      const spaces = await Promise.allSettled(
        [...disks.values()].map(({ backups }) =>
          withPauseAwareTimeout(backups.space(), SPACE_WAIT_MS, clock),
        ),
      );
      return { disks: spaces.flatMap((each) => (each.status === 'fulfilled' ? each.value : [])) };
    },
    ListBackupObjects: async ({ diskId }) => ({
      names: [...(await diskOf(diskId).files.list())],
    }),
    ReadBackupObject: async ({ diskId, name }) => ({
      data: (await diskOf(diskId).files.read(name)) ?? Buffer.alloc(0),
    }),
    WriteBackupObject: async ({ diskId, name, data }) => {
      await diskOf(diskId).write(name, data);
      return {};
    },
    RemoveBackupObject: async ({ diskId, name }) => {
      await diskOf(diskId).remove(name);
      return {};
    },
  };
}

/** Builds an RPC service with read-only access to the backups on a stopped node's disks. */
export function backupRegistration(
  disks: ReadonlyMap<string, BackupDisk>,
  clock: Clock,
): Registration {
  const methods = Object.entries(storageService).filter(([name]) => name in BACKUP_CALLERS);
  return {
    service: Object.fromEntries(methods),
    implementation: handlersOf(
      backupCalls(new Map([...disks].map(([id, backups]) => [id, { backups }])), clock),
    ),
    allow: { ...BACKUP_CALLERS, WriteBackupObject: [], RemoveBackupObject: [] },
  };
}
