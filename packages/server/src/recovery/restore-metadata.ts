import { resolve } from 'node:path';

import { invalidArgument } from '@azimuth/common';
import type { ConfigSources, HostPort } from '@azimuth/common';
import type { Host } from '@azimuth/runtime';

import { requireKeys } from '../cluster-secret';
import {
  claimDirectory,
  hasLog,
  metadataDirectory,
  quarantine,
} from '../joining/replica-directory';
import { parseServerConfig } from '../server-config';
import { diskPaths, findDisks, requireOwnDisks } from '../server-disks';
import type { FoundDisk } from '../server-disks';
import { freshState, readState, writeState } from '../server-state';
import type { ClusterMember, KnownCluster } from '../server-state';
import { beginRecovery, inspect, nextRecovery, ownNode, requireSurvivor } from './recovery-step';
import type { Survivor } from './recovery-step';

/** A backup that has been verified. */
export interface RestoreSource {
  readonly cluster: Omit<KnownCluster, 'metadataPeers'>;
  readonly name: string;
  /** The S3 addresses of the backed-up cluster's servers, to check whether they still run. */
  readonly servers: readonly HostPort[];
  /** When the backup's first snapshot began. Later changes may be lost. */
  readonly takenMs: number;
  /** Disaster recoveries are numbered. This restore must get a number above this one. */
  readonly aboveEpoch?: number | undefined;
  /** Writes one snapshot of each Raft group into the empty directory. */
  readonly fill: (metadataDirectory: string) => Promise<void>;
}

export interface RestoringServer {
  readonly name: string;
  readonly zone: string;
  readonly disks: readonly string[];
  /** True if the server has a metadata replica, probably newer, that the restore quarantines. */
  readonly hasReplica: boolean;
  /** The servers (HOST:PORT) that were probed to make sure that no metadata node still runs. */
  readonly asked: readonly string[];
}

/**
 * Checks that this server may restore the backup, and describes the server. Changes nothing.
 *
 * @throws StoreError INVALID_ARGUMENT for a directory of another cluster; UNAVAILABLE while the
 *   server runs; PRECONDITION_FAILED while a metadata node responds; UNAUTHENTICATED
 */
export async function checkRestore(
  sources: ConfigSources,
  host: Host,
  source: Pick<RestoreSource, 'cluster' | 'servers' | 'aboveEpoch'>,
): Promise<RestoringServer> {
  const { config, state, responses } = await restoringServer(sources, host, source);
  const { name, zone, disks } = state;
  const hasReplica = hasLog(host.files, config.data);
  return { name, zone, disks: disks.map(({ path }) => path), hasReplica, asked: responses.asked };
}

/**
 * Restores a metadata backup onto a stopped server, even one without a data directory, and makes it
 * the only Raft voter. Quarantines any existing replica. Returns messages for the operator.
 *
 * @throws StoreError as {@link checkRestore}. After an error of `source.fill`, repeat the restore.
 */
export async function restoreMetadata(
  sources: ConfigSources,
  host: Host,
  source: RestoreSource,
): Promise<string[]> {
  const survivor = await restoringServer(sources, host, source);
  const { config, state } = survivor;
  const directory = metadataDirectory(config.data);
  host.files.mkdirSync(config.data, { recursive: true, mode: 0o700 });
  writeState(host.files, config.data, { ...state, isRecovering: true });
  const folder = quarantine(host.files, directory, host.clock.wallMs());
  const owner = { clusterId: state.cluster.clusterId, metadataId: state.metadataId };
  claimDirectory(host.files, config.data, { ...owner, recoveryEpoch: 0 }, host.clock.wallMs());
  await source.fill(directory);
  const recovery = nextRecovery(survivor, await inspect(survivor), source);
  const steps = await beginRecovery(survivor, recovery);
  return folder === null ? steps : [`the files of ${directory} are now in ${folder}`, ...steps];
}

async function restoringServer(
  sources: ConfigSources,
  host: Host,
  source: Pick<RestoreSource, 'cluster' | 'servers' | 'aboveEpoch'>,
): Promise<Survivor> {
  const { clusterId, region, indexGroups } = source.cluster;
  const config = parseServerConfig(sources, host);
  const { data } = config;
  const found = readState(host.files, data);
  // If the saved state names no cluster, ignore it: the disks then identify the server.
  const kept = found?.cluster == null ? null : { ...found, cluster: found.cluster };
  const disks = await findDisks(diskPaths(config), host);
  const [disk] = disks;
  if (kept !== null) requireSameServer(data, kept, clusterId, disk);
  // Reject a path without a formatted disk: it may be a missing mount, which startup would format.
  const empty = config.disks.find((path) => !disks.some((each) => each.path === resolve(path)));
  if (empty !== undefined)
    throw invalidArgument(`${empty} has no storage disk`, 'mount it, or leave it out of --disks');
  const known = kept ?? (disk === undefined ? found : { name: disk.nodeId, zone: disk.zone });
  // The restored Raft log is a different log, so the metadata node gets a new id.
  const fresh = freshState(config, known, requireKeys(host.files, config).rootKey, host.random);
  requireZone(fresh.zone, disk ?? kept);
  const metadataPeers = kept?.cluster.metadataPeers ?? [ownNode(config, fresh)];
  const cluster = { clusterId, region, indexGroups, metadataPeers };
  requireOwnDisks(config, { ...fresh, cluster }, disks);
  const { address } = found ?? fresh;
  const keptDisks = kept?.disks ?? disks.map(({ path, diskId }) => ({ path, diskId }));
  const join = [...config.join, ...source.servers];
  const state = { ...fresh, address, disks: keptDisks, cluster, indexHosts: kept?.indexHosts };
  return requireSurvivor({ ...config, join }, state, host, source.aboveEpoch);
}

function requireZone(zone: string, known: { readonly zone: string } | null): void {
  if (known !== null && known.zone !== zone)
    throw invalidArgument(`this server is in zone ${known.zone}`, `give --zone ${known.zone}`);
}

function requireSameServer(
  data: string,
  kept: ClusterMember,
  clusterId: string,
  disk: FoundDisk | undefined,
): void {
  const declareLost = `\`azimuth server declare-lost ${data} --data ${data}\``;
  if (kept.cluster.clusterId !== clusterId) {
    throw invalidArgument(
      `the backup is of the cluster ${clusterId}, but ${data} belongs to ${kept.cluster.clusterId}`,
      `check --data; to give up that cluster, run ${declareLost}`,
    );
  }
  if (disk?.clusterId === clusterId && disk.nodeId !== kept.name) {
    throw invalidArgument(
      `the disk ${disk.path} belongs to the server ${disk.nodeId}, but ${data} to ${kept.name}`,
      `check the mounts; if a restore without --disks has made up that name, run ${declareLost}`,
    );
  }
}
