import { join, resolve } from 'node:path';

import { HISTORY_FILE_NAME, HistoryFile } from '@azimuth/cluster-client';
import { hasCode, invalidArgument, silentLogger, writeDurably } from '@azimuth/common';
import type { ConfigSources } from '@azimuth/common';
import { recoveryEpochOf } from '@azimuth/records';
import type { Host } from '@azimuth/runtime';

import { metadataDirectory, setAside } from './joining/replica-directory';
import { askServers, requireStopped } from './recovery/ask-servers';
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
 * Lets a stopped server start without something that it once had. Deletes no data. Returns what it
 * has done, for the operator.
 *
 * @param lost a disk, the metadata directory, the data directory, or the word `history`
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
    // Only the settings still know the address.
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
      'at its next start, the server fetches the metadata from the others',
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
 * True for files without a `disk.json`, which would stop the next start. A running server leaves
 * some in the mount point of a disk that goes away.
 */
function hasStrayFiles(disk: string, host: Host): Promise<boolean> {
  return readDisks([disk], host).then(
    () => false,
    (error: unknown) => hasCode(error, 'STATE_CORRUPT'),
  );
}

/** Makes the server a new one. Disks that the data directory does not name stay as they are. */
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
    // The files that were set aside can be opened only with this one.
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
  return [...lines, 'start the server with --join; without it, it founds a new cluster'];
}

function moved(directory: string, host: Host): string[] {
  const folder = setAside(host.files, directory, host.clock.wallMs());
  return folder === null ? [] : [`the files of ${directory} are now in ${folder}`];
}

/** True when another server is in a later recovery epoch, and so does not count on this one. */
async function isGivenUp(config: ServerConfig, state: ClusterMember, host: Host): Promise<boolean> {
  const options = { ...host, clusterId: state.cluster.clusterId, logger: silentLogger };
  const seen = new HistoryFile(config.data, options).read();
  const answers = await askServers(config, state, host).catch(() => null);
  return answers !== null && answers.recoveryEpoch > recoveryEpochOf(seen);
}
