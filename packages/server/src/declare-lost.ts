import { join, resolve } from 'node:path';

import { HISTORY_FILE_NAME, HistoryFile } from '@azimuth/cluster-client';
import { hasCode, invalidArgument, silentLogger, writeDurably } from '@azimuth/common';
import type { ConfigSources } from '@azimuth/common';
import { recoveryEpochOf } from '@azimuth/records';
import type { Host } from '@azimuth/runtime';

import { metadataDirectory, quarantine } from './joining/replica-directory';
import { probeServers, requireStopped } from './recovery/probe-servers';
import { parseServerConfig } from './server-config';
import type { ServerConfig } from './server-config';
import { findDisks, readDisks } from './server-disks';
import {
  isStateCorrupt,
  LOST_MARK,
  readState,
  STATE_FILE_NAME,
  withoutReplica,
  writeState,
} from './server-state';
import type { ClusterMember, ServerState } from './server-state';

/**
 * Accepts the loss of a directory, or a metadata rollback, so that a stopped server can start
 * again. Deletes no data. Returns lines that tell the operator what was done.
 *
 * @param lost a disk, the metadata or data directory, or `history` to accept a metadata rollback
 * @throws StoreError INVALID_ARGUMENT; UNAVAILABLE while the server runs
 */
export async function declareLost(
  sources: ConfigSources,
  host: Host,
  lost: string,
): Promise<string[]> {
  const config = parseServerConfig(sources, host);
  const data = resolve(config.data);
  const path = resolve(lost);
  if (path === data && isStateCorrupt(host.files, data)) {
    // The state file is corrupt, so take the server's address from the settings.
    await requireStopped({ address: config }, host);
    host.files.renameSync(
      join(data, STATE_FILE_NAME),
      join(data, `server-${host.clock.wallMs()}.json`),
    );
  }
  const state = readState(host.files, data);
  await requireStopped(state, host);
  if (path === data) return loseServer(data, state, host);
  if (state?.cluster == null)
    throw invalidArgument(`no server has a cluster in ${data}`, 'check --data');
  if (lost === 'history') {
    const directories = [data, metadataDirectory(data), ...state.disks.map((disk) => disk.path)];
    for (const each of directories)
      host.files.rmSync(join(each, HISTORY_FILE_NAME), { force: true });
    writeState(host.files, data, { ...state, secondCluster: undefined, hasOldDisks: undefined });
    return [
      'the server accepts older metadata; newer objects are lost, and their shards will be deleted',
    ];
  }
  if (path === metadataDirectory(data)) {
    const { cluster } = state;
    if (
      cluster.metadataPeers.length < 3 &&
      !(await isGivenUp(config, { ...state, cluster }, host))
    ) {
      throw invalidArgument(
        'the other servers have no quorum without this metadata',
        'mount it, or recover and start another server first; see docs/operations/recovery.md',
      );
    }
    writeState(host.files, data, withoutReplica(state, host.random));
    return [
      ...moved(path, host),
      'at its next startup, the server fetches the metadata from the others',
    ];
  }
  const disks = state.disks.filter((disk) => disk.path !== path);
  if (disks.length === state.disks.length) {
    const known = [data, metadataDirectory(data), ...disks.map((disk) => disk.path)];
    throw invalidArgument(
      `${path} is no directory of this server`,
      `name one of ${known.join(', ')}`,
    );
  }
  const lines = (await hasStrayFiles(path, host)) ? moved(path, host) : [];
  writeState(host.files, data, { ...state, disks });
  return [
    ...lines,
    `the server can start without the disk of ${path}; the cluster then rebuilds its shards`,
  ];
}

/**
 * True when a disk directory has files but no `disk.json`, which would fail the next startup. This
 * happens when a disk is unmounted and the running server writes to the bare mount point.
 */
function hasStrayFiles(disk: string, host: Host): Promise<boolean> {
  return readDisks([disk], host).then(
    () => false,
    (error: unknown) => hasCode(error, 'STATE_CORRUPT'),
  );
}

/** Clears the server's cluster membership, and quarantines its metadata and its disks' files. */
async function loseServer(data: string, state: ServerState | null, host: Host): Promise<string[]> {
  const disks = await findDisks(state?.disks.map(({ path }) => path) ?? [], host);
  const own = disks.filter(({ clusterId }) => clusterId === state?.cluster?.clusterId);
  const lines = [metadataDirectory(data), ...own.map(({ path }) => path)].flatMap((each) =>
    moved(each, host),
  );
  if (state === null) {
    host.files.mkdirSync(data, { recursive: true, mode: 0o700 });
    writeDurably(host.files, join(data, LOST_MARK), '');
  } else {
    // Save a copy of the old server state. It is needed to open the files just moved aside.
    writeDurably(
      host.files,
      join(data, `server-${host.clock.wallMs()}.json`),
      JSON.stringify(state),
    );
    writeState(host.files, data, {
      ...withoutReplica(state, host.random),
      cluster: null,
      disks: [],
    });
  }
  return [...lines, 'start the server with --join; without it, it bootstraps a new cluster'];
}

function moved(directory: string, host: Host): string[] {
  const folder = quarantine(host.files, directory, host.clock.wallMs());
  return folder === null ? [] : [`the files of ${directory} are now in ${folder}`];
}

/** True if a peer reports that the cluster went through a disaster recovery without this server. */
async function isGivenUp(config: ServerConfig, state: ClusterMember, host: Host): Promise<boolean> {
  const options = { ...host, clusterId: state.cluster.clusterId, logger: silentLogger };
  const seen = new HistoryFile(config.data, options).read();
  const responses = await probeServers(config, state, host).catch(() => null);
  return responses !== null && responses.recoveryEpoch > recoveryEpochOf(seen);
}
