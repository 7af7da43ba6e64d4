import { connectMetadata, ownProcess, runNode } from '@azimuth/clients';
import type { NodeRuntime } from '@azimuth/clients';
import { NODE_CONFIG_SHAPE, parseConfig, portSchema, StoreError } from '@azimuth/common';
import type { ConfigSources, Service } from '@azimuth/common';
import * as z from 'zod';

import { readDiskIdentity } from './disk/disk-identity';
import { FileDisk } from './disk/file-disk';
import { startStorageNode } from './storage-node';
import type { StorageNode } from './storage-node';

const MIB = 1024 * 1024;
const DAY_MS = 24 * 3_600_000;
const bytes = z.coerce.number().int().min(0);

export const storageConfigSchema = z.object({
  ...NODE_CONFIG_SHAPE,
  /** Port of the gRPC control service. */
  rpcPort: portSchema.default(0),
  /** Port of the HTTP shard server. */
  bulkPort: portSchema.default(0),
  /**
   * One directory for each disk. An empty directory is formatted. In an environment variable,
   * separate the directories with commas.
   */
  diskPaths: z.preprocess(
    (value) => (typeof value === 'string' ? value.split(',') : value),
    z.array(z.string().min(1)).min(1),
  ),
  /** The pool of a disk, by its path. Other disks are in the default pool. */
  diskPools: z.record(z.string(), z.string().regex(/^(?!default$)[a-z0-9-]{1,32}$/)).default({}),
  /** A disk with less free space than this takes no new shards. */
  lowSpaceBytes: bytes.default(256 * MIB),
  /** Uses at most this many bytes of each disk. Default: the whole disk. */
  diskCapacityBytes: bytes.nullable().default(null),
  /** Shared segments are sealed at this size. */
  segmentBytesMax: bytes.min(MIB).default(128 * MIB),
  /** Larger shards get their own segment. */
  ownSegmentAboveBytes: bytes
    .min(4096)
    .max(64 * MIB)
    .default(MIB),
  /** Memory limit for all concurrent shard requests together. */
  inFlightBytesMax: bytes.min(16 * MIB).default(256 * MIB),
  /** The scrubber reads and verifies every byte once in this period. */
  scrubPeriodMs: z.coerce
    .number()
    .min(1)
    .default(14 * DAY_MS),
  scrubFloorBytesPerSecond: bytes.min(1).default(4 * MIB),
  /**
   * The scrubber never reads faster than this. If it therefore misses its period, it reports that.
   */
  scrubCapBytesPerSecond: bytes.min(1).default(64 * MIB),
  /**
   * Limit for the bytes that repair reads, receives and writes on this node while clients are idle.
   * Under client load the limit falls to a tenth.
   */
  repairBytesPerSecond: bytes.min(MIB).default(128 * MIB),
  repairOperationsPerSecond: bytes.min(1).default(1_000),
  /** Memory for shards that this node rebuilds, or sums up for another node, at the same time. */
  repairArenaBytes: bytes.min(16 * MIB).default(64 * MIB),
  /**
   * Interval, in rebuilt bytes, between two cross-checks. Each cross-check decodes one page a
   * second time. This adds less than one percent of traffic.
   */
  repairCrossCheckEveryBytes: bytes.min(MIB).default(32 * MIB),
});

/** Runs a storage node until `close`. */
export async function runStorage(
  sources: ConfigSources,
  nodeHost = ownProcess(),
): Promise<Service> {
  return runNode('storage', parseConfig(storageConfigSchema, sources), nodeHost, startStorage);
}

async function startStorage(
  config: z.infer<typeof storageConfigSchema>,
  runtime: NodeRuntime,
): Promise<object> {
  const { logger } = runtime;
  const metadata = connectMetadata(config, runtime);
  const settings = {
    ...config,
    scrubPace: {
      periodMs: config.scrubPeriodMs,
      floorBytesPerSecond: config.scrubFloorBytesPerSecond,
      capBytesPerSecond: config.scrubCapBytesPerSecond,
    },
    repair: {
      bytesPerSecond: config.repairBytesPerSecond,
      operationsPerSecond: config.repairOperationsPerSecond,
      arenaBytes: config.repairArenaBytes,
      crossCheckEveryBytes: config.repairCrossCheckEveryBytes,
    },
  };
  let node: StorageNode | null = null;
  let isClosing = false;
  let isRestarting = false;
  const start = (): Promise<StorageNode> =>
    startStorageNode(settings, { ...runtime, metadata, onIndexDamaged: () => void restart() });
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
  runtime.onClose(() => {
    isClosing = true;
    return node?.close();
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
