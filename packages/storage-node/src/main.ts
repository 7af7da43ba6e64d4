import { parseConfig } from '@azimuth/common';
import type { ConfigSources, Service } from '@azimuth/common';
import { connectMetadata, runNode } from '@azimuth/runtime';
import type { NodeHost } from '@azimuth/runtime';

import { openDiskGroup } from './disk-group';
import type { DiskGroup } from './disk-group';
import type { SessionSecret } from './server/bulk-sessions';
import { storageConfigSchema } from './storage-config';
import { startStorageNode } from './storage-node';
import type { OpenDisks } from './storage-node';

/** Runs a storage node until `close`. By default its disks are open in this process. */
export async function runStorage(
  sources: ConfigSources,
  nodeHost: NodeHost,
  openDisks: OpenDisks = openDiskGroup,
): Promise<Service> {
  const config = parseConfig(storageConfigSchema, sources, nodeHost.host.files);
  return runNode('storage', config, nodeHost, async (_, runtime) => {
    const metadata = connectMetadata(config, runtime);
    const node = await startStorageNode(config, { ...runtime, metadata }, openDisks);
    runtime.onClose(async () => {
      await node.drain();
      await node.close();
    });
    return {};
  });
}

/** Entry point of a storage node's worker: serves the disks in its configuration until closed. */
export async function runDisks(
  sources: ConfigSources,
  nodeHost: NodeHost,
  secret: SessionSecret,
): Promise<DiskGroup> {
  const config = parseConfig(storageConfigSchema, sources, nodeHost.host.files);
  return runNode('storage', config, nodeHost, async (_, runtime) => {
    const group = await openDiskGroup(config, { ...runtime, secret });
    runtime.onClose(() => group.close());
    await nodeHost.serveAdmin(group, config);
    return group;
  });
}
