import { ownProcess, runNode } from '@azimuth/clients';
import type { NodeRuntime } from '@azimuth/clients';
import { hasCode, listenHostOf, parseConfig, systemClock } from '@azimuth/common';
import type { ConfigSources, Service } from '@azimuth/common';

import { openFileVolume } from './disk/file-volume';
import { VolumeReserve } from './disk/volume-reserve';
import { FindingsLog } from './server/integrity/findings-log';
import { handOver } from './server/membership/hand-over';
import { clusterSettingsOf, metadataConfigSchema } from './server/metadata-config';
import type { MetadataConfig } from './server/metadata-config';
import { createMetadataMetrics } from './server/metadata-metrics';
import { MetadataNode } from './server/metadata-node';
import type { MetadataNodeOptions } from './server/metadata-node';

const WAITS_FOR_LEADERS = 'a leader of every Raft group, which takes most of the metadata nodes';

/** Runs a metadata node until `close` is called. */
export async function runMetadata(
  sources: ConfigSources,
  nodeHost = ownProcess(),
): Promise<Service> {
  return runNode('metadata', parseConfig(metadataConfigSchema, sources), nodeHost, startMetadata);
}

async function startMetadata(config: MetadataConfig, runtime: NodeRuntime): Promise<object> {
  const { nodeHost, faults, logger, onClose } = runtime;
  let node: MetadataNode | null = null;
  let isClosing = false;

  const onFatal = (error: unknown): void => {
    if (isClosing) return;
    logger.error({ error }, 'metadata node failed');
    // Continue after these errors. Damaged data has been marked, so the reopened node rebuilds it.
    // Data without room was not written. After any other error, end the process before it
    // acknowledges data that it cannot keep.
    if (!hasCode(error, 'STATE_CORRUPT', 'LOG_CORRUPT', 'DISK_FULL')) process.exit(1);
    setImmediate(() => {
      void restart();
    });
  };
  const reserve = await VolumeReserve.open({
    volume: openFileVolume(config.dataDirectory, faults),
    reserveBytes: config.reserveBytes,
    snapshotBytes: () => node?.snapshotBytes ?? 0,
    clock: systemClock,
    logger,
  });
  onClose(() => reserve.close());
  const options: MetadataNodeOptions = {
    ...config,
    ...runtime,
    onFatal,
    reserve,
    listenHost: listenHostOf(config),
    peers: config.metadataPeers,
    settings: clusterSettingsOf(config),
    findings: new FindingsLog(systemClock),
  };
  const restart = async (): Promise<void> => {
    try {
      const failed = node;
      node = null;
      await failed?.close();
      await reserve.waitForRoom();
      node = await MetadataNode.start(options);
      logger.warn({}, 'metadata node was opened again');
    } catch (error) {
      logger.error({ error }, 'cannot reopen the metadata node');
      process.exit(1);
    }
  };

  node = await MetadataNode.start(options);
  onClose(async () => {
    if (node?.isReady === true) {
      await handOver(node.endpoints(), node.root.commands.state.metadataNodes(), options);
    }
    await node?.close();
    node = null;
  });
  const admin = await nodeHost.serveAdmin(
    {
      registry: createMetadataMetrics(() => ({ node, reserve, findings: options.findings })),
      isLive: () => node?.isRunning ?? true,
      whyNotReady: () => (node?.isReady === true ? null : WAITS_FOR_LEADERS),
      documents: { '/status': () => node?.service.status() ?? null },
    },
    config,
  );
  onClose(() => {
    isClosing = true;
    return admin.close();
  });
  logger.info({ rpcPort: node.rpcPort, adminPort: admin.port }, 'metadata node is running');
  return {};
}
