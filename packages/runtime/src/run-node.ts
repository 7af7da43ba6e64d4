import {
  createClusterView,
  createMetadataClient,
  createStorageClient,
} from '@azimuth/cluster-client';
import type { LocalAccess, MetadataAdministration } from '@azimuth/cluster-client';
import { NO_SIBLINGS, openFaults, startService, steppedClock } from '@azimuth/common';
import type {
  FaultSource,
  Listen,
  Logger,
  NodeConfig,
  OnClose,
  Service,
  Siblings,
} from '@azimuth/common';
import type { Role, TlsMaterial } from '@azimuth/rpc';
import { Registry } from 'prom-client';

import type { Host } from './host';
import { tlsOfNode } from './node-host';
import type { NodeHost } from './node-host';

/** What the node of every role gets from its process. */
export interface NodeRuntime extends Host {
  readonly nodeHost: NodeHost;
  readonly tls: TlsMaterial;
  readonly local: LocalAccess;
  readonly siblings: Siblings;
  /** Opens a port that all workers of the node share. */
  readonly listen: Listen;
  /** Fault injection; null outside development clusters. */
  readonly faults: FaultSource | null;
  readonly logger: Logger;
  readonly registry: Registry;
  readonly onClose: OnClose;
}

/**
 * Runs a node until `close`. `start` opens its role-specific components; see `startService`.
 *
 * @throws StoreError INVALID_ARGUMENT, UNAUTHENTICATED from loading TLS files; errors of `start`
 */
export function runNode<Config extends NodeConfig, Started extends object>(
  role: Role,
  config: Config,
  nodeHost: NodeHost,
  start: (config: Config, runtime: NodeRuntime) => Promise<Started>,
): Promise<Started & Service> {
  return startService((onClose) => {
    const { host } = nodeHost;
    const { nodeId, zone } = config;
    const { siblings = NO_SIBLINGS, listen = host.network.listen } = nodeHost.worker ?? {};
    const tls = tlsOfNode(config, nodeHost);
    const local = nodeHost.local.accessFor(role, config);
    const logger = host.process.createLogger(config.logLevel, {
      role,
      nodeId,
      zone,
      worker: nodeHost.worker?.siblings.index,
    });
    const faults = openFaults(config, { ...host, logger });
    onClose(() => faults?.close());
    const registry = new Registry();
    return start(config, {
      ...host,
      clock: steppedClock(host.clock, faults),
      logger,
      siblings,
      listen,
      nodeHost,
      tls,
      local,
      faults,
      registry,
      onClose,
    });
  });
}

/** Opens the metadata client of a node. It closes with the node. */
export function connectMetadata(config: NodeConfig, runtime: NodeRuntime): MetadataAdministration {
  const { clusterId, metadataPeers: peers } = config;
  const metadata = createMetadataClient({ ...runtime, clusterId, peers });
  runtime.onClose(() => metadata.close());
  return metadata;
}

/** Opens the clients of a role that reads and writes objects. They close with the node. */
export function connectCluster(
  config: NodeConfig,
  runtime: NodeRuntime,
  { withIdentities = false } = {},
) {
  const { clusterId, bulkMode } = config;
  const { files, network, clock, random, logger, registry, onClose } = runtime;
  const metadata = connectMetadata(config, runtime);
  const storage = createStorageClient({ ...runtime, clusterId, bulkMode });
  onClose(() => storage.close());
  const view = createClusterView({ ...runtime, metadata, withIdentities });
  onClose(() => view.close());
  return { metadata, view, storage, files, network, clock, random, logger, registry };
}
