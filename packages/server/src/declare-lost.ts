import { mkdirSync, rmSync } from 'node:fs';
import { join, resolve } from 'node:path';

import { HISTORY_FILE_NAME } from '@azimuth/clients';
import {
  invalidArgument,
  isPortFree,
  StoreError,
  systemClock,
  systemRandom,
  writeDurably,
} from '@azimuth/common';
import type { ConfigSources } from '@azimuth/common';

import { metadataDirectory, setAside } from './joining/replica-directory';
import { parseServerConfig, PORT_OFFSETS } from './server-config';
import { findDisks } from './server-disks';
import { LOST_MARK, readState, withoutReplica, writeState } from './server-state';
import type { ServerState } from './server-state';

/**
 * Lets a stopped server start without something that it once had. Deletes no data. Returns what it
 * has done, for the operator.
 *
 * @param lost a disk, the metadata directory, the data directory, or the word `history`
 * @throws StoreError INVALID_ARGUMENT; UNAVAILABLE while the server runs
 */
export async function declareLost(sources: ConfigSources, lost: string): Promise<string[]> {
  const data = resolve(parseServerConfig(sources).data);
  const state = readState(data);
  await requireStopped(state);
  const path = resolve(lost);
  if (path === data) return loseServer(data, state);
  if (state?.cluster == null)
    throw invalidArgument(`no server has a cluster in ${data}`, 'check --data');
  if (lost === 'history') {
    const directories = [data, metadataDirectory(data), ...state.disks.map((disk) => disk.path)];
    for (const each of directories) rmSync(join(each, HISTORY_FILE_NAME), { force: true });
    writeState(data, { ...state, secondCluster: undefined, hasOldDisks: undefined });
    return [
      'the server accepts older metadata; newer objects are lost, and their shards will be deleted',
    ];
  }
  if (path === metadataDirectory(data)) {
    if (state.cluster.metadataPeers.length < 3) {
      throw invalidArgument(
        'the other servers have no quorum without this metadata',
        'mount or restore it',
      );
    }
    writeState(data, withoutReplica(state, systemRandom));
    return [...moved(path), 'at its next start, the server fetches the metadata from the others'];
  }
  const disks = state.disks.filter((disk) => disk.path !== path);
  if (disks.length === state.disks.length) {
    const known = [data, metadataDirectory(data), ...disks.map((disk) => disk.path)];
    throw invalidArgument(
      `${path} is no directory of this server`,
      `name one of ${known.join(', ')}`,
    );
  }
  writeState(data, { ...state, disks });
  return [`the server can start without the disk of ${path}; the cluster then rebuilds its shards`];
}

/** Makes the server a new one. Disks that the data directory does not name stay as they are. */
async function loseServer(data: string, state: ServerState | null): Promise<string[]> {
  const disks = await findDisks(state?.disks.map(({ path }) => path) ?? []);
  const own = disks.filter(({ clusterId }) => clusterId === state?.cluster?.clusterId);
  const lines = [metadataDirectory(data), ...own.map(({ path }) => path)].flatMap(moved);
  if (state === null) {
    mkdirSync(data, { recursive: true, mode: 0o700 });
    writeDurably(join(data, LOST_MARK), '');
  } else {
    // The files that were set aside can be opened only with this one.
    writeDurably(join(data, `server-${systemClock.wallMs()}.json`), JSON.stringify(state));
    writeState(data, { ...withoutReplica(state, systemRandom), cluster: null, disks: [] });
  }
  return [...lines, 'start the server with --join; without it, it founds a new cluster'];
}

function moved(directory: string): string[] {
  const folder = setAside(directory, systemClock.wallMs());
  return folder === null ? [] : [`the files of ${directory} are now in ${folder}`];
}

async function requireStopped(state: ServerState | null): Promise<void> {
  const { host, port } = state?.address ?? {};
  if (host === undefined || port === undefined) return;
  // The first check fails for an address of another machine, and the second one for a busy port.
  if (!(await isPortFree(host, 0)) || (await isPortFree(host, port + PORT_OFFSETS.admin))) return;
  throw new StoreError('UNAVAILABLE', { reason: 'the server is running', hint: 'stop it first' });
}
