import { connectMetadata, ownProcess, runNode } from '@azimuth/clients';
import type { NodeHost, NodeRuntime } from '@azimuth/clients';
import { parseConfig, StoreError } from '@azimuth/common';
import type { ConfigSources, Service } from '@azimuth/common';

import { openDiskGroup } from './disk-group';
import type { DiskGroup } from './disk-group';
import { readDiskIdentity } from './disk/disk-identity';
import { FileDisk } from './disk/file-disk';
import type { SessionSecret } from './server/bulk-sessions';
import { storageConfigSchema } from './storage-config';
import type { StorageConfig } from './storage-config';
import { startStorageNode } from './storage-node';
import type { OpenDisks } from './storage-node';

/** Runs a storage node until `close`. By default its disks are open in this process. */
export async function runStorage(
  sources: ConfigSources,
  nodeHost = ownProcess(),
  openDisks: OpenDisks = openDiskGroup,
): Promise<Service> {
  const config = parseConfig(storageConfigSchema, sources);
  return runNode('storage', config, nodeHost, (_, runtime) =>
    startStorage(config, runtime, openDisks),
  );
}

/**
 * Serves some disks of a storage node in a worker, until `close`. A damaged index ends the process,
 * and the next worker rebuilds it.
 *
 * @param isReopened true when the node has had these disks open before
 */
export async function runDisks(
  sources: ConfigSources,
  nodeHost: NodeHost,
  { secret, isReopened }: { readonly secret: SessionSecret; readonly isReopened: boolean },
): Promise<DiskGroup> {
  const config = parseConfig(storageConfigSchema, sources);
  if (isReopened) await requireMounted(config.diskPaths);
  const started: Promise<DiskGroup> = runNode('storage', config, nodeHost, async (_, runtime) => {
    const onIndexDamaged = (): void => {
      runtime.logger.error({}, 'shard index is damaged; the worker ends');
      void started.then((group) => group.close()).finally(() => process.exit(1));
    };
    const group = await openDiskGroup(config, { ...runtime, secret, onIndexDamaged });
    runtime.onClose(() => group.close());
    await nodeHost.serveAdmin(group, config);
    return group;
  });
  return started;
}

async function startStorage(
  config: StorageConfig,
  runtime: NodeRuntime,
  openDisks: OpenDisks,
): Promise<object> {
  const { logger } = runtime;
  const metadata = connectMetadata(config, runtime);
  let node: Awaited<ReturnType<typeof start>> | null = null;
  let isClosing = false;
  let isRestarting = false;
  const onIndexDamaged = (): void => void restart();
  const start = () => startStorageNode(config, { ...runtime, metadata, onIndexDamaged }, openDisks);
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
