import { resolve } from 'node:path';

import { backupTimeOf } from '@azimuth/cluster-client';
import { invalidArgument } from '@azimuth/common';
import type { ConfigSources, FileSystem } from '@azimuth/common';
import type { GroupEnd } from '@azimuth/metadata-raft';
import type { Recovery } from '@azimuth/records';
import type { Host } from '@azimuth/runtime';

import { requireKeys } from '../cluster-secret';
import {
  findReplica,
  metadataDirectory,
  ownerIn,
  readReplicaOwner,
} from '../joining/replica-directory';
import { requireCertificates } from '../server-certificates';
import { parseServerConfig } from '../server-config';
import { knownMetadataNodes, readState } from '../server-state';
import { reconcileReplica } from '../startup-plan';
import { backupsOnDisks } from './backup-locations';
import { beginRecovery, inspect, nextRecovery, requireSurvivor } from './recovery-step';

/**
 * The `root` Raft log counts as stale if its last entry is this much older than an index group's.
 * Object writes go to index groups, but normally cause an entry in `root` within 1 s too.
 */
const ROOT_BEHIND_MS_MAX = 5_000;
/** Disaster recovery warns of stale data if a replica had no peer contact for this long. */
const UNHEARD_MS_MAX = 15 * 60_000;

/** The plan for recovering from quorum loss with the metadata replica of one stopped server. */
export interface RecoveryPlan {
  readonly recovery: Recovery;
  /** The metadata node whose replica survives. */
  readonly survivor: string;
  /** The metadata nodes that the recovery removes from the cluster. */
  readonly lostNodes: readonly string[];
  /** The servers that were probed and have no responsive metadata node, as HOST:PORT. */
  readonly asked: readonly string[];
  /** The Raft groups that are copied from other servers' directories. */
  readonly copied: readonly Pick<GroupEnd, 'group' | 'directory'>[];
  /** The Raft groups in which a discarded replica has a longer log than the replica to keep. */
  readonly rivals: readonly Pick<GroupEnd, 'group' | 'longerIn'>[];
  /** The Raft groups whose surviving replica has lost entries, is corrupt, or has diverged. */
  readonly damagedGroups: readonly string[];
  /**
   * Raft groups whose replica may be stale: it was cut off at `heardMs`, long before the outage.
   */
  readonly oldGroups: readonly { readonly group: string; readonly heardMs: number }[];
  /**
   * True when the root group lags the index groups, so objects may refer to buckets, encryption
   * keys or placement groups that it lacks.
   */
  readonly isRootBehind: boolean;
  /** A backup on this server's disks that is newer than the metadata that recovery would keep. */
  readonly newerBackup: string | null;
  /** Performs the metadata recovery. Returns the operator's next steps. */
  readonly confirm: () => Promise<string[]>;
}

/**
 * Plans a recovery from this stopped server's replica. Only the plan's `confirm` changes anything.
 *
 * @param choice.aboveEpoch the number of the last disaster recovery, as given by the operator
 * @param choice.from metadata directories of other servers
 * @throws StoreError INVALID_ARGUMENT without a replica; UNAVAILABLE while the server runs;
 *   PRECONDITION_FAILED while a metadata node responds; UNAUTHENTICATED for a wrong secret
 */
export async function planRecovery(
  sources: ConfigSources,
  host: Host,
  choice: {
    readonly aboveEpoch?: number | undefined;
    readonly from?: readonly string[] | undefined;
  } = {},
): Promise<RecoveryPlan> {
  const config = parseServerConfig(sources, host);
  const { data } = config;
  const kept = readState(host.files, data);
  if (kept?.cluster == null)
    throw invalidArgument(`no server has a cluster in ${data}`, 'check --data');
  const replica = findReplica(host.files, metadataDirectory(data));
  if (replica === 'none') {
    throw invalidArgument(
      `${metadataDirectory(data)} has no replica`,
      'mount it, recover on a server that has one, or restore a backup',
    );
  }
  requireCertificates(host.files, data, requireKeys(host.files, config));
  const state = { ...kept, ...reconcileReplica(data, kept, replica), cluster: kept.cluster };
  const others = (choice.from ?? []).map((path) => requireSibling(host.files, resolve(path), data));
  const survivor = { ...(await requireSurvivor(config, state, host, choice.aboveEpoch)), others };
  const ends = await inspect(survivor);
  const recovery = nextRecovery(survivor, ends, null);
  const members = knownMetadataNodes(state).map(({ nodeId }) => nodeId);
  const [rootMs = 0, ...indexTimes] = recovery.points.map(({ timeMs }) => timeMs);
  const keptMs = Math.max(...recovery.points.map(({ timeMs }) => timeMs));
  const newer = (
    await backupsOnDisks(
      host.files,
      state.disks.map(({ path }) => path),
    )
  ).findLast(
    ({ id, clusterId }) => clusterId === state.cluster.clusterId && backupTimeOf(id) > keptMs,
  );
  return {
    recovery,
    newerBackup: newer?.id ?? null,
    survivor: state.metadataId,
    lostNodes: members.filter((nodeId) => nodeId !== state.metadataId),
    asked: survivor.responses.asked,
    rivals: ends.filter(({ longerIn }) => longerIn !== undefined),
    copied: ends.filter(({ directory }) => others.includes(directory)),
    damagedGroups: ends.filter((end) => end.isDamaged || end.isRotten).map(({ group }) => group),
    oldGroups: ends.flatMap(({ group, heardMs }) =>
      heardMs != null && heardMs < rootMs - UNHEARD_MS_MAX ? [{ group, heardMs }] : [],
    ),
    isRootBehind: Math.max(...indexTimes) > rootMs + ROOT_BEHIND_MS_MAX,
    async confirm() {
      // Check again: reading large snapshots takes minutes, in which a server may have started.
      await requireSurvivor(config, state, host);
      return beginRecovery(survivor, recovery);
    },
  };
}

/**
 * Throws INVALID_ARGUMENT unless `directory` holds another server's metadata replica. Its cluster
 * id and its count of disaster recoveries must match those in our own data directory, `data`.
 */
function requireSibling(files: FileSystem, directory: string, data: string): string {
  const refuse = (reason: string): never => {
    throw invalidArgument(
      `${directory} ${reason}`,
      'pass the directory `metadata` of another stopped server, or a copy of it',
    );
  };
  const [theirs, ours] = [
    ownerIn(files, directory) ?? refuse('has no replica'),
    readReplicaOwner(files, data),
  ];
  if (theirs.clusterId !== ours?.clusterId)
    return refuse(`belongs to the cluster ${theirs.clusterId}`);
  if (theirs.metadataId === ours.metadataId) refuse('has the replica of this server');
  if (theirs.recoveryEpoch !== ours.recoveryEpoch)
    refuse(
      `is in recovery epoch ${theirs.recoveryEpoch}, and this server in ${ours.recoveryEpoch}`,
    );
  return directory;
}
