import { isIP, isIPv4 } from 'node:net';

import { NODE_CONFIG_SHAPE, portSchema } from '@azimuth/common';
import * as z from 'zod';

const MIB = 1024 * 1024;
const DAY_MS = 24 * 3_600_000;
const bytes = z.coerce.number().int().min(0);

/** The `storage` section of the settings. */
export const storageConfigSchema = z.object({
  ...NODE_CONFIG_SHAPE,
  /**
   * The current address of a `host` whose address changes at each startup. From a comma-separated
   * list, such as Kubernetes' `podIPs`, the first IPv4 address is used, or else the first.
   */
  ip: z
    .string()
    .refine((list) => list.split(',').every((each) => isIP(each) !== 0), 'not an IP address')
    .transform((list) => list.split(',').find(isIPv4) ?? list.split(',')[0])
    .optional(),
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
  /**
   * The `diskPaths` that were in use before. They are never formatted, as an empty one may just be
   * unmounted.
   */
  usedDiskPaths: z.array(z.string()).default([]),
  /** By path, how many of `diskPaths` share its file system. The node sets it at startup. */
  diskSharers: z.record(z.string(), z.number().int().min(1)).default({}),
  /** The pool of a disk, by its path. Other disks are in the default pool. */
  diskPools: z.record(z.string(), z.string().regex(/^(?!default$)[a-z0-9-]{1,32}$/)).default({}),
  /**
   * A disk with less free space than this takes no new shards. Default: a thousandth of the disk,
   * and at least 256 MiB. Deletes need that reserve until compaction frees space.
   */
  lowSpaceBytes: bytes.nullable().default(null),
  /** Uses at most this many bytes of each disk. Default: the whole disk. */
  diskCapacityBytes: bytes.min(1).nullable().default(null),
  /** A segment file that holds many small shards is closed for writes at this size. */
  segmentBytesMax: bytes.min(MIB).default(128 * MIB),
  /** Larger shards get their own segment file. Default: 1 MiB plus space for encryption tags. */
  ownSegmentAboveBytes: bytes
    .min(4096)
    .max(64 * MIB)
    .default(MIB + 4096),
  /** Memory limit for all concurrent shard requests together. */
  inFlightBytesMax: bytes.min(16 * MIB).default(256 * MIB),
  /** How long a node that stops waits for the shards that it is receiving. */
  shardDrainMs: z.coerce.number().int().min(0).max(20_000).default(10_000),
  /** The scrubber reads and verifies every byte once in this period. */
  scrubPeriodMs: z.coerce
    .number()
    .min(1)
    .default(14 * DAY_MS),
  /** The lowest rate at which the scrubber reads. */
  scrubFloorBytesPerSecond: bytes.min(1).default(4 * MIB),
  /** The scrubber's maximum read rate. If that makes it miss its period, it reports so. */
  scrubCapBytesPerSecond: bytes.min(1).default(64 * MIB),
  /**
   * Limit for the bytes that repair reads, receives and writes on this node while clients are idle.
   * Under client load the limit falls to a tenth.
   */
  repairBytesPerSecond: bytes.min(MIB).default(128 * MIB),
  /** Limit for repair operations on this node: each request or rebuilt byte range counts as one. */
  repairOperationsPerSecond: bytes.min(1).default(1_000),
  /** Buffer memory for rebuilding shards, including partial results computed for other nodes. */
  repairArenaBytes: bytes.min(16 * MIB).default(64 * MIB),
  /**
   * Each time repair has rebuilt this many bytes, it verifies one page by decoding it again from
   * the source shards. This adds less than one percent of traffic.
   */
  repairCrossCheckEveryBytes: bytes.min(MIB).default(32 * MIB),
});

export type StorageConfig = Readonly<z.infer<typeof storageConfigSchema>>;

/** A node's disk paths, which of them were used before, and how many share a file system. */
export type SurveyedDisks = Pick<StorageConfig, 'diskPaths' | 'usedDiskPaths' | 'diskSharers'>;
