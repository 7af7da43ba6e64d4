/**
 * Decides from a server's directories whether it starts, and with which identity. Pure. An empty
 * directory may be a missing mount, so it is never treated as new if the server's other directories
 * record that it once held data.
 */
import { invalidArgument } from '@azimuth/common';
import { serverNameOf } from '@azimuth/records';

import { metadataDirectory, requireOwner } from './joining/replica-directory';
import type { FoundReplica } from './joining/replica-directory';
import type { ServerConfig } from './server-config';
import { requireOwnDisks, requireRead } from './server-disks';
import type { ServerDisks } from './server-disks';
import { nameAndZoneOf, refuseMissing, SECOND_CLUSTER, secondClusterHint } from './server-state';
import type { ServerState } from './server-state';

export interface FoundDirectories {
  /** The content of `server.json`; null without that file. */
  readonly state: ServerState | null;
  /** True when an operator has confirmed that the data directory is lost, not just unmounted. */
  readonly isDeclaredLost: boolean;
  readonly replica: FoundReplica;
  readonly disks: ServerDisks;
}

/** What a startup does: `initialize` bootstraps or joins a cluster, and `resume` returns to one. */
export type StartupPlan =
  | { readonly kind: 'initialize'; readonly state: ServerState | null }
  | { readonly kind: 'resume'; readonly state: ServerState; readonly change: Partial<ServerState> };

/**
 * Chooses between initializing a server and resuming it. Call it before anything is written.
 *
 * @throws StoreError INVALID_ARGUMENT when the directories contradict each other or the settings.
 *   If the server has not joined a cluster yet, also rethrows any error from reading a disk.
 */
export function planStartup(config: ServerConfig, found: FoundDirectories): StartupPlan {
  const { data } = config;
  const { state, replica, disks } = found;
  if (state?.cluster == null) return planInitialization(config, found);
  if (state.secondCluster !== undefined)
    throw invalidArgument(`${SECOND_CLUSTER}: ${state.secondCluster}`, secondClusterHint(data));
  if (state.isRecovering === true) {
    const hint = 'run `azimuth metadata recover` or `azimuth backup restore` again';
    throw invalidArgument('a recovery or a restore of this server was interrupted', hint);
  }
  requireSameNameAndZone(config, state);
  const change = reconcileReplica(data, state, replica);
  requireOwnDisks(config, state, disks.found, disks.unread);
  return { kind: 'resume', state, change };
}

/** Rejects a name or zone other than at the first startup. @throws StoreError INVALID_ARGUMENT */
export function requireSameNameAndZone(config: ServerConfig, state: ServerState): void {
  const wanted = nameAndZoneOf(config, state);
  for (const key of ['zone', 'name'] as const) {
    if (state[key] === wanted[key]) continue;
    const reason = `this server has the ${key} ${state[key]}, not ${wanted[key]}`;
    throw invalidArgument(reason, `omit --${key}`);
  }
}

function planInitialization(config: ServerConfig, found: FoundDirectories): StartupPlan {
  const { data } = config;
  const { state, isDeclaredLost, replica, disks } = found;
  // Refuse to initialize while a disk is unreadable: it may belong to an existing cluster.
  const [disk] = requireRead(disks);
  if (disk !== undefined && state === null && !isDeclaredLost) {
    const reason = `${data} has no server.json, but ${disk.path} is a disk of the server ${disk.nodeId}`;
    refuseMissing(data, data, reason);
  }
  if (replica !== 'none')
    throw invalidArgument(`${data} has metadata, but no server.json`, 'restore that file');
  const { name } = nameAndZoneOf(config, state);
  requireOwnDisks(config, { name, cluster: null, disks: [] }, disks.found);
  return { kind: 'initialize', state };
}

/**
 * Returns the changes that make `server.json` match the metadata replica found on disk.
 *
 * @throws StoreError INVALID_ARGUMENT for a missing, unidentified or foreign replica
 */
export function reconcileReplica(
  data: string,
  state: ServerState,
  replica: FoundReplica,
): Partial<ServerState> {
  const directory = metadataDirectory(data);
  const owner = requireOwner(directory, replica);
  if (owner === null) {
    if (state.hasReplica) refuseMissing(data, directory, `the Raft log in ${directory} is missing`);
    return {};
  }
  const { clusterId, metadataId } = owner;
  if (clusterId !== state.cluster?.clusterId || serverNameOf(metadataId) !== state.name) {
    const server = `the server ${serverNameOf(metadataId)} of the cluster ${clusterId}`;
    throw invalidArgument(`the metadata in ${directory} belongs to ${server}`, 'check the mounts');
  }
  return metadataId === state.metadataId ? {} : { metadataId, membership: 'voter' };
}
