import { BackupCatalog, findBackups, pruneStore, takeBackup } from '@azimuth/backup';
import type { BackupContext, BackupStore, CompleteBackup } from '@azimuth/backup';
import { invalidArgument, silentLogger, Throttle } from '@azimuth/common';
import type { Random } from '@azimuth/common';
import { RootKey } from '@azimuth/encryption';
import { isDeletionHeld, Lease } from '@azimuth/jobs';

import { requireRootKey } from '../cluster-access';
import type { ClusterAccess } from '../cluster-access';
import { BACKUP_TRANQUILITY, MINUTES_MAX } from './backup-operations';

/** A daily backup may be an hour late. */
const KEEP_MINUTES = 25 * 60;

export interface ElsewhereOptions {
  /** How long the cluster keeps the shards that the backup names. Default: 25 hours. */
  readonly keepMinutes?: number | undefined;
  /** Afterwards, only this many backups of the cluster stay in the store. Default: all. */
  readonly retain?: number | undefined;
  readonly thorough: boolean;
  readonly random: Random;
}

/**
 * Takes a backup into a directory or a bucket. It is no operation, because the place and its
 * credentials belong to the caller. A second caller waits for the first one.
 *
 * @throws StoreError as `takeBackup` and `requireRootKey`; CANCELLED when the lease was lost
 */
export async function backUpElsewhere(
  cluster: ClusterAccess,
  store: BackupStore,
  options: ElsewhereOptions,
): Promise<CompleteBackup> {
  const { clock, metadata } = cluster;
  const { random, keepMinutes = KEEP_MINUTES } = options;
  if (!(keepMinutes >= 0 && keepMinutes <= MINUTES_MAX))
    throw invalidArgument(`deleted shards can be kept for 0 to ${MINUTES_MAX} minutes`);
  const rootKeys = await requireRootKey(cluster);
  const host = { clock, logger: silentLogger };
  const holder = random.bytes(8).toString('hex');
  const lease = new Lease({ ...host, metadata, name: 'backup', holder });
  const throttle = new Throttle(clock, BACKUP_TRANQUILITY);
  const parts = {
    ...cluster,
    random,
    rootKeys,
    throttle,
    leaderNowMs: () => lease.leaderNowMs,
    elapsedMs: () => lease.elapsedMs,
  };
  const ended = new AbortController();
  return new Promise((resolve, reject) => {
    const work = (signal: AbortSignal): Promise<void> =>
      backUp({ ...parts, signal }, store, { ...options, keepMinutes })
        .then(resolve, reject)
        .finally(() => ended.abort());
    lease.keep(work, host, ended.signal).catch(reject);
  });
}

async function backUp(
  context: BackupContext & ClusterAccess,
  store: BackupStore,
  { keepMinutes, retain, thorough }: ElsewhereOptions & { readonly keepMinutes: number },
): Promise<CompleteBackup> {
  const { backup } = await takeBackup(context, {
    stores: [store],
    elsewhere: { place: store.name, keepUntilMs: context.leaderNowMs() + keepMinutes * 60_000 },
    isThorough: thorough,
  });
  // After a restore, the store may have the only backups of the lost history.
  if (retain === undefined || isDeletionHeld(context.view)) return backup;
  await pruneStore(store, {
    ...context,
    clusterId: context.view.map().settings.clusterId,
    rootKeys: new RootKey(context, context.rootKey).opening(),
    keep: (all) => all.filter(({ id }, at) => id === backup.id || at >= all.length - retain),
  });
  // A backup that is gone needs no shards.
  const left = new Set((await findBackups([store])).map(({ id }) => id));
  await new BackupCatalog(context).change(({ backups }) => ({
    backups: backups.filter(({ id, elsewhere }) => elsewhere?.place !== store.name || left.has(id)),
  }));
  return backup;
}
