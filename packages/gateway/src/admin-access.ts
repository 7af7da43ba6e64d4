import { StorageInspector } from '@azimuth/admin';
import type { ClusterAccess } from '@azimuth/admin';
import { createMetadataClient } from '@azimuth/cluster-client';
import type { ClusterView } from '@azimuth/cluster-client';
import { loadTlsMaterial } from '@azimuth/rpc';
import type { NodeRuntime } from '@azimuth/runtime';

import type { GatewayConfig } from './gateway-config';

/**
 * Opens cluster access with the admin TLS identity, for the admin API only. It connects lazily and
 * shares the gateway's cluster view. Returns null if the gateway has no admin identity.
 *
 * @throws StoreError UNAUTHENTICATED when the identity files cannot be read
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
    // Return null at once if the cached map is too old, which means that no leader is reachable.
    map: (ageMsMax) => Promise.resolve(view.ageMs() > ageMsMax ? null : view.map()),
    close: async () => {
      storage.close();
      await metadata.close();
    },
  };
}
