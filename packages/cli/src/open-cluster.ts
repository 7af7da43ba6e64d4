import { createStorageInspector, VIEW_POLL_MS } from '@azimuth/admin';
import type { ClusterAccess } from '@azimuth/admin';
import { createClusterView, createMetadataClient } from '@azimuth/clients';
import { NODE_CONFIG_SHAPE, parseConfig, silentLogger, StoreError } from '@azimuth/common';
import type { Clock, ConfigSources, Random } from '@azimuth/common';
import { adminConfigPath, readClusterDocument } from '@azimuth/dev-cluster';
import { loadTlsMaterial } from '@azimuth/rpc';
import type { TlsMaterial } from '@azimuth/rpc';
import { adminSettingsOf, serverFaultsOf } from '@azimuth/server';
import * as z from 'zod';

export const DEFAULT_DATA = '.azimuth';

const adminConfigSchema = z.object({
  clusterId: NODE_CONFIG_SHAPE.clusterId,
  tlsDirectory: NODE_CONFIG_SHAPE.tlsDirectory.unwrap(),
  metadataPeers: NODE_CONFIG_SHAPE.metadataPeers,
  rootKey: NODE_CONFIG_SHAPE.rootKey,
  region: z.string().optional(),
});

/** Where a command finds the cluster: a data directory, or admin settings. */
export interface ClusterLocation {
  readonly data?: string | undefined;
  readonly region?: string | undefined;
  readonly config?: string | undefined;
  /** The settings of a server, instead of `data`. */
  readonly server?: ConfigSources;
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
  { config, data = DEFAULT_DATA, region, server }: ClusterLocation,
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

/** All regions: those of a development cluster, or one for each file with admin settings. */
export function regionLocations(flags: {
  readonly data: string;
  readonly config?: readonly string[];
}): readonly ClusterLocation[] {
  const { data, config } = flags;
  return (
    config?.map((file) => ({ config: file })) ??
    readClusterDocument(data).regions.map(({ name }) => ({ data, region: name }))
  );
}

/** Returns the faults that only the data directory of `location` shows, one line for each. */
export function localFaults({ config, data = DEFAULT_DATA }: ClusterLocation): string[] {
  return config === undefined ? serverFaultsOf(data) : [];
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
    clock,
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
