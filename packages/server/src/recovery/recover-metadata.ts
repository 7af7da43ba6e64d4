import { join } from 'node:path';

import { BACKUP_FOLDER, backupTimeOf, DirectoryStore, findBackups } from '@azimuth/backup';
import { invalidArgument } from '@azimuth/common';
import type { ConfigSources } from '@azimuth/common';
import type { Recovery } from '@azimuth/records';

import { requireKeys } from '../cluster-secret';
import { hasLog, metadataDirectory } from '../joining/replica-directory';
import { requireCertificates } from '../server-certificates';
import { parseServerConfig } from '../server-config';
import { readState, replicaIn } from '../server-state';
import { beginRecovery, inspect, nextRecovery, requireSurvivor } from './recovery-step';

/** `root` gets an entry within a second after objects have changed, if the replica keeps up. */
const ROOT_BEHIND_MS_MAX = 5_000;

/** What a recovery on one stopped server would do. */
export interface RecoveryPlan {
  readonly recovery: Recovery;
  /** The metadata node whose replica survives. */
  readonly survivor: string;
  /** The metadata nodes that are given up. */
  readonly lostNodes: readonly string[];
  /** The servers where no metadata node has answered, as HOST:PORT. */
  readonly asked: readonly string[];
  /** The groups of which the survivor has lost entries, or differs from its peers. */
  readonly damagedGroups: readonly string[];
  /** True when objects may need buckets, keys or placement groups that `root` does not have yet. */
  readonly isRootBehind: boolean;
  /** A backup on the disks of this server that is newer than the replica. */
  readonly newerBackup: string | null;
  /** Carries the plan out. Returns the next steps, for the operator. */
  readonly confirm: () => Promise<string[]>;
}

/**
 * Plans how the cluster goes on from the replica of this stopped server alone. Only `confirm`
 * changes the replica.
 *
 * @param aboveEpoch see `requireSurvivor`
 * @throws StoreError INVALID_ARGUMENT without a replica; UNAVAILABLE while the server runs;
 *   PRECONDITION_FAILED while a metadata node answers; UNAUTHENTICATED for a wrong secret
 */
export async function planRecovery(
  sources: ConfigSources,
  aboveEpoch?: number,
): Promise<RecoveryPlan> {
  const config = parseServerConfig(sources);
  const { data } = config;
  const kept = readState(data);
  if (kept?.cluster == null)
    throw invalidArgument(`no server has a cluster in ${data}`, 'check --data');
  if (!hasLog(data)) {
    throw invalidArgument(
      `${metadataDirectory(data)} has no replica`,
      'mount it, recover on a server that has one, or restore a backup',
    );
  }
  requireCertificates(data, requireKeys(config));
  const state = { ...kept, ...replicaIn(data, kept), cluster: kept.cluster };
  const survivor = await requireSurvivor(config, state, aboveEpoch);
  const ends = await inspect(survivor);
  const recovery = nextRecovery(survivor, ends, null);
  const members = state.cluster.metadataPeers.map(({ nodeId }) => nodeId);
  const [rootMs = 0, ...indexTimes] = recovery.points.map(({ timeMs }) => timeMs);
  const folders = state.disks.map(({ path }) => new DirectoryStore(join(path, BACKUP_FOLDER)));
  const keptMs = Math.max(...recovery.points.map(({ timeMs }) => timeMs));
  const newer = (await findBackups(folders).catch(() => [])).findLast(
    ({ id, clusterId }) => clusterId === state.cluster.clusterId && backupTimeOf(id) > keptMs,
  );
  return {
    recovery,
    newerBackup: newer?.id ?? null,
    survivor: state.metadataId,
    lostNodes: members.filter((nodeId) => nodeId !== state.metadataId),
    asked: survivor.answers.asked,
    damagedGroups: ends.filter(({ isDamaged }) => isDamaged).map(({ group }) => group),
    isRootBehind: Math.max(...indexTimes) > rootMs + ROOT_BEHIND_MS_MAX,
    confirm: () => beginRecovery(survivor, recovery),
  };
}
