import {
  createClusterView,
  createMetadataClient,
  createStorageClient,
  tlsOfNode,
} from '@azimuth/clients';
import type { ClusterView, NodeHost } from '@azimuth/clients';
import {
  createLogger,
  openFaults,
  parseConfig,
  steppedClock,
  systemClock,
  systemRandom,
} from '@azimuth/common';
import type { Clock, ConfigSources, Service } from '@azimuth/common';
import { createDataPath } from '@azimuth/data-path';
import type { DecryptGuard } from '@azimuth/encryption';
import { createCodec } from '@azimuth/erasure';
import { Registry } from 'prom-client';

import type { Destination } from './destination/destination';
import { replicationConfigSchema } from './replication-config';
import { startReplication } from './replication-service';
import { destinationOfTarget } from './target-destination';
import type { WantedStream } from './wanted-streams';

/**
 * Runs a replication worker until `close`.
 *
 * @param openGuard evaluates key policies. That code is in another role, so the program passes it.
 * @throws StoreError INVALID_ARGUMENT with the name of each invalid setting, or the error of a file
 *   or port that cannot be used.
 */
export async function runReplication(
  sources: ConfigSources,
  nodeHost: NodeHost,
  openGuard: (sources: {
    clusterId: string;
    region: string;
    view: ClusterView;
    clock: Clock;
  }) => DecryptGuard,
): Promise<Service> {
  const config = parseConfig(replicationConfigSchema, sources);
  const { clusterId, nodeId, zone, region, rootKey, bulkMode, metadataPeers: peers } = config;
  const tls = tlsOfNode(config, nodeHost);
  const logger = createLogger(config.logLevel, { role: 'replication', nodeId, zone });
  const registry = new Registry();
  const local = nodeHost.local.accessFor('replication', config);
  const faults = openFaults(config, { clock: systemClock, logger });
  const clock = steppedClock(systemClock, faults);
  const common = { clock, random: systemRandom, logger };
  const metadata = createMetadataClient({ ...common, peers, tls, local, clusterId });
  const view = createClusterView({ ...common, metadata, withIdentities: true });
  const storage = createStorageClient({ tls, local, clusterId, bulkMode, clock, logger });
  const codec = createCodec({ arenaBytes: config.bodyMemoryBytes });
  const dataPath = createDataPath({ ...common, view, storage, codec, zone });
  const closeClients = async (): Promise<void> => {
    view.close();
    faults?.close();
    await storage.close();
    await metadata.close();
  };
  try {
    const openDestination = (wanted: WantedStream): Destination =>
      destinationOfTarget(wanted, { region, rootKey, clock, logger });
    const mayDecrypt = openGuard({ clusterId, region, view, clock });
    const parts = { ...common, metadata, view, dataPath, registry, openDestination, mayDecrypt };
    const service = await startReplication(config, parts, nodeHost);
    let closing: Promise<void> | null = null;
    return {
      close() {
        // The worker waits for a change of the view, and a closed view ends that wait.
        closing ??= service.close().then(closeClients);
        view.close();
        return closing;
      },
    };
  } catch (error) {
    await closeClients();
    throw error;
  }
}
