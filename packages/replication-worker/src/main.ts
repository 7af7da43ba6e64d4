import { connectCluster, runNode } from '@azimuth/clients';
import type { ClusterView, NodeHost } from '@azimuth/clients';
import { parseConfig } from '@azimuth/common';
import type { Clock, ConfigSources, Service } from '@azimuth/common';
import { createDataPath } from '@azimuth/data-path';
import type { DecryptGuard } from '@azimuth/encryption';
import { createCodec } from '@azimuth/erasure';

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
  return runNode('replication', config, nodeHost, async (_, runtime) => {
    const { clusterId, zone, region, rootKey } = config;
    const clients = connectCluster(config, runtime, { withIdentities: true });
    const { view, clock, logger } = clients;
    const codec = createCodec({ arenaBytes: config.bodyMemoryBytes });
    const dataPath = createDataPath({ ...clients, codec, zone });
    const openDestination = (wanted: WantedStream): Destination =>
      destinationOfTarget(wanted, { region, rootKey, clock, logger });
    const mayDecrypt = openGuard({ clusterId, region, view, clock });
    const parts = { ...clients, dataPath, openDestination, mayDecrypt };
    const worker = await startReplication(config, parts, nodeHost);
    runtime.onClose(() => {
      const closed = worker.close();
      // The worker waits for a change of the view, and a closed view ends that wait.
      view.close();
      return closed;
    });
    return worker;
  });
}
