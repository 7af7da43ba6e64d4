import {
  awaitedRootKey,
  awaitedView,
  createDataPath,
  ObjectKeys,
  watchRootKey,
} from '@azimuth/cluster-client';
import type { ClusterView, DecryptGuard } from '@azimuth/cluster-client';
import { FairSemaphore, parseConfig, StoreError } from '@azimuth/common';
import type { Clock, ConfigSources, Service } from '@azimuth/common';
import { createCodec } from '@azimuth/erasure';
import { connectCluster, createJobMetrics, JobOwnership, runNode } from '@azimuth/runtime';
import type { NodeHost } from '@azimuth/runtime';

import { bandwidthLimiter } from './bandwidth';
import { replicationConfigSchema } from './replication-config';
import { createReplicationMetrics } from './replication-metrics';
import { ReplicationWorker } from './replication-worker';
import { destinationOfTarget } from './target-destination';
import { openContent } from './version-content';

/** The process's limit on concurrent copies, as a multiple of `copiesPerDestinationMax`. */
const DESTINATIONS_AT_FULL_SPEED = 8;

/**
 * Runs a replication worker until `close`.
 *
 * @param openGuard creates the check that a KMS key's policy allows decryption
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
  const config = parseConfig(replicationConfigSchema, sources, nodeHost.host.files);
  return runNode('replication', config, nodeHost, async (_, runtime) => {
    const { clusterId, nodeId, zone, region, copiesPerDestinationMax: copiesMax } = config;
    const { bytesPerSecond = null, bandwidthPeriods: periods } = config;
    const clients = connectCluster(config, runtime, { withIdentities: true });
    const { view, clock, logger, registry } = clients;
    const codec = createCodec({ arenaBytes: config.bodyMemoryBytes });
    const dataPath = createDataPath({ ...clients, codec, zone });
    const mayDecrypt = openGuard({ clusterId, region, view, clock });
    const keys = new ObjectKeys(config, clients);
    const { rootKey } = keys.kms.keyring;
    const member = { holder: nodeId, isFit: () => rootKey.isComplete };
    const ownership = new JobOwnership({ ...clients, name: 'replication', member });
    const bandwidth = bandwidthLimiter(
      { bytesPerSecond, periods },
      clock,
      () => ownership.memberCount,
    );
    const stopped = new AbortController();
    const worker: ReplicationWorker = new ReplicationWorker(
      {
        ...clients,
        ownership,
        jobMetrics: createJobMetrics('replication', registry),
        openDestination: (wanted) => destinationOfTarget(wanted, config, clients),
        contentOf: async (name, version) => {
          const bucket = await view.bucket(name);
          if (bucket === null) throw new StoreError('BUCKET_NOT_FOUND', { name });
          return openContent({ ...version, bucket }, { dataPath, keys, mayDecrypt, bandwidth });
        },
        // Reads get half of `bodyMemoryBytes`. An account may take 3/4 of what others leave free.
        memory: new FairSemaphore({ permits: config.bodyMemoryBytes / 2, share: 3 / 4 }),
        copies: new FairSemaphore({ permits: DESTINATIONS_AT_FULL_SPEED * copiesMax }),
        copiesMax,
        metrics: createReplicationMetrics(registry, () => worker.inFlight()),
      },
      stopped.signal,
    );
    const admin = await nodeHost.serveAdmin(
      { registry, whyNotReady: () => awaitedRootKey(rootKey) ?? awaitedView(view) },
      config,
    );
    runtime.onClose(() => admin.close());
    const running = worker.run();
    runtime.onClose(() => {
      stopped.abort();
      // Wake the worker if it is waiting for a cluster state update, so that it can stop.
      view.close();
      return running;
    });
    runtime.onClose(watchRootKey(rootKey, { ...clients, role: 'replication', nodeId }));
    logger.info({ adminPort: admin.port }, 'replication worker started');
    return {};
  });
}
