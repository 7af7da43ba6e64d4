import {
  hasCode,
  isResourceExhaustion,
  listenHostOf,
  parseConfig,
  waitForDescriptors,
} from '@azimuth/common';
import type { ConfigSources, Service } from '@azimuth/common';
import { openFileVolume, VolumeReserve } from '@azimuth/raft';
import { runNode } from '@azimuth/runtime';
import type { NodeHost, NodeRuntime } from '@azimuth/runtime';

import { FindingsLog } from './integrity/findings-log';
import { handOver } from './membership/hand-over';
import { clusterSettingsOf, metadataConfigSchema } from './metadata-config';
import type { MetadataConfig } from './metadata-config';
import { createMetadataMetrics } from './metadata-metrics';
import { MetadataNode } from './metadata-node';
import type { MetadataNodeOptions } from './metadata-node';

const WAITS_FOR_LEADERS = 'a leader of every Raft group, which takes most of the metadata nodes';
const REOPEN_PAUSE_MS = 1_000;

/** Runs a metadata node until `close` is called. */
export async function runMetadata(sources: ConfigSources, nodeHost: NodeHost): Promise<Service> {
  return runNode(
    'metadata',
    parseConfig(metadataConfigSchema, sources, nodeHost.host.files),
    nodeHost,
    startMetadata,
  );
}

async function startMetadata(config: MetadataConfig, runtime: NodeRuntime): Promise<object> {
  const { nodeHost, clock, process, faults, logger, onClose } = runtime;
  let node: MetadataNode | null = null;
  const closing = new AbortController();

  const onFatal = (error: unknown): void => {
    if (closing.signal.aborted) return;
    logger.error({ error }, 'metadata node failed');
    if (isRecoverable(error)) clock.defer(() => void restart());
    else process.exit(1);
  };
  const reserve = await VolumeReserve.open({
    volume: openFileVolume(runtime.files, config.dataDirectory, faults),
    reserveBytes: config.reserveBytes,
    snapshotBytes: () => node?.snapshotBytes ?? 0,
    clock,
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
    findings: new FindingsLog(nodeHost.host.clock),
  };
  const restart = async (): Promise<void> => {
    try {
      const failed = node;
      node = null;
      await failed?.close();
      await reserve.waitForSpace();
      node = await reopen(options, closing.signal);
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
    closing.abort();
    return admin.close();
  });
  logger.info({ rpcPort: node.rpcPort, adminPort: admin.port }, 'metadata node is running');
  return {};
}

/**
 * True if the node may reopen in this process: reopening rebuilds corrupt data, and a write that
 * ran out of space, descriptors or memory was never acknowledged. After any other error the process
 * must exit, or it might acknowledge writes that it cannot persist.
 */
function isRecoverable(error: unknown): boolean {
  return hasCode(error, 'STATE_CORRUPT', 'LOG_CORRUPT', 'DISK_FULL') || isResourceExhaustion(error);
}

/** Starts the node, waiting out a lack of file descriptors or memory. Null if `signal` aborts. */
async function reopen(
  options: MetadataNodeOptions,
  signal: AbortSignal,
): Promise<MetadataNode | null> {
  const { clock, logger } = options;
  for (;;) {
    await waitForDescriptors(options, signal);
    if (signal.aborted) return null;
    try {
      const node = await MetadataNode.start(options);
      logger.warn({}, 'metadata node was opened again');
      return node;
    } catch (error) {
      if (!isResourceExhaustion(error)) throw error;
      logger.error({ error }, 'cannot reopen the metadata node; will retry');
      await clock.sleep(REOPEN_PAUSE_MS, signal).catch(() => undefined);
    }
  }
}
