import {
  BackupCatalog,
  findBackups,
  pruneStore,
  RootKey,
  takeBackup,
} from '@azimuth/cluster-client';
import type { BackupContext, BackupStore, CompleteBackup } from '@azimuth/cluster-client';
import { invalidArgument, silentLogger, Throttle, withAnySignal } from '@azimuth/common';
import { isDeletionHeld, JobOwnership } from '@azimuth/runtime';
import type { OwnershipTerm } from '@azimuth/runtime';
import * as z from 'zod';

import { requireRootKey } from '../cluster-access';
import type { ClusterAccess } from '../cluster-access';
import { flag, text, writes } from '../operation';
import type { Call, Fields } from '../operation';
import { BACKUP_TRANQUILITY, MINUTES_MAX } from './backup-operations';

/** How long the object data that a backup refers to is kept by default: a day, plus slack. */
const KEEP_MINUTES = 25 * 60;

const EXPORT = {
  /** The name under which the list of backups shows the destination. Not used as a path or URL. */
  place: text,
  /** How long the object data that the backup refers to is protected from garbage collection. */
  keepMinutes: z.number().default(KEEP_MINUTES),
  /** How many of this cluster's backups to keep at the export destination. Default: all. */
  retain: z.int().positive().optional(),
  thorough: flag,
};

export const EXPORT_OPERATIONS = {
  ExportBackup: { ...writes(EXPORT, exportBackup), needsLocalCaller: true },
};

/**
 * Takes a backup into a directory or bucket. The API client writes the files, because it has the
 * destination's credentials. A lease makes concurrent backups wait for each other.
 *
 * @throws StoreError as `takeBackup` and `requireRootKey`; CANCELLED when the lease was lost
 */
async function exportBackup(call: Call, options: Fields<typeof EXPORT>): Promise<CompleteBackup> {
  const { clock, random, callerStore } = call;
  const { place, keepMinutes } = options;
  if (callerStore === undefined) throw invalidArgument('the caller offers no store for the backup');
  const store: BackupStore = {
    name: place,
    list: () => callerStore.list(),
    read: (name) => callerStore.read(name),
    write: (name, bytes) => callerStore.write(name, bytes),
    remove: (name) => callerStore.remove(name),
  };
  if (!(keepMinutes >= 0 && keepMinutes <= MINUTES_MAX))
    throw invalidArgument(`deleted shards can be kept for 0 to ${MINUTES_MAX} minutes`);
  const rootKeys = await requireRootKey(call);
  const host = { clock, logger: silentLogger };
  const holder = random.bytes(8).toString('hex');
  const ownership = new JobOwnership({ ...call, ...host, name: 'backup', leader: { holder } });
  const throttle = new Throttle(clock, BACKUP_TRANQUILITY);
  const ended = new AbortController();
  return new Promise((resolve, reject) => {
    const work = ({ signal, clocks }: OwnershipTerm): Promise<void> =>
      backUp({ ...call, ...clocks, rootKeys, throttle, signal }, store, options)
        .then(resolve, reject)
        .finally(() => ended.abort());
    withAnySignal([ended.signal, call.signal], (signal) => ownership.run(work, host, signal))
      .then(() => call.signal.throwIfAborted())
      .catch(reject);
  });
}

async function backUp(
  context: BackupContext & ClusterAccess,
  store: BackupStore,
  { keepMinutes, retain, thorough }: Fields<typeof EXPORT>,
): Promise<CompleteBackup> {
  const { backup } = await takeBackup(context, {
    stores: [store],
    elsewhere: { place: store.name, keepUntilMs: context.leaderNowMs() + keepMinutes * 60_000 },
    isThorough: thorough,
  });
  // After a metadata recovery, deletion is on hold until an operator resumes it. Prune no backups
  // meanwhile: they may have the only copy of writes that the recovery rolled back.
  if (retain === undefined || isDeletionHeld(context.view)) return backup;
  await pruneStore(store, {
    ...context,
    clusterId: context.view.map().settings.clusterId,
    rootKeys: new RootKey(context, context.rootKey).decryptionKeys(),
    keep: (all) => all.filter(({ id }, at) => id === backup.id || at >= all.length - retain),
  });
  // Remove pruned backups from the catalog, so that deleted data is no longer kept for them.
  const left = new Set((await findBackups([store])).map(({ id }) => id));
  await new BackupCatalog(context).change(({ backups }) => ({
    backups: backups.filter(({ id, elsewhere }) => elsewhere?.place !== store.name || left.has(id)),
  }));
  return backup;
}
