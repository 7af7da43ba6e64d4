import { mkdirSync } from 'node:fs';

import { invalidArgument, systemClock, systemRandom } from '@azimuth/common';
import type { ConfigSources } from '@azimuth/common';

import { requireKeys } from '../cluster-secret';
import { claimDirectory, metadataDirectory, setAside } from '../joining/replica-directory';
import { parseServerConfig } from '../server-config';
import { findConfiguredDisks, requireOwnDisks } from '../server-disks';
import { freshState, readState, writeState } from '../server-state';
import type { KnownCluster } from '../server-state';
import { beginRecovery, inspect, nextRecovery, ownNode, requireSurvivor } from './recovery-step';
import type { Survivor } from './recovery-step';

/** A backup that has been verified. */
export interface RestoreSource {
  readonly cluster: Omit<KnownCluster, 'metadataPeers'>;
  readonly name: string;
  /** When its first snapshot began. Later changes may be lost. */
  readonly takenMs: number;
  /** Writes one snapshot of each group into the empty directory. */
  readonly fill: (metadataDirectory: string) => Promise<void>;
}

/**
 * Checks that this server may restore a backup of `cluster`. Changes nothing.
 *
 * @throws StoreError INVALID_ARGUMENT for a directory of another cluster; UNAVAILABLE while the
 *   server runs; PRECONDITION_FAILED while a metadata node answers; UNAUTHENTICATED
 */
export async function checkRestore(
  sources: ConfigSources,
  cluster: RestoreSource['cluster'],
): Promise<void> {
  await restoringServer(sources, cluster);
}

/**
 * Makes a stopped server the only voter, with the metadata of a backup. The server needs no data
 * directory. A replica that it has is set aside. Returns lines for the operator.
 *
 * @throws StoreError as {@link checkRestore}, and the errors of `fill`. Call it again after those.
 */
export async function restoreMetadata(
  sources: ConfigSources,
  source: RestoreSource,
): Promise<string[]> {
  const survivor = await restoringServer(sources, source.cluster);
  const { config, state } = survivor;
  const directory = metadataDirectory(config.data);
  mkdirSync(config.data, { recursive: true, mode: 0o700 });
  writeState(config.data, { ...state, isRecovering: true });
  const folder = setAside(directory, systemClock.wallMs());
  const owner = { clusterId: state.cluster.clusterId, metadataId: state.metadataId };
  claimDirectory(config.data, { ...owner, recoveryEpoch: 0 }, systemClock.wallMs());
  await source.fill(directory);
  const recovery = nextRecovery(survivor, await inspect(survivor), source);
  const steps = await beginRecovery(survivor, recovery);
  return folder === null ? steps : [`the files of ${directory} are now in ${folder}`, ...steps];
}

async function restoringServer(
  sources: ConfigSources,
  { clusterId, region, indexGroups }: RestoreSource['cluster'],
): Promise<Survivor> {
  const config = parseServerConfig(sources);
  const { data } = config;
  const kept = readState(data);
  if (kept?.cluster != null && kept.cluster.clusterId !== clusterId) {
    throw invalidArgument(
      `the backup is of the cluster ${clusterId}, but ${data} belongs to ${kept.cluster.clusterId}`,
      `check --data; to give up that cluster, run \`azimuth server declare-lost ${data} --data ${data}\``,
    );
  }
  const disks = await findConfiguredDisks(config);
  const [disk] = disks;
  const known = kept ?? (disk === undefined ? null : { name: disk.nodeId, zone: disk.zone });
  // The restored log is another log, so it gets a new id.
  const fresh = freshState(config, known, requireKeys(config).rootKey, systemRandom);
  const metadataPeers = kept?.cluster?.metadataPeers ?? [ownNode(config, fresh)];
  const cluster = { clusterId, region, indexGroups, metadataPeers };
  requireOwnDisks(config, { ...fresh, cluster }, disks);
  const { address, disks: keptDisks } = kept ?? fresh;
  return requireSurvivor(config, { ...fresh, address, disks: keptDisks, cluster });
}
