import { APPLY_VERSION } from '@azimuth/catalog';
import { bootstrapOnly, NODE_CONFIG_SHAPE, portSchema, unsafe } from '@azimuth/common';
import { DEFAULT_GROUP_PLAN_OPTIONS, INDEX_GROUPS_MAX } from '@azimuth/placement';
import type { ClusterSettings } from '@azimuth/placement';
import { COMPACTION_BYTES_MIN, KEPT_LOG_BYTES, SILENCE_MS } from '@azimuth/raft';
import * as z from 'zod';

const CLOCK_HOLD_MS = 3_600_000;
const profileSchema = z.object({ k: z.number().int().min(1), m: z.number().int().min(0) });

export const metadataConfigSchema = z.object({
  ...NODE_CONFIG_SHAPE,
  /** Port for Raft and metadata requests. */
  rpcPort: portSchema,
  /** Directory for the Raft logs and the state machines. */
  dataDirectory: z.string().min(1),
  /**
   * What this node does when its data directory is empty. `bootstrap`: form a new cluster. `join`:
   * wait for a running cluster to add it. `rejoin`: return as a member whose disk was replaced. See
   * docs/on-disk-format.md.
   */
  whenEmpty: z.enum(['bootstrap', 'rejoin', 'join']).default('bootstrap'),
  /** The cluster's S3 region name. */
  region: bootstrapOnly(z.string().min(1).default('us-east-1')),
  /** The zones of the cluster. */
  zones: bootstrapOnly(z.array(z.string().min(1)).min(1)),
  /** Lets the cluster start with one zone and add more. Default: true; false on a static node. */
  canGrow: bootstrapOnly(z.boolean().default(false)),
  /** The initial number of index groups. */
  indexGroups: bootstrapOnly(z.number().int().min(1).max(INDEX_GROUPS_MAX).default(1)),
  /** An index group splits when it has more versions than this. */
  indexGroupVersionsMax: z.coerce.number().int().min(1).default(40_000_000),
  /**
   * Data shards `k` and parity shards `m` of large objects.
   * Default: the top-level setting `profile`; 4+2 on a static node.
   */
  erasureProfile: bootstrapOnly(profileSchema.default({ k: 4, m: 2 })),
  /** Redundancy of objects up to `replicaBytesMax`: with `k` = 1, they have `m` extra copies. */
  replicaProfile: bootstrapOnly(profileSchema.default({ k: 1, m: 2 })),
  /** Objects up to this size are stored in the metadata. */
  inlineBytesMax: bootstrapOnly(z.number().int().min(0).max(65_536).default(8_192)),
  /** Objects up to this size are replicated instead of erasure-coded. */
  replicaBytesMax: bootstrapOnly(z.number().int().min(0).default(131_072)),
  /** Bytes of one shard in each stripe. */
  blockBytes: bootstrapOnly(z.number().int().min(4_096).default(262_144)),
  /** A storage node is down after this time without a heartbeat. */
  heartbeatTimeoutMs: z.number().int().min(100).default(3_000),
  /**
   * After this long without a message from a metadata node, its peers replace it as Raft leader,
   * and probe the storage nodes of its zone.
   */
  peerSilenceMs: z.coerce.number().int().min(400).default(SILENCE_MS),
  /** A jump of the wall clock is accepted when the new time has held for this long. */
  clockHoldMs: unsafe(
    z.coerce.number().int().min(1_000).default(CLOCK_HOLD_MS),
    (holdMs) => holdMs < CLOCK_HOLD_MS,
  ),
  /**
   * Within this period, the node reads all stored data once and compares it with the other
   * replicas.
   */
  scrubPeriodMs: z.number().int().min(100).default(86_400_000),
  /** A group makes a snapshot each time its log has grown by this many bytes. */
  snapshotLogBytes: z.number().int().min(4_096).default(COMPACTION_BYTES_MIN),
  /**
   * Raft log bytes that a leader retains for a follower that is down, and eight times as many for
   * one that is catching up. The retained log takes at most half of the spare disk space.
   */
  keptLogBytes: z.coerce.number().int().min(0).default(KEPT_LOG_BYTES),
  /**
   * Space reserved on the volume of `dataDirectory`. It is released when the volume fills up, so
   * that essential work can continue. At most a quarter of the volume.
   */
  reserveBytes: z
    .number()
    .int()
    .min(0)
    .default(256 * 1024 * 1024),
  /**
   * When a node is down for longer than this, its shards are rebuilt on other nodes. 0: at once. If
   * its whole zone is down, they are rebuilt only after `azimuth zone retire`.
   */
  nodeGraceMs: z.coerce.number().int().min(0).default(DEFAULT_GROUP_PLAN_OPTIONS.nodeGraceMs),
  /** What acknowledged data must survive: losing a `zone`, or a zone and a node (`zone+1`). */
  survive: bootstrapOnly(z.enum(['zone', 'zone+1']).default('zone')),
  /** Shortens the day that lifecycle rules and restores count in, so that they can be tested. */
  lifecycleDaySeconds: bootstrapOnly(unsafe(z.coerce.number().int().min(1).max(86_400).optional())),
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
