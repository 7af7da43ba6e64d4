import {
  hasCode,
  invalidArgument,
  limitReached,
  required,
  splitRootKey,
  sumOf,
} from '@azimuth/common';
import type { StoreError } from '@azimuth/common';

import { Keyring } from '../encryption/keyring';
import { fingerprintOf } from '../encryption/root-key';
import { indexGroupsOf } from '../view/index-groups';
import { BackupCatalog, BACKUPS_MAX, BLOB_SKEW_MS } from './backup-catalog';
import type { BackupEntry, CompleteBackup } from './backup-catalog';
import { BackupKey, backupTimeOf, newBackupId } from './backup-format';
import type { BackupManifest } from './backup-format';
import { BackupWriter } from './backup-writer';
import { encodeKeyring } from './keyring-backup';
import { stateHashOf, withSnapshots } from './pin-snapshots';
import type { BackupContext } from './pin-snapshots';
import type { BackupStore } from './stores/backup-store';

/** How many of the `BACKUPS_MAX` recorded backups may be stored outside the cluster. */
const EXTERNAL_BACKUPS_MAX = 90;

export interface BackupRequest {
  readonly stores: readonly BackupStore[];
  readonly elsewhere: BackupEntry['elsewhere'];
  /** True to also verify the chunks that are reused from the last backup. */
  readonly isThorough: boolean;
}

/**
 * Backs up a running cluster to each of `stores`, verifies the backup, and records it in the backup
 * catalog. Only one backup at a time may be written to a store.
 *
 * T1 The backup enters the catalog before any metadata snapshot is taken, so garbage collection
 *    keeps the shards that the snapshots reference.
 *
 * @returns the backup, and the errors of the stores that have no copy of it
 * @throws StoreError when no store has a copy
 */
export async function takeBackup(
  context: BackupContext,
  { stores, elsewhere, isThorough }: BackupRequest,
): Promise<{ readonly backup: CompleteBackup; readonly failures: readonly StoreError[] }> {
  if (stores.length === 0) throw invalidArgument('no storage disk can take a backup now');
  const { settings } = context.view.map();
  const { clusterId, region, foundedIndexGroups: indexGroups = settings.indexGroups } = settings;
  const keys = splitRootKey(context.rootKeys);
  const rootKeys = keys.map(fingerprintOf);
  const key = new BackupKey(required(keys[0], 'root key'), clusterId);
  const catalog = new BackupCatalog(context);
  // Trust only completed backups in `catalog`: others may be corrupt, and are verified first.
  const recent = isThorough ? [] : catalog.current.backups.filter(({ result }) => result !== null);
  const trustedIds = recent.map((each) => each.id);
  const writer = await BackupWriter.open(stores, key, { ...context, trustedIds });
  const future = await findFutureBlobs(context);
  const [asOfMs, elapsedMs] = [context.leaderNowMs(), context.elapsedMs()];
  // Backup ids sort by time, and a restore picks the greatest. So the new id must exceed all
  // earlier ones, even those that a wrong clock dated in the future.
  const earlier = [
    ...catalog.current.backups,
    ...writer.existing.filter((each) => each.clusterId === clusterId),
  ];
  const idMs = earlier.reduce((ms, each) => Math.max(ms, backupTimeOf(each.id) + 1 || 0), asOfMs);
  const id = newBackupId(idMs, context.random);
  const entry = { id, asOfMs, elapsedMs, ...future, elsewhere, keepsShards: true, result: null };
  const isAbandoned = (each: BackupEntry): boolean =>
    each.result === null && each.elsewhere?.place === elsewhere?.place;
  await catalog.change((before) => {
    const backups = before.backups.filter((each) => !isAbandoned(each));
    if (backups.length >= BACKUPS_MAX) throw limitReached('backups', backups.length, BACKUPS_MAX);
    if (
      elsewhere !== null &&
      backups.filter((each) => each.elsewhere).length >= EXTERNAL_BACKUPS_MAX
    ) {
      const reason = `the cluster keeps the shards of ${EXTERNAL_BACKUPS_MAX} backups elsewhere already`;
      throw invalidArgument(reason, 'use --retain, or lower --keep');
    }
    return { backups: [...backups, entry] };
  });
  try {
    const stateHash = await stateHashOf(context);
    const cluster = { clusterId, region, indexGroups };
    const nodes = await addressesOf(context);
    const files = await withSnapshots(context, writer.previousNodeId, async (snapshots, nodeId) => {
      const keyring = encodeKeyring(new Keyring(context));
      const head = { id, asOfMs: entry.asOfMs, cluster, nodes, nodeId, rootKeys, keyring };
      await writer.write(head, snapshots).catch(async (error: unknown) => {
        if (!hasCode(error, 'STATE_CORRUPT')) throw error;
        // Redate the backup (T1): the retry on another node may take its snapshots hours later.
        [entry.asOfMs, entry.elapsedMs] = [context.leaderNowMs(), context.elapsedMs()];
        await catalog.changeEntry(id, { asOfMs: entry.asOfMs, elapsedMs: entry.elapsedMs });
        throw error;
      });
      return snapshots.groups.flatMap(({ snapshot }) => snapshot.files);
    });
    const { places, writtenBytes, failures } = writer;
    const sizeBytes = sumOf(files.map((file) => file.sizeBytes));
    const result = { places, sizeBytes, writtenBytes, stateHash, rootKeys };
    await catalog.changeEntry(id, { result });
    return { backup: { ...entry, result }, failures };
  } catch (error) {
    await catalog
      .change(({ backups }) => ({ backups: backups.filter((each) => each.id !== id) }))
      .catch(() => null);
    throw error;
  }
}

/**
 * Finds the earliest future timestamp in any blob id, as left by a wrong clock. A backup protects
 * only blobs older than itself from garbage collection, so it must record these as an exception.
 */
async function findFutureBlobs(
  context: BackupContext,
): Promise<Pick<BackupEntry, 'futureBlobsFromMs'>> {
  const { metadata, view, signal } = context;
  const fromMs = Math.floor(context.leaderNowMs()) + BLOB_SKEW_MS;
  const times: number[] = [];
  for (const group of indexGroupsOf(view.map())) {
    const firstMs = await metadata
      .queryIndex(group, 'FirstBlobTime', { fromMs }, { signal })
      .catch((error: unknown) => {
        // Release 1.0 rejects `FirstBlobTime`. Assume the earliest possible answer, so that the
        // backup retains the shards of all future-dated blobs.
        if (hasCode(error, 'INVALID_ARGUMENT')) return fromMs;
        throw error;
      });
    if (firstMs !== null) times.push(firstMs);
  }
  return times.length === 0 ? {} : { futureBlobsFromMs: Math.min(...times) };
}

async function addressesOf({ metadata, view }: BackupContext): Promise<BackupManifest['nodes']> {
  const members = (await metadata.status()).flatMap(({ metadataNodes }) => metadataNodes);
  const byId = new Map(members.map(({ nodeId, host, port }) => [nodeId, { host, port }]));
  return {
    metadata: [...byId.values()],
    storage: Array.from(view.map().nodes.values(), ({ host, rpcPort }) => ({
      host,
      port: rpcPort,
    })),
  };
}
