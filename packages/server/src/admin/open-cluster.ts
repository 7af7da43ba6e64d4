import type { AdminCaller, ClusterAccess } from '@azimuth/admin';
import { createClusterView, createMetadataClient } from '@azimuth/cluster-client';
import { silentLogger } from '@azimuth/common';
import type { Logger } from '@azimuth/common';
import type { Host } from '@azimuth/runtime';

import { isReservedPath, serverFaultsOf } from '../admin-settings';
import type { AdminSettings } from '../admin-settings';

/** Opens an audited session for a holder of the cluster secret. */
export async function openSession(
  settings: AdminSettings,
  host: Host & { readonly logger: Logger },
  sourceIp?: string,
): Promise<AdminCaller> {
  const { PrivilegedSession } = await import('@azimuth/admin');
  return new PrivilegedSession(await openCluster(settings, host), {
    sourceIp,
    logger: host.logger,
  });
}

/**
 * Connects to the cluster with the admin identity. Creates a new metadata client and cluster view,
 * so it works while this server's roles are stopped, and sees all earlier changes.
 */
export async function openCluster(settings: AdminSettings, host: Host): Promise<ClusterAccess> {
  // Imported lazily, so that a process that serves no admin call never loads the package.
  const { StorageInspector, VIEW_POLL_MS } = await import('@azimuth/admin');
  const { clusterId, tls, metadataPeers, data } = settings;
  const { clock, random, network, files } = host;
  const runtime = { ...host, logger: silentLogger };
  const metadata = createMetadataClient({ ...runtime, peers: metadataPeers, tls, clusterId });
  const view = createClusterView({ ...runtime, metadata });
  const storage = new StorageInspector({ ...runtime, tls, clusterId });
  return {
    metadata,
    view,
    clock,
    random,
    network,
    storage,
    metadataPeers,
    rootKey: settings.rootKey ?? null,
    rootAccessKeyId: settings.rootAccessKeyId,
    isRootAccessKeyUnproven: settings.isRootAccessKeyUnproven,
    region: settings.region ?? null,
    serverFaults: () => (data === undefined ? [] : serverFaultsOf(files, data)),
    isReservedPath: (path) => data !== undefined && isReservedPath(files, data, path),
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
