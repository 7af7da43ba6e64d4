import { isDeepStrictEqual } from 'node:util';

import {
  BackupCatalog,
  chooseDisks,
  findDisks,
  newestOnDisks,
  pruneStore,
  stateHashOf,
  StoredBackup,
  takeBackup,
} from '@azimuth/cluster-client';
import type { BackupContext, Catalog, CompleteBackup, DiskStore } from '@azimuth/cluster-client';
import { hasCode, StoreError, Throttle } from '@azimuth/common';
import { isDiskReadable } from '@azimuth/placement';
import { isDeletionHeld } from '@azimuth/runtime';

import type { CuratorContext } from '../curator-context';
import { isBackupDue, retainedBackups } from './backup-plan';

/** Each backup run verifies a different 1/`SCRUB_PARTS` of the newest stored backup. */
const SCRUB_PARTS = 24;

/**
 * Writes a backup to the storage disks when one is due, and prunes old ones. One job does both,
 * because concurrent pruning would treat an unfinished backup's chunks as unused.
 *
 * @param sinceMs when this curator became the leader
 */
export async function runBackups(context: CuratorContext, sinceMs: number): Promise<void> {
  const catalog = new BackupCatalog(context);
  const nowMs = context.leaderNowMs();
  const retained = (each: Catalog) =>
    isDeletionHeld(context.view)
      ? each.backups
      : retainedBackups(each, context.elapsedMs(), context.trustedNowMs());
  if (!isDeepStrictEqual(retained(catalog.current), catalog.current.backups)) {
    await catalog.change((each) => ({ backups: retained(each) }));
    await pruneDisks(context);
  }
  const rootKeys = context.keys.kms.keyring.rootKey.record?.needed ?? [];
  const isDue = (each: Catalog): boolean =>
    isBackupDue(each, { map: context.view.map(), nowMs, sinceMs, rootKeys });
  if (!isDue(catalog.current)) return;
  const before = await catalog.read();
  if (!isDue(before)) return;
  const errors = await backUp(context, before).catch((error: unknown) => {
    if (!(error instanceof StoreError) || context.signal.aborted) throw error;
    return [error];
  });
  const [error] = errors;
  if (error !== undefined) context.logger.error({ error }, 'a backup has failed, or lacks a copy');
  const reason = String(error?.detail['reason'] ?? error?.message);
  await catalog.change((now) => {
    // `isSuspect` means that stored backup chunks may be corrupt. Clear it only if this backup
    // succeeded and no other was requested meanwhile. Such a request may mean that `backup verify`
    // has found a bad chunk, which this backup may have reused.
    const isSuspect = now.isSuspect && (error !== undefined || now.requested > before.requested);
    const earlier = isSuspect ? now.failure : null;
    const retries = now.failure === null ? 0 : (now.failure.retries ?? 0) + 1;
    const failure =
      error === undefined ? earlier : { timeMs: context.leaderNowMs(), reason, retries };
    return { served: before.requested, rounds: now.rounds + 1, isSuspect, failure };
  });
  // Prune after a success, or if disks are full. Otherwise a retry can reuse the partial backup.
  if (errors.every((each) => each.code === 'DISK_FULL')) await pruneDisks(context);
}

/** Takes a backup, unless an intact one has the same state. Returns the failed disks' errors. */
async function backUp(context: CuratorContext, before: Catalog): Promise<readonly StoreError[]> {
  const { view, logger, signal } = context;
  const backups = backupContext(context);
  const newest = newestOnDisks(before);
  const disks = await findDisks(view.map(), context.backups.openDisks, signal);
  const stores = chooseDisks(view.map(), disks, newest?.result.sizeBytes ?? 0);
  const isInPart = (name: string): boolean =>
    Number.parseInt(name.slice(-4), 16) % SCRUB_PARTS === before.rounds % SCRUB_PARTS;
  const isIntact = newest !== undefined && (await isIntactOn(backups, stores, newest, isInPart));
  const times = { asOfMs: context.leaderNowMs(), elapsedMs: context.elapsedMs() };
  const isReusable =
    isIntact && newest.keepsShards && newest.isDateSuspect !== true && !before.isSuspect;
  if (isReusable && (await stateHashOf(backups)) === newest.result.stateHash) {
    await new BackupCatalog(context).changeEntry(newest.id, times);
    return [];
  }
  // The new backup reuses chunks of earlier ones. If any may be corrupt, verify them all.
  const isThorough = before.isSuspect || !isIntact;
  const { backup, failures } = await takeBackup(backups, { stores, elsewhere: null, isThorough });
  const { sizeBytes, writtenBytes, places } = backup.result;
  logger.info({ id: backup.id, sizeBytes, writtenBytes, places }, 'took a backup');
  return failures;
}

/** True when every given disk has the backup, and the chunks selected for scrubbing are intact. */
async function isIntactOn(
  context: BackupContext,
  disks: readonly DiskStore[],
  { id }: CompleteBackup,
  isChosen: (name: string) => boolean,
): Promise<boolean> {
  try {
    const backup = await StoredBackup.open(disks, context.rootKeys, { id });
    const { copies } = await backup.verify(context, isChosen);
    return copies.filter(({ damagedObjects }) => damagedObjects === 0).length === disks.length;
  } catch (error) {
    if (!(error instanceof StoreError) || hasCode(error, 'CANCELLED')) throw error;
    return false;
  }
}

/** Deletes backups that the metadata no longer lists, but leaves each zone at least one backup. */
async function pruneDisks(context: CuratorContext): Promise<void> {
  const { view, logger, signal } = context;
  const catalog = await new BackupCatalog(context).read();
  const listed = new Set(catalog.backups.map(({ id }) => id));
  // A catalog restored from a backup omits all later backups. So keep everything while deletion is
  // paused (`isDeletionHeld`), as it is after a restore, or if the catalog lists none on the disks.
  const keepsAll = isDeletionHeld(view) || newestOnDisks(catalog) === undefined;
  const { clusterId } = view.map().settings;
  const zoneOf = (diskId: string): string | undefined =>
    isDiskReadable(view.map(), diskId) ? view.map().disks.get(diskId)?.zone : undefined;
  const covered = new Set(
    catalog.backups.flatMap(({ result }) => result?.places.map(zoneOf) ?? []),
  );
  for (const disk of await findDisks(view.map(), context.backups.openDisks, signal)) {
    if (disk.usedBytes === 0) continue;
    await pruneStore(disk, {
      ...backupContext(context),
      clusterId,
      keep: (backups) => {
        const last = covered.has(zoneOf(disk.diskId)) ? undefined : backups.at(-1);
        return backups.filter((each) => keepsAll || listed.has(each.id) || each === last);
      },
    }).catch((error: unknown) => {
      if (!(error instanceof StoreError) || signal.aborted) throw error;
      logger.warn({ diskId: disk.diskId, error }, 'cannot remove old backups; will retry');
    });
  }
}

function backupContext(context: CuratorContext): BackupContext {
  const { metadata, tranquility } = context.backups;
  return {
    ...context,
    metadata,
    throttle: new Throttle(context.clock, tranquility),
    rootKeys: context.keys.kms.keyring.rootKey.encryptionKeys(),
  };
}
