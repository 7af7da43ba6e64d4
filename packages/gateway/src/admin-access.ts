import { StorageInspector } from '@azimuth/admin';
import type { ClusterAccess } from '@azimuth/admin';
import { createMetadataClient } from '@azimuth/cluster-client';
import type { ClusterView } from '@azimuth/cluster-client';
import { loadTlsMaterial } from '@azimuth/rpc';
import type { NodeRuntime } from '@azimuth/runtime';

import type { GatewayConfig } from './gateway-config';

/**
 * Opens the cluster with the admin identity, for the admin API alone. It connects at the first
 * call, and shares the view of the gateway. Null when the gateway has no such identity.
 *
 * @throws StoreError UNAUTHENTICATED when the files of the identity cannot be read
 */
export function openAdminAccess(
  config: GatewayConfig,
  runtime: NodeRuntime,
  view: ClusterView,
): ClusterAccess | null {
  const { clusterId, metadataPeers, addressMap, adminTlsDirectory: directory } = config;
  const { nodeHost, network, clock } = runtime;
  const identity =
    directory === undefined ? nodeHost.admin?.tls : loadTlsMaterial(runtime.files, directory);
  if (identity === undefined) return null;
  const tls = { ...identity, addressMap };
  const local = nodeHost.local.accessFor('admin', config);
  const metadata = createMetadataClient({
    ...runtime,
    clusterId,
    peers: metadataPeers,
    tls,
    local,
  });
  const storage = new StorageInspector({ ...runtime, tls, clusterId });
  return {
    metadata,
    view,
    identities: () => view.identities(),
    network,
    clock,
    storage,
    random: runtime.random,
    metadataPeers,
    rootKey: config.rootKey ?? null,
    rootAccessKeyId: config.accessKey,
    region: config.region,
    gameDayUrl: config.gameDayUrl,
    serverFaults: () => nodeHost.admin?.serverFaults() ?? [],
    isReservedPath: nodeHost.admin?.isReservedPath,
    // This view has been watching all along, so a wait would not bring a leader.
    map: (ageMsMax) => Promise.resolve(view.ageMs() > ageMsMax ? null : view.map()),
    close: async () => {
      storage.close();
      await metadata.close();
    },
  };
}
