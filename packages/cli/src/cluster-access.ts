import { createClusterView, createMetadataClient } from '@azimuth/clients';
import type { ClusterView, MetadataAdministration } from '@azimuth/clients';
import { NODE_CONFIG_SHAPE, parseConfig, silentLogger, StoreError } from '@azimuth/common';
import type { Clock, ConfigSources, MetadataPeer, Random } from '@azimuth/common';
import { adminConfigPath } from '@azimuth/dev-cluster';
import { RootKey } from '@azimuth/encryption';
import type { ClusterMap } from '@azimuth/placement';
import { loadTlsMaterial } from '@azimuth/rpc';
import type { TlsMaterial } from '@azimuth/rpc';
import { adminSettingsOf } from '@azimuth/server';
import * as z from 'zod';

import { createStorageInspector } from './storage-inspector';
import type { StorageInspector } from './storage-inspector';

const adminConfigSchema = z.object({
  clusterId: NODE_CONFIG_SHAPE.clusterId,
  tlsDirectory: NODE_CONFIG_SHAPE.tlsDirectory.unwrap(),
  metadataPeers: NODE_CONFIG_SHAPE.metadataPeers,
  rootKey: NODE_CONFIG_SHAPE.rootKey,
  region: z.string().optional(),
});

const VIEW_POLL_MS = 200;
const MAP_TIMEOUT_MS = 5_000;

/** Where a command finds the cluster: a data directory, or admin settings. */
export interface ClusterLocation {
  readonly data?: string | undefined;
  readonly region?: string | undefined;
  readonly config?: string | undefined;
  /** The settings of a server, instead of `data`. */
  readonly server?: ConfigSources;
}

/** Access to the cluster with the `admin` identity. */
export interface ClusterAccess {
  readonly metadata: MetadataAdministration;
  readonly view: ClusterView;
  readonly storage: StorageInspector;
  readonly metadataPeers: readonly MetadataPeer[];
  /** Not proven; see `requireRootKey`. Null when the admin settings do not have it. */
  readonly rootKey: Buffer | null;
  /** Name of the region. Null when the admin settings do not have it. */
  readonly region: string | null;
  /** Returns null when no root leader answers in time. */
  map(timeoutMs: number): Promise<ClusterMap | null>;
  close(): Promise<void>;
}

interface AccessSources extends Pick<ConfigSources, 'env'> {
  readonly clock: Clock;
  readonly random: Random;
}

type AdminSettings = Omit<z.infer<typeof adminConfigSchema>, 'tlsDirectory' | 'rootKey'> & {
  readonly tls: TlsMaterial;
  readonly rootKey?: Buffer | undefined;
};

function adminSettings(
  { config, data = '.azimuth', region, server }: ClusterLocation,
  env: ConfigSources['env'] = {},
): AdminSettings {
  const ofServer =
    config === undefined ? adminSettingsOf(server ?? { flags: { data }, env }) : null;
  if (ofServer !== null) return ofServer;
  if (server !== undefined)
    throw new StoreError('NOT_FOUND', { reason: 'no server has a cluster in this data directory' });
  const settings = parseConfig(adminConfigSchema, {
    file: config ?? adminConfigPath(data, region),
  });
  return { ...settings, tls: loadTlsMaterial(settings.tlsDirectory) };
}

/** @throws StoreError NOT_FOUND, INVALID_ARGUMENT, UNAUTHENTICATED */
export function openCluster(
  location: ClusterLocation,
  { clock, random, env }: AccessSources,
): ClusterAccess {
  const { clusterId, tls, metadataPeers, rootKey, region } = adminSettings(location, env);
  const sources = { clock, random, logger: silentLogger };
  const metadata = createMetadataClient({ peers: metadataPeers, tls, clusterId, ...sources });
  const view = createClusterView({ metadata, ...sources });
  const storage = createStorageInspector(tls, clusterId);
  return {
    metadata,
    view,
    storage,
    metadataPeers,
    rootKey: rootKey ?? null,
    region: region ?? null,
    map: async (timeoutMs) => {
      const deadlineMs = clock.monotonicMs() + timeoutMs;
      while (view.ageMs() > timeoutMs) {
        if (clock.monotonicMs() >= deadlineMs) return null;
        await view.waitForChange(VIEW_POLL_MS);
      }
      return view.map();
    },
    close: async () => {
      view.close();
      storage.close();
      await metadata.close();
    },
  };
}

/** @throws StoreError UNAVAILABLE when no root leader answers. */
export async function requireMap(cluster: Pick<ClusterAccess, 'map'>): Promise<ClusterMap> {
  const map = await cluster.map(MAP_TIMEOUT_MS);
  if (map !== null) return map;
  throw new StoreError('UNAVAILABLE', {
    reason: 'no metadata node leads the root group',
    hint: 'run `azimuth metadata list` to see which metadata nodes answer',
  });
}

/**
 * Runs a command against the cluster, then exits the process. We exit explicitly because a
 * connection attempt to a node that drops packets cannot be cancelled, and would keep the process
 * alive for minutes.
 */
export async function runAgainstCluster(
  location: ClusterLocation,
  sources: AccessSources,
  command: (cluster: ClusterAccess) => Promise<void>,
): Promise<never> {
  const cluster = openCluster(location, sources);
  try {
    await command(cluster);
  } finally {
    await cluster.close();
  }
  process.exit();
}

/**
 * Proves the root key of the admin settings against the cluster. Returns the keys that the cluster
 * needs; the one that seals comes first.
 *
 * @throws StoreError KMS_UNAVAILABLE for a missing or wrong key; UNAVAILABLE without a proof
 */
export async function requireRootKey(cluster: ClusterAccess): Promise<Buffer> {
  await requireMap(cluster);
  const rootKey = new RootKey(cluster, cluster.rootKey);
  for (let waitedMs = 0; rootKey.record === null; waitedMs += VIEW_POLL_MS) {
    if (waitedMs >= MAP_TIMEOUT_MS)
      throw new StoreError('UNAVAILABLE', { reason: 'no gateway has recorded the root key yet' });
    await cluster.view.waitForChange(VIEW_POLL_MS);
  }
  return rootKey.sealing();
}
