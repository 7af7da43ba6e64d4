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
import { backupsOnDisks } from './backup-places';
import { beginRecovery, inspect, nextRecovery, requireSurvivor } from './recovery-step';

/** `root` gets an entry within a second after objects have changed, if the replica keeps up. */
const ROOT_BEHIND_MS_MAX = 5_000;
/** An operator needs some minutes to stop all servers. */
const UNHEARD_MS_MAX = 15 * 60_000;

/** What a recovery on one stopped server would do. */
export interface RecoveryPlan {
  readonly recovery: Recovery;
  /** The metadata node whose replica survives. */
  readonly survivor: string;
  /** The metadata nodes that are given up. */
  readonly lostNodes: readonly string[];
  /** The servers where no metadata node has answered, as HOST:PORT. */
  readonly asked: readonly string[];
  /** The groups that come from the directories of other servers. */
  readonly copied: readonly Pick<GroupEnd, 'group' | 'directory'>[];
  /** The groups of which a log with more entries is given up. */
  readonly rivals: readonly Pick<GroupEnd, 'group' | 'longerIn'>[];
  /** The groups of which the survivor has lost entries, has rot, or differs from its peers. */
  readonly damagedGroups: readonly string[];
  /** The groups whose replica is from a server that fell silent long before the others. */
  readonly oldGroups: readonly { readonly group: string; readonly heardMs: number }[];
  /** True when objects may need buckets, keys or placement groups that `root` does not have yet. */
  readonly isRootBehind: boolean;
  /** A backup on the disks of this server that is newer than the replica. */
  readonly newerBackup: string | null;
  /** Carries the plan out. Returns the next steps, for the operator. */
  readonly confirm: () => Promise<string[]>;
}

/**
 * Plans how the cluster goes on from this stopped server alone. Only `confirm`
 * changes the replica.
 *
 * @param choice `aboveEpoch`: see `requireSurvivor`. `from`: metadata directories of other servers.
 * @throws StoreError INVALID_ARGUMENT without a replica; UNAVAILABLE while the server runs;
 *   PRECONDITION_FAILED while a metadata node answers; UNAUTHENTICATED for a wrong secret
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
    asked: survivor.answers.asked,
    rivals: ends.filter(({ longerIn }) => longerIn !== undefined),
    copied: ends.filter(({ directory }) => others.includes(directory)),
    damagedGroups: ends.filter((end) => end.isDamaged || end.isRotten).map(({ group }) => group),
    oldGroups: ends.flatMap(({ group, heardMs }) =>
      heardMs != null && heardMs < rootMs - UNHEARD_MS_MAX ? [{ group, heardMs }] : [],
    ),
    isRootBehind: Math.max(...indexTimes) > rootMs + ROOT_BEHIND_MS_MAX,
    async confirm() {
      // Reading large snapshots takes minutes, in which a server may have started.
      await requireSurvivor(config, state, host);
      return beginRecovery(survivor, recovery);
    },
  };
}

/**
 * @throws StoreError INVALID_ARGUMENT unless `directory` has another replica of the same history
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
