import { existsSync } from 'node:fs';

import { StorageInspector, VIEW_POLL_MS } from '@azimuth/admin';
import type { ClusterAccess } from '@azimuth/admin';
import { createClusterView, createMetadataClient } from '@azimuth/clients';
import { NODE_CONFIG_SHAPE, parseConfig, silentLogger, StoreError } from '@azimuth/common';
import type { ConfigSources } from '@azimuth/common';
import { clusterDocumentPath, readClusterDocument, serverSourcesOf } from '@azimuth/dev-cluster';
import { loadTlsMaterial } from '@azimuth/rpc';
import type { TlsMaterial } from '@azimuth/rpc';
import { adminSettingsOf, isReservedPath, serverFaultsOf } from '@azimuth/server';
import * as z from 'zod';

import type { RemoteLocation } from './aws-settings';
import type { CliContext } from './cli-context';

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
  /** The admin API of a gateway, instead of all the others. */
  readonly remote?: RemoteLocation | undefined;
}

type AdminSettings = Omit<z.infer<typeof adminConfigSchema>, 'tlsDirectory' | 'rootKey'> & {
  readonly tls: TlsMaterial;
  readonly rootKey?: Buffer | undefined;
  readonly rootAccessKeyId?: string;
  readonly isRootAccessKeyUnproven?: boolean;
};

function adminSettings(
  { config, data = DEFAULT_DATA, region, server }: ClusterLocation,
  context: CliContext,
): AdminSettings {
  const { env, files } = context;
  const ofServer =
    config === undefined ? adminSettingsOf(server ?? { flags: { data }, env }, context) : null;
  if (ofServer !== null) return ofServer;
  if (server !== undefined)
    throw new StoreError('NOT_FOUND', { reason: 'no server has a cluster in this data directory' });
  if (config === undefined)
    return adminSettings({ server: serverSourcesOf(data, region)[0] ?? {} }, context);
  const settings = parseConfig(adminConfigSchema, { file: config }, files);
  return { ...settings, tls: loadTlsMaterial(files, settings.tlsDirectory) };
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

/** @throws StoreError NOT_FOUND, INVALID_ARGUMENT, UNAUTHENTICATED */
export function openCluster(location: ClusterLocation, context: CliContext): ClusterAccess {
  const { clock, random, network, rpc, files } = context;
  const settings = adminSettings(location, context);
  const { clusterId, tls, metadataPeers, rootKey, rootAccessKeyId, region } = settings;
  const { config, data } = location;
  const sources = { clock, random, rpc, logger: silentLogger };
  const metadata = createMetadataClient({ peers: metadataPeers, tls, clusterId, ...sources });
  const view = createClusterView({ metadata, ...sources });
  const storage = new StorageInspector({ ...sources, tls, clusterId });
  return {
    metadata,
    view,
    network,
    clock,
    storage,
    random: context.random,
    metadataPeers,
    rootKey: rootKey ?? null,
    rootAccessKeyId,
    isRootAccessKeyUnproven: settings.isRootAccessKeyUnproven,
    region: region ?? null,
    serverFaults: () => (config === undefined ? serverFaultsOf(files, data ?? DEFAULT_DATA) : []),
    isReservedPath: (path) =>
      config === undefined && isReservedPath(files, data ?? DEFAULT_DATA, path),
    curatorUrls: () => (data === undefined ? [] : curatorUrlsOf(data)),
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

/** Only a development cluster lists the admin ports of its curators. */
function curatorUrlsOf(directory: string): readonly string[] {
  if (!existsSync(clusterDocumentPath(directory))) return [];
  return readClusterDocument(directory)
    .regions.flatMap(({ processes }) => processes)
    .filter(({ role }) => role === 'curator')
    .map(({ admin }) => admin);
}
