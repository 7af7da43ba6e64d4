import { findBackups, StoredBackup } from '@azimuth/cluster-client';
import type { ConfigSources } from '@azimuth/common';
import type { Host } from '@azimuth/runtime';

import { parseServerConfig, PORT_OFFSETS } from '../server-config';
import { diskPaths, findDisks } from '../server-disks';
import { readState } from '../server-state';
import { backupsOnDisks, openBackupLocations, rootKeyOf } from './backup-locations';
import { checkRestore, restoreMetadata } from './restore-metadata';
import type { RestoringServer } from './restore-metadata';

/** A verified backup that this server is ready to restore. */
export interface RestorePlan {
  readonly id: string;
  readonly clusterId: string;
  /** The backup's point in time. Later changes are lost. */
  readonly asOfMs: number;
  /** The id of a newer backup in the same locations or on this server's disks, if any. */
  readonly newerBackup: string | null;
  readonly server: RestoringServer;
  /** Restores the backup. Returns instructions for the operator. A retry needs a new plan. */
  run(): Promise<string[]>;
}

/**
 * Chooses and verifies the backup from which a stopped server gets its metadata. Changes nothing.
 *
 * @throws StoreError as `StoredBackup.open` and `checkRestore`
 */
export async function planRestore(
  sources: ConfigSources,
  host: Host,
  choice: {
    readonly from?: readonly string[] | undefined;
    readonly id?: string | undefined;
    /** Disaster recoveries are numbered. This restore must get a number above this one. */
    readonly aboveEpoch?: number | undefined;
  },
): Promise<RestorePlan> {
  const config = parseServerConfig(sources, host);
  const [disk] = await findDisks(diskPaths(config), host);
  const clusterId = disk?.clusterId ?? readState(host.files, config.data)?.cluster?.clusterId;
  const stores = await openBackupLocations(choice.from, sources, host);
  const backup = await StoredBackup.open(stores, rootKeyOf(sources, host), {
    id: choice.id,
    clusterId,
  });
  const { id, asOfMs, cluster, nodes, groups } = backup.manifest;
  const servers = (['metadata', 'storage'] as const).flatMap((role) =>
    nodes[role].map(({ host, port }) => ({ host, port: port - PORT_OFFSETS[role] })),
  );
  const source = { cluster, servers, name: id, takenMs: asOfMs, aboveEpoch: choice.aboveEpoch };
  const server = await checkRestore(sources, host, source);
  await backup.requireIntact();
  const fill = async (directory: string): Promise<void> => {
    const { openSnapshots } = await import('@azimuth/metadata-raft');
    for (const { group, snapshot } of groups) {
      const store = await openSnapshots(host, directory, group);
      await store.add(snapshot, (file) => backup.read(group, file));
    }
  };
  const run = () => restoreMetadata(sources, host, { ...source, fill });
  const own = await backupsOnDisks(host.files, server.disks);
  const newer = [...(await findBackups(stores)), ...own]
    .filter((each) => each.clusterId === cluster.clusterId && each.id > id)
    .map((each) => each.id);
  const newerBackup = newer.sort().at(-1) ?? null;
  return { id, clusterId: cluster.clusterId, asOfMs, newerBackup, server, run };
}
