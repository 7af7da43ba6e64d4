/** Makes one server the sole voter after quorum loss. See docs/decisions/0029-recovery.md. */
import { join } from 'node:path';

import { HistoryFile, SeenHistory } from '@azimuth/cluster-client';
import { invalidArgument, StoreError } from '@azimuth/common';
import type { MetadataPeer } from '@azimuth/common';
import type { GroupEnd } from '@azimuth/metadata-raft';
import { RECOVERY_EPOCH_MAX, recoveryEpochOf, withLostHistory } from '@azimuth/records';
import type { Recovery } from '@azimuth/records';
import type { Host } from '@azimuth/runtime';

import { metadataDirectory, writeReplicaOwner } from '../joining/replica-directory';
import { PORT_OFFSETS } from '../server-config';
import type { ServerConfig } from '../server-config';
import { diskPaths } from '../server-disks';
import { writeState } from '../server-state';
import type { ClusterMember, ServerState } from '../server-state';
import { probeServers, requireStopped } from './probe-servers';
import type { ServerProbe } from './probe-servers';

/** A stopped server from which disaster recovery restarts Raft, with it as the only voter. */
export interface Survivor {
  readonly host: Host;
  readonly config: ServerConfig;
  readonly state: ClusterMember;
  readonly responses: ServerProbe;
  /** Other servers' metadata directories, for the Raft groups that this server lacks. */
  readonly others?: readonly string[];
}

/**
 * Checks that this server is stopped and that no metadata node responds.
 *
 * @param aboveEpoch the sequence number of the last disaster recovery. The operator supplies it,
 *   because the servers that know it may all be stopped.
 * @throws StoreError UNAVAILABLE while the server runs; PRECONDITION_FAILED; UNAUTHENTICATED;
 *   INVALID_ARGUMENT when `aboveEpoch` has reached the maximum number of recoveries
 */
export async function requireSurvivor(
  config: ServerConfig,
  state: ClusterMember,
  host: Host,
  aboveEpoch = 0,
): Promise<Survivor> {
  requireEpoch(aboveEpoch + 1);
  await requireStopped(state, host);
  const responses = await probeServers(config, state, host);
  const recoveryEpoch = Math.max(responses.recoveryEpoch, aboveEpoch);
  if (responses.metadataNodes.length === 0)
    return { host, config, state, responses: { ...responses, recoveryEpoch } };
  const flag = recoveryEpoch === 0 ? '' : `, and add --above-epoch ${recoveryEpoch}`;
  throw new StoreError('PRECONDITION_FAILED', {
    reason: `metadata nodes still respond: ${responses.metadataNodes.join(', ')}`,
    hint: `a cluster with most of its metadata nodes needs no recovery; otherwise stop these servers${flag}`,
  });
}

/** Returns where each Raft group's log ends in the replica. @throws StoreError INVALID_ARGUMENT */
export async function inspect(survivor: Survivor): Promise<readonly GroupEnd[]> {
  return (await import('@azimuth/metadata-raft')).inspectReplica(replicaOf(survivor));
}

/**
 * Describes the disaster recovery that would begin now. Its epoch, which numbers the cluster's
 * recoveries, exceeds every one known here or reported by other servers. Its time never goes back.
 *
 * @param backup the backup from which this server's metadata was restored, if any
 * @throws StoreError INVALID_ARGUMENT when the epoch would exceed its maximum
 */
export function nextRecovery(
  survivor: Survivor,
  ends: readonly GroupEnd[],
  backup: { readonly name: string; readonly takenMs: number } | null,
): Recovery {
  const seen = new SeenHistory();
  for (const file of historyFiles(survivor)) seen.advance(file.read());
  const { index, timeMs = 0 } = seen.current;
  const known = [survivor.responses, ...ends].map(({ recoveryEpoch }) => recoveryEpoch);
  const epoch = 1 + Math.max(recoveryEpochOf(seen.current), ...known);
  requireEpoch(epoch);
  const unknownMs = backup?.takenMs ?? ends[0]?.timeMs ?? 0;
  const server = survivor.state.name;
  const recovery = {
    epoch,
    recoveredMs: Math.max(Math.floor(survivor.host.clock.wallMs()), timeMs, unknownMs),
    server,
    backup: backup?.name ?? null,
    points: ends.map((end) => ({
      group: end.group,
      index: end.index,
      timeMs: end.timeMs ?? end.heardMs ?? unknownMs,
    })),
    lost: null,
  };
  const isBeyond = index > (ends[0]?.index ?? 0) || backup !== null;
  return withLostHistory(recovery, isBeyond ? { server, index, timeMs } : null);
}

/**
 * Makes the server the only metadata voter, and returns the operator's next steps. If interrupted,
 * it leaves `isRecovering` set, so the server refuses to start until the command is rerun.
 */
export async function beginRecovery(survivor: Survivor, recovery: Recovery): Promise<string[]> {
  const { host, config, state } = survivor;
  const { metadataId, cluster } = state;
  const node = ownNode(config, state);
  const { recoverReplica } = await import('@azimuth/metadata-raft');
  writeState(host.files, config.data, { ...state, isRecovering: true });
  const history = await recoverReplica(replicaOf(survivor), node, recovery);
  const { clusterId } = cluster;
  const { epoch: recoveryEpoch, recoveredMs } = recovery;
  writeReplicaOwner(host.files, config.data, { clusterId, metadataId, recoveryEpoch, recoveredMs });
  // Record the new Raft position on every disk, so that this server rejects a metadata node that
  // comes back with the log from before this disaster recovery.
  for (const file of historyFiles(survivor)) await file.flush(history);
  writeState(host.files, config.data, {
    ...state,
    membership: 'voter',
    hasReplica: true,
    cluster: { ...cluster, metadataPeers: [node] },
    indexHosts: undefined,
    isRecovering: undefined,
  });
  return [
    `the server ${state.name} is now the only voter, in recovery epoch ${recovery.epoch}`,
    '1. start this server',
    '2. on each server that has lost its metadata, run `azimuth server declare-lost DIR/metadata --data DIR`; name DIR itself if all of it is lost',
    '3. start the other servers with --join, and wait for three voters in `azimuth metadata list`',
    '4. read `azimuth recovery report`; no shard is deleted until you run `azimuth recovery finish`',
  ];
}

/** This server's metadata node, at its last saved address, as the command may run elsewhere. */
export function ownNode(config: ServerConfig, state: ServerState): MetadataPeer {
  const { host, port } = state.address ?? config;
  return { nodeId: state.metadataId, zone: state.zone, host, port: port + PORT_OFFSETS.metadata };
}

function requireEpoch(epoch: number): void {
  if (epoch > RECOVERY_EPOCH_MAX)
    throw invalidArgument(`a cluster can be recovered ${RECOVERY_EPOCH_MAX} times`);
}

function replicaOf({ host, config, state, others = [] }: Survivor) {
  const { indexGroups } = state.cluster;
  return { ...host, directory: metadataDirectory(config.data), others, indexGroups };
}

/** Opens the files where this server notes the newest Raft position seen. Skips unmounted disks. */
function historyFiles({ host, config, state }: Survivor): HistoryFile[] {
  const disks = [...state.disks.map(({ path }) => path), ...diskPaths(config)].filter((path) =>
    host.files.existsSync(join(path, 'disk.json')),
  );
  const logger = host.process.createLogger('warn', { role: 'server' });
  const options = { ...host, clusterId: state.cluster.clusterId, logger };
  return [metadataDirectory(config.data), config.data, ...new Set(disks)].map(
    (directory) => new HistoryFile(directory, options),
  );
}
