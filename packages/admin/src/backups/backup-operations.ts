/** Backups of the metadata. See docs/operations/backup.md. */
import {
  BackupCatalog,
  BACKUPS_MAX,
  findBackups,
  findDisks,
  keptBytesMax,
  newestOnDisks,
  RootKey,
  StoredBackup,
  zonesWithoutCopy,
} from '@azimuth/cluster-client';
import type { DiskOpener, DiskStore } from '@azimuth/cluster-client';
import { hasCode, invalidArgument, StoreError, Throttle } from '@azimuth/common';
import { isDiskReadable } from '@azimuth/placement';
import { isPaused } from '@azimuth/runtime';
import * as z from 'zod';

import { requireRootKey, VIEW_POLL_MS } from '../cluster-access';
import type { ClusterAccess } from '../cluster-access';
import { flag, reads, text, timeLimitSeconds, writes } from '../operation';
import type { Call } from '../operation';

/** Backup throttle: the pause after each unit of work, as a multiple of that unit's duration. */
export const BACKUP_TRANQUILITY = 4;
export const MINUTES_MAX = 31 * 24 * 60;
const minutes = z.int().min(0).max(MINUTES_MAX);

export type BackupStatus = ReturnType<typeof backupStatusOf>;

export const BACKUP_OPERATIONS = {
  ListBackups: reads({}, (call) => ({
    ...backupStatusOf(call),
    backups: new BackupCatalog(call).current.backups,
  })),
  /** Backs up the metadata to the storage disks, unless it is unchanged since the last backup. */
  CreateBackup: writes({ thorough: flag, timeLimitSeconds }, async (call, input) => {
    if (isPaused(call.view, 'backup', call.clock.wallMs()))
      throw invalidArgument('backups are paused', 'run `azimuth jobs resume backup`');
    const catalog = new BackupCatalog(call);
    const before = await catalog.change(({ requested, isSuspect }) => ({
      requested: requested + 1,
      isSuspect: isSuspect || input.thorough,
    }));
    const deadlineMs = call.clock.monotonicMs() + input.timeLimitSeconds * 1_000;
    while (catalog.current.served < before.requested) {
      if (call.clock.monotonicMs() >= deadlineMs) {
        const hint = 'it goes on; see `azimuth backup list`';
        throw new StoreError('TIMEOUT', { reason: 'the backup is not complete yet', hint });
      }
      await call.clock.sleep(VIEW_POLL_MS);
    }
    const [backup, last] = [newestOnDisks(catalog.current), newestOnDisks(before)];
    const failure = catalog.current.failure?.reason ?? null;
    const isNew = backup?.id !== last?.id;
    if (backup === undefined || (failure !== null && !isNew))
      throw new StoreError('UNAVAILABLE', { reason: `the backup has failed: ${failure ?? ''}` });
    return { backup, isNew, failure, zonesWithoutCopy: zonesWithoutCopy(call.view.map(), backup) };
  }),
  /** Verifies a backup, by default the newest. If it is corrupt, the curator takes a new one. */
  VerifyBackup: writes({ id: text.optional() }, async (call, input) => {
    const { current } = new BackupCatalog(call);
    const { id = await newestBackupId(call) } = input;
    const backup = await openOnDisks(call, id).catch(async (error: unknown) => {
      if (hasCode(error, 'NOT_FOUND', 'STATE_CORRUPT')) await noteCorruption(call, id);
      throw error;
    });
    const throttle = new Throttle(call.clock, BACKUP_TRANQUILITY);
    const result = await backup.verify({ throttle, signal: call.signal });
    const places = current.backups.find((each) => each.id === id)?.result?.places ?? [];
    const found = result.copies.map(({ place }) => place);
    const missingCopies = places.filter((place) => !found.includes(place));
    const isCorrupt =
      result.copies.some(({ damagedObjects }) => damagedObjects > 0) ||
      missingCopies.some((diskId) => isDiskReadable(call.view.map(), diskId));
    if (isCorrupt) await noteCorruption(call, id);
    return { ...result, missingCopies };
  }),
  ConfigureBackups: writes(
    {
      everyMinutes: minutes.optional(),
      keepMinutes: minutes.optional(),
      deletedPercentMax: z.number().min(0).max(50).optional(),
    },
    async (call, input) => {
      const { settings } = await new BackupCatalog(call).change(({ settings: old }) => {
        const { everyMinutes = old.everyMinutes, keepMinutes = old.keepMinutes } = input;
        const { deletedPercentMax = old.deletedPercentMax } = input;
        if (everyMinutes > 0 && keepMinutes / everyMinutes > BACKUPS_MAX / 2)
          throw invalidArgument(
            `this would keep more than ${BACKUPS_MAX / 2} backups`,
            'lower --keep',
          );
        return { settings: { everyMinutes, keepMinutes, deletedPercentMax } };
      });
      return settings;
    },
  ),
};

/** Records a corrupt backup, and requests a new one that verifies any data it reuses. */
async function noteCorruption(call: Call, id: string | undefined): Promise<void> {
  const catalog = new BackupCatalog(call);
  const entry = catalog.current.backups.find((each) => each.id === id);
  if (entry?.elsewhere !== null || entry.result === null) return;
  const reason = `\`backup verify\` has found the backup ${entry.id} corrupt or unreadable`;
  const failure = { timeMs: Math.floor(call.clock.wallMs()), reason };
  await catalog.change(({ requested }) => ({ requested: requested + 1, isSuspect: true, failure }));
}

/** The backup section of `azimuth status`. The cluster map must already be loaded. */
export function backupStatusOf(cluster: ClusterAccess) {
  const map = cluster.view.map();
  const catalog = new BackupCatalog(cluster).current;
  const { settings, failure, keptBytes } = catalog;
  const newest = newestOnDisks(catalog);
  return {
    settings,
    /** The last verified backup on the storage disks. */
    newest: newest ?? null,
    zonesWithoutCopy: newest === undefined ? [] : zonesWithoutCopy(map, newest),
    failure,
    keptBytes,
    keptBytesMax: keptBytesMax(map, settings),
  };
}

/** Opens a backup of this cluster. Default: the newest on its storage disks. */
export async function openOnDisks(call: Call, id: string | undefined): Promise<StoredBackup> {
  await requireRootKey(call);
  const { clusterId } = call.view.map().settings;
  // Try all configured root keys: the backup may predate a key rotation.
  const rootKeys = new RootKey(call, call.rootKey).decryptionKeys();
  return StoredBackup.open(await disksWithBackups(call), rootKeys, { id, clusterId });
}

/**
 * The newest backup id on the disks or in the backup catalog. Both are read, because a disk loss
 * can remove a backup from the disks, and a restore can remove it from the catalog.
 */
async function newestBackupId(call: Call): Promise<string | undefined> {
  const { clusterId } = call.view.map().settings;
  const found = await findBackups(await disksWithBackups(call));
  const listed = newestOnDisks(new BackupCatalog(call).current);
  return [...found.filter((each) => each.clusterId === clusterId), listed]
    .flatMap((each) => each?.id ?? [])
    .sort()
    .at(-1);
}

async function disksWithBackups(call: Call): Promise<readonly DiskStore[]> {
  const open: DiskOpener = (node, signal) => call.storage.backupsOf(node, call.clock, signal);
  const disks = await findDisks(call.view.map(), open, call.signal);
  return disks.filter(({ usedBytes }) => usedBytes > 0);
}
