import { connectMetadata, ownProcess, runNode } from '@azimuth/clients';
import type { NodeRuntime } from '@azimuth/clients';
import { parseConfig, StoreError } from '@azimuth/common';
import type { ConfigSources, Service } from '@azimuth/common';

import { readDiskIdentity } from './disk/disk-identity';
import { FileDisk } from './disk/file-disk';
import { storageConfigSchema } from './storage-config';
import type { StorageConfig } from './storage-config';
import { startStorageNode } from './storage-node';
import type { StorageNode } from './storage-node';

/** Runs a storage node until `close`. */
export async function runStorage(
  sources: ConfigSources,
  nodeHost = ownProcess(),
): Promise<Service> {
  return runNode('storage', parseConfig(storageConfigSchema, sources), nodeHost, startStorage);
}

async function startStorage(config: StorageConfig, runtime: NodeRuntime): Promise<object> {
  const { logger } = runtime;
  const metadata = connectMetadata(config, runtime);
  let node: StorageNode | null = null;
  let isClosing = false;
  let isRestarting = false;
  const start = (): Promise<StorageNode> =>
    startStorageNode(config, { ...runtime, metadata, onIndexDamaged: () => void restart() });
  const restart = async (): Promise<void> => {
    if (isClosing || isRestarting) return;
    isRestarting = true;
    try {
      logger.error({}, 'shard index is damaged; the node opens its disks again');
      await node?.close();
      await requireMounted(config.diskPaths);
      node = await start();
    } catch (error) {
      logger.error({ error }, 'cannot reopen the storage node');
      process.exit(1);
    } finally {
      isRestarting = false;
    }
  };
  node = await start();
  runtime.onClose(async () => {
    isClosing = true;
    await node?.drain();
    await node?.close();
  });
  return {};
}

/** A disk that was unmounted under a running node must not be formatted as a new one. */
async function requireMounted(paths: readonly string[]): Promise<void> {
  for (const path of paths) {
    if ((await readDiskIdentity(new FileDisk(path))) !== null) continue;
    throw new StoreError('UNAVAILABLE', { reason: `the disk ${path} is empty now` });
  }
}
