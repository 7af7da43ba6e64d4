/** What the launcher does with the data directories of its servers; see docs/on-disk-format.md. */
import { existsSync, mkdirSync, readFileSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';

import { systemFiles, writeDurably } from '@azimuth/common';

import { PORT_OFFSETS, serversOf } from './dev-layout';
import type { DevRegionPlan } from './dev-layout';

const STATE_FILE = 'server.json';

interface ServerState {
  readonly metadataId: string;
  readonly hasReplica: boolean;
  readonly disks: readonly { readonly path: string }[];
  readonly cluster: object | null;
}

/** Reads `server.json` in the directory `data`. Returns null when it is missing or corrupt. */
export function readServerState(data: string): ServerState | null {
  try {
    return JSON.parse(readFileSync(join(data, STATE_FILE), 'utf8')) as ServerState;
  } catch {
    return null;
  }
}

/**
 * Returns a server's directories that were wiped or removed since its last startup. The caller must
 * declare them lost, or the server takes them for volumes that are not mounted yet.
 */
export function lostDirectories({ data, disks }: { data: string; disks: string[] }): string[] {
  const formatted = disks.filter((disk) => existsSync(join(disk, 'disk.json')));
  const state = readServerState(data);
  if (state === null) return formatted.length > 0 ? [data] : [];
  const metadata = join(data, 'metadata');
  return [
    ...(state.hasReplica && !existsSync(join(metadata, 'log')) ? [metadata] : []),
    ...state.disks.map(({ path }) => path).filter((path) => !formatted.includes(path)),
  ];
}

/**
 * Upgrades the per-node directories of release 1.0 to `azimuth server` data directories. It only
 * adds files, and can be repeated after a crash. Does nothing without `clusterId`.
 */
export function adoptNodes(
  plan: DevRegionPlan,
  { clusterId, isFormed }: { readonly clusterId?: string | undefined; readonly isFormed: boolean },
): void {
  if (clusterId === undefined) return;
  const metadataPeers = plan.nodes
    .filter(({ role }) => role === 'metadata')
    .map(({ nodeId, zone }) => {
      const port = plan.portOf(nodeId) + PORT_OFFSETS.metadata;
      return { nodeId, zone, host: plan.hostOf(nodeId), port };
    });
  const cluster = {
    clusterId,
    region: plan.name,
    indexGroups: plan.shape.indexGroups,
    metadataPeers,
  };
  for (const { name, zone, nodes } of serversOf(plan)) {
    const data = join(plan.directory, name);
    if (existsSync(join(data, STATE_FILE))) continue;
    const isVoter = nodes.some(({ role }) => role === 'metadata');
    mkdirSync(isVoter ? join(data, 'data') : data, { recursive: true, mode: 0o700 });
    if (isVoter) {
      writeDurably(
        systemFiles,
        join(data, 'data', 'owner.json'),
        JSON.stringify({ clusterId, metadataId: name }),
      );
      // The server expects `data/` to be named `metadata/`. Symlink it, as it may be a mount point.
      if (!existsSync(join(data, 'metadata'))) symlinkSync('data', join(data, 'metadata'));
    }
    const replica = isVoter
      ? { membership: isFormed ? 'voter' : 'founding', hasReplica: isFormed }
      : { membership: 'none', hasReplica: false };
    const unknown = { disks: [], address: null, rootKeyHash: '' };
    const state = { format: 2, name, zone, metadataId: name, cluster, ...replica, ...unknown };
    writeDurably(systemFiles, join(data, STATE_FILE), JSON.stringify(state));
  }
}
