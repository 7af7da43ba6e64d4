import {
  BackupKey,
  backupsAmong,
  chunkPrefix,
  chunksOf,
  decodeManifest,
  isOfCluster,
} from './backup-format';
import type { BackupName } from './backup-format';
import { tryRead } from './stored-backup';
import type { Throttling } from './stored-backup';
import type { BackupStore } from './stores/backup-store';

export interface PruneOptions extends Throttling {
  readonly clusterId: string;
  readonly rootKeys: Buffer;
  /** Given the cluster's backups sorted oldest first, returns those to retain. */
  readonly keep: (backups: readonly BackupName[]) => readonly BackupName[];
}

/**
 * Removes a cluster's backups except those selected by `keep`, and all unreferenced chunks. The
 * cluster must not write a backup to the store meanwhile. If a kept manifest is unreadable, all
 * chunks with the same encryption key stay, because it might reference any of them.
 */
export async function pruneStore(store: BackupStore, options: PruneOptions): Promise<void> {
  const { clusterId, rootKeys, keep, throttle, signal } = options;
  const names = (await store.list()).filter((name) => isOfCluster(name, clusterId));
  const needed = new Set<string>();
  const unknown: string[] = [];
  for (const backup of keep(backupsAmong(names))) {
    const key = BackupKey.of(backup, rootKeys);
    const content = key && (await tryRead(store, key, backup.name));
    needed.add(backup.name);
    if (content === null) unknown.push(chunkPrefix(backup));
    else for (const name of chunksOf(decodeManifest(content))) needed.add(name);
  }
  // Delete manifests (`backup-…`, which sorts first) before the chunks that they reference.
  for (const name of names.sort()) {
    signal.throwIfAborted();
    if (needed.has(name) || unknown.some((prefix) => name.startsWith(prefix))) continue;
    await throttle.run(() => store.remove(name), signal);
  }
}
