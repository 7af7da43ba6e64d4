import { APPLY_VERSION } from '@azimuth/catalog';
import { NODE_CONFIG_SHAPE, portSchema } from '@azimuth/common';
import { DEFAULT_GROUP_PLAN_OPTIONS, INDEX_GROUPS_MAX } from '@azimuth/placement';
import type { ClusterSettings } from '@azimuth/placement';
import { COMPACTION_BYTES_MIN, KEPT_LOG_BYTES, SILENCE_MS } from '@azimuth/raft';
import * as z from 'zod';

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
  /** The index groups at the founding. */
  indexGroups: z.number().int().min(1).max(INDEX_GROUPS_MAX).default(1),
  /** An index group splits when it has more versions than this. */
  indexGroupVersionsMax: z.coerce.number().int().min(1).default(40_000_000),
  erasureProfile: profileSchema.default({ k: 4, m: 2 }),
  replicaProfile: profileSchema.default({ k: 1, m: 2 }),
  inlineBytesMax: z.number().int().min(0).max(65_536).default(8_192),
  replicaBytesMax: z.number().int().min(0).default(131_072),
  blockBytes: z.number().int().min(4_096).default(262_144),
  heartbeatTimeoutMs: z.number().int().min(100).default(3_000),
  /** The others replace a leader, and probe the storage nodes of its zone, after this silence. */
  peerSilenceMs: z.coerce.number().int().min(400).default(SILENCE_MS),
  /** A jump of the wall clock is accepted when the new time has held for this long. */
  clockHoldMs: z.coerce.number().int().min(1_000).default(3_600_000),
  /**
   * Within this period, the node reads all stored data once and compares it with the other
   * replicas.
   */
  scrubPeriodMs: z.number().int().min(100).default(86_400_000),
  /** A group makes a snapshot each time its log has grown by this many bytes. */
  snapshotLogBytes: z.number().int().min(4_096).default(COMPACTION_BYTES_MIN),
  /**
   * A leader keeps up to this much log for a member that is down, and eight times as much for one
   * that catches up. It never takes more than half of the space that is to spare.
   */
  keptLogBytes: z.coerce.number().int().min(0).default(KEPT_LOG_BYTES),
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

export type MetadataConfig = z.infer<typeof metadataConfigSchema>;

/** The settings with which this node would create the cluster. */
export function clusterSettingsOf(config: MetadataConfig): ClusterSettings {
  const { lifecycleDaySeconds } = config;
  return {
    clusterId: config.clusterId,
    region: config.region,
    zones: config.zones,
    erasureProfile: config.erasureProfile,
    replicaProfile: config.replicaProfile,
    inlineBytesMax: config.inlineBytesMax,
    replicaBytesMax: config.replicaBytesMax,
    blockBytes: config.blockBytes,
    indexGroups: config.indexGroups,
    survive: config.survive,
    ...(lifecycleDaySeconds === undefined ? {} : { lifecycleDaySeconds }),
    applyVersion: APPLY_VERSION,
    ...(config.canGrow ? { canGrow: true } : {}),
  };
}
