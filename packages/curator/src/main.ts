import { openDisks, StorageStubs } from '@azimuth/cluster-client';
import { parseConfig } from '@azimuth/common';
import type { ConfigSources, Service } from '@azimuth/common';
import { connectCluster, runNode } from '@azimuth/runtime';
import type { NodeHost } from '@azimuth/runtime';

import { curatorConfigSchema } from './curator-config';
import type { CuratorContext } from './curator-context';
import { startCurator } from './curator-service';
import { createStorageControl } from './storage-control';

/**
 * Runs a curator as a network service until it is closed.
 *
 * @throws StoreError INVALID_ARGUMENT with the name of each invalid setting, or the error of a file
 *   or port that cannot be used.
 */
export async function runCurator(sources: ConfigSources, nodeHost: NodeHost): Promise<Service> {
  const config = parseConfig(curatorConfigSchema, sources, nodeHost.host.files);
  return runNode('curator', config, nodeHost, async (_, runtime) => {
    const clients = connectCluster(config, runtime);
    const access = { ...runtime, clusterId: config.clusterId };
    const control = createStorageControl(access);
    runtime.onClose(() => control.close());
    const stubs = new StorageStubs(access);
    runtime.onClose(() => stubs.close());
    const backups: CuratorContext['backups'] = {
      metadata: clients.metadata,
      openDisks: (node, signal) => openDisks(stubs.of(node), runtime.clock, signal),
      tranquility: config.backupTranquility,
    };
    const curator = await startCurator(config, { ...clients, control, backups }, nodeHost);
    runtime.onClose(() => curator.close());
    return curator;
  });
}
