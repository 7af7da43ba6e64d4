import { awaitedView } from '@azimuth/clients';
import type { ClusterView, MetadataClient, NodeHost } from '@azimuth/clients';
import { FairSemaphore, StoreError } from '@azimuth/common';
import type { Clock, Logger, Random, Service } from '@azimuth/common';
import type { DataPath } from '@azimuth/data-path';
import { awaitedRootKey, ObjectKeys, watchRootKey } from '@azimuth/encryption';
import type { DecryptGuard } from '@azimuth/encryption';
import { createJobMetrics, WorkerGroup } from '@azimuth/jobs';
import type { Registry } from 'prom-client';

import { bandwidthPace } from './bandwidth';
import type { Destination } from './destination/destination';
import type { ReplicationConfig } from './replication-config';
import { createReplicationMetrics } from './replication-metrics';
import { ReplicationWorker } from './replication-worker';
import { openContent } from './version-content';
import type { WantedStream } from './wanted-streams';

/** Limits the copies of a worker. One account gets half of them. */
const DESTINATIONS_AT_FULL_SPEED = 8;

interface ReplicationParts {
  readonly metadata: MetadataClient;
  readonly view: ClusterView;
  readonly dataPath: DataPath;
  readonly openDestination: (wanted: WantedStream) => Destination;
  readonly mayDecrypt: DecryptGuard;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly registry: Registry;
}

/**
 * Serves the admin port and runs the streams of this worker. The caller owns the objects in `parts`
 * and closes them after `close`.
 */
export async function startReplication(
  config: ReplicationConfig,
  parts: ReplicationParts,
  nodeHost: NodeHost,
): Promise<Service> {
  const { view, dataPath, mayDecrypt, clock, logger, registry } = parts;
  const workers = new WorkerGroup({ ...parts, name: 'replication', nodeId: config.nodeId });
  const { bytesPerSecond = null, bandwidthPeriods: periods } = config;
  const bandwidth = bandwidthPace({ bytesPerSecond, periods }, clock, () => workers.size);
  const keys = new ObjectKeys(config, parts);
  const stopped = new AbortController();
  const worker: ReplicationWorker = new ReplicationWorker(
    {
      ...parts,
      workers,
      jobMetrics: createJobMetrics('replication', registry),
      contentOf: async (name, version) => {
        const bucket = await view.bucket(name);
        if (bucket === null) throw new StoreError('BUCKET_NOT_FOUND', { name });
        return openContent({ ...version, bucket }, { dataPath, keys, mayDecrypt, bandwidth });
      },
      // The data path uses half of it for reads.
      memory: new FairSemaphore({ permits: config.bodyMemoryBytes / 2, share: 3 / 4 }),
      copies: new FairSemaphore({
        permits: DESTINATIONS_AT_FULL_SPEED * config.copiesPerDestinationMax,
      }),
      copiesMax: config.copiesPerDestinationMax,
      metrics: createReplicationMetrics(registry, () => worker.progress()),
    },
    stopped.signal,
  );
  const { rootKey } = keys.kms.keyring;
  const admin = await nodeHost.serveAdmin(
    { registry, whyNotReady: () => awaitedRootKey(rootKey) ?? awaitedView(view) },
    config,
  );
  const running = worker.run();
  const stopWatching = watchRootKey(rootKey, {
    ...parts,
    role: 'replication',
    nodeId: config.nodeId,
  });
  logger.info({ adminPort: admin.port }, 'replication worker started');
  return {
    async close() {
      stopWatching();
      stopped.abort();
      await running;
      await admin.close();
    },
  };
}
