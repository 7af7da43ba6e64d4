import { ownProcess, runNode } from '@azimuth/clients';
import type { NodeRuntime } from '@azimuth/clients';
import {
  hasCode,
  listenHostOf,
  NODE_CONFIG_SHAPE,
  parseConfig,
  portSchema,
  steppedClock,
  systemClock,
  systemRandom,
} from '@azimuth/common';
import type { ConfigSources, Service } from '@azimuth/common';
import { DEFAULT_GROUP_PLAN_OPTIONS } from '@azimuth/placement';
import type { ClusterSettings } from '@azimuth/placement';
import * as z from 'zod';

import { openFileVolume } from './disk/file-volume';
import { VolumeReserve } from './disk/volume-reserve';
import { SILENCE_MS } from './driver/metadata-driver';
import { FindingsLog } from './server/integrity/findings-log';
import { createMetadataMetrics } from './server/metadata-metrics';
import { MetadataNode } from './server/metadata-node';
import type { MetadataNodeOptions } from './server/metadata-node';
import { APPLY_VERSION } from './state-machine/group-state-machine';

const WAITS_FOR_LEADERS = 'a leader of every Raft group, which takes most of the metadata nodes';

const profileSchema = z.object({ k: z.number().int().min(1), m: z.number().int().min(0) });

export const metadataConfigSchema = z.object({
  ...NODE_CONFIG_SHAPE,
  rpcPort: portSchema,
  dataDirectory: z.string().min(1),
  /**
   * What this node does when its data directory is empty. `join`: a running cluster will add the
   * node. `rejoin`: the node's disk was replaced. See docs/on-disk-format.md.
   */
  whenEmpty: z.enum(['bootstrap', 'rejoin', 'join']).default('bootstrap'),
  region: z.string().min(1).default('us-east-1'),
  zones: z.array(z.string().min(1)).min(1),
  /** See `ClusterSettings`. */
  canGrow: z.boolean().default(false),
  indexGroups: z.number().int().min(1).max(64).default(1),
  erasureProfile: profileSchema.default({ k: 4, m: 2 }),
  replicaProfile: profileSchema.default({ k: 1, m: 2 }),
  inlineBytesMax: z.number().int().min(0).max(65_536).default(8_192),
  replicaBytesMax: z.number().int().min(0).default(131_072),
  blockBytes: z.number().int().min(4_096).default(262_144),
  heartbeatTimeoutMs: z.number().int().min(100).default(3_000),
  /** The others replace a leader, and probe the storage nodes of its zone, after this silence. */
  peerSilenceMs: z.coerce.number().int().min(400).default(SILENCE_MS),
  /**
   * Within this period, the node reads all stored data once and compares it with the other
   * replicas.
   */
  scrubPeriodMs: z.number().int().min(100).default(86_400_000),
  /** A group makes a snapshot each time its log has grown by this many bytes. */
  snapshotLogBytes: z
    .number()
    .int()
    .min(4_096)
    .default(16 * 1024 * 1024),
  /**
   * Space kept free on the volume of `dataDirectory`, for work that must continue when the volume
   * is full. At most a quarter of the volume.
   */
  reserveBytes: z
    .number()
    .int()
    .min(0)
    .default(256 * 1024 * 1024),
  /**
   * When a node is down for longer than this, its slots move to other nodes. 0: at once. They never
   * move while the node's whole zone is down. That needs `azimuth zone retire`.
   */
  nodeGraceMs: z.coerce.number().int().min(0).default(DEFAULT_GROUP_PLAN_OPTIONS.nodeGraceMs),
  /**
   * The failure that acknowledged data must survive. The profiles must have enough parity for it.
   */
  survive: z.enum(['zone', 'zone+1']).default('zone'),
  /**
   * For trials: the length of a day for lifecycle rules and restores. It counts only when the
   * cluster is created, so that no later mistake can expire objects early.
   */
  lifecycleDaySeconds: z.coerce.number().int().min(1).max(86_400).optional(),
});

type MetadataConfig = z.infer<typeof metadataConfigSchema>;

/** Runs a metadata node until `close` is called. */
export async function runMetadata(
  sources: ConfigSources,
  nodeHost = ownProcess(),
): Promise<Service> {
  return runNode('metadata', parseConfig(metadataConfigSchema, sources), nodeHost, startMetadata);
}

async function startMetadata(config: MetadataConfig, runtime: NodeRuntime): Promise<object> {
  const { nodeHost, tls, local, faults, logger, onClose } = runtime;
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
  const options = nodeOptions(config, { logger, local, tls, onFatal, faults, reserve });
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
    await node?.close();
    node = null;
  });
  const admin = await nodeHost.serveAdmin(
    {
      registry: createMetadataMetrics(() => node),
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

function nodeOptions(
  config: MetadataConfig,
  wiring: Pick<MetadataNodeOptions, 'logger' | 'local' | 'tls' | 'onFatal' | 'faults' | 'reserve'>,
): MetadataNodeOptions {
  const { lifecycleDaySeconds } = config;
  const settings: ClusterSettings = {
    clusterId: config.clusterId,
    region: config.region,
    zones: config.zones,
    erasureProfile: config.erasureProfile,
    replicaProfile: config.replicaProfile,
    inlineBytesMax: config.inlineBytesMax,
    replicaBytesMax: config.replicaBytesMax,
    blockBytes: config.blockBytes,
    indexGroups: config.indexGroups,
    // Older clusters were created without this field.
    ...(config.survive === 'zone' ? {} : { survive: config.survive }),
    ...(lifecycleDaySeconds === undefined ? {} : { lifecycleDaySeconds }),
    applyVersion: APPLY_VERSION,
    ...(config.canGrow ? { canGrow: true } : {}),
  };
  return {
    nodeId: config.nodeId,
    zone: config.zone,
    clusterId: config.clusterId,
    host: config.host,
    listenHost: listenHostOf(config),
    rpcPort: config.rpcPort,
    dataDirectory: config.dataDirectory,
    whenEmpty: config.whenEmpty,
    peers: config.metadataPeers,
    settings,
    heartbeatTimeoutMs: config.heartbeatTimeoutMs,
    peerSilenceMs: config.peerSilenceMs,
    scrubPeriodMs: config.scrubPeriodMs,
    findings: new FindingsLog(systemClock),
    snapshotLogBytes: config.snapshotLogBytes,
    clock: steppedClock(systemClock, wiring.faults),
    nodeGraceMs: config.nodeGraceMs,
    random: systemRandom,
    ...wiring,
  };
}
