import { KEY_SERVER_SHAPE } from '@azimuth/cluster-client';
import { NODE_CONFIG_SHAPE, unsafe } from '@azimuth/common';
import { BLOB_COMMIT_AGE_MAX_MS, ORPHAN_AGE_MIN_MS } from '@azimuth/records';
import * as z from 'zod';

const durationMs = z.coerce.number().int().min(0);
const HOUR_MS = 3_600_000;
const DAY_MS = 24 * HOUR_MS;

/** A duration that only tests may set below its default. */
const safetyMargin = (defaultMs: number) =>
  unsafe(durationMs.default(defaultMs), (valueMs) => valueMs < defaultMs);

/** The `curator` section of the settings. */
export const curatorConfigSchema = z.object({
  ...NODE_CONFIG_SHAPE,
  ...KEY_SERVER_SHAPE,
  /** Pause after each piece of work, as a multiple of the work's duration. */
  tranquility: z.coerce.number().min(0).max(100).default(0.25),
  /** `tranquility` for backups. At 4, a backup works for a fifth of the time. */
  backupTranquility: z.coerce.number().min(0).max(100).default(4),
  /** Memory for stripes that are rebuilt or copied at the same time. */
  arenaBytes: z.coerce
    .number()
    .int()
    .min(16 * 1024 * 1024)
    .default(64 * 1024 * 1024),
  /** Limit for the bytes that the repairs of this curator read and write, on all nodes. */
  repairBytesPerSecond: z.coerce
    .number()
    .int()
    .min(1024 * 1024)
    .default(1024 * 1024 * 1024),
  /** Limit for the rebuilds and shard verifications that this curator starts. */
  repairOperationsPerSecond: z.coerce.number().int().min(1).default(2_000),
  /** Bytes of newest inline bodies kept per index group. Older ones move to the storage disks. */
  inlineBytesKept: z.coerce
    .number()
    .int()
    .min(0)
    .default(1024 ** 3),
  /** Delay before a deleted object's shards are removed, so that reads in progress can finish. */
  garbageGraceMs: safetyMargin(10 * 60_000),
  /** An unreferenced blob younger than this may still be committed. */
  orphanAgeMinMs: safetyMargin(ORPHAN_AGE_MIN_MS),
  /**
   * Wait between closing a placement group to writes and removing it. It must exceed the longest
   * time from a blob's creation to its commit, or a late commit could reference a removed group.
   */
  sealedAgeMinMs: safetyMargin(BLOB_COMMIT_AGE_MAX_MS + HOUR_MS),
  /** If a bucket deletion takes longer than this, its gateway has abandoned it. */
  bucketDeletionAgeMinMs: safetyMargin(60_000),
  /** Disk removal waits for unreferenced blobs younger than this: they may still be committed. */
  leavingAgeMinMs: safetyMargin(60_000),
  /** Interval of the routine check for shards missing from each placement group's disks. */
  reconcileIntervalMs: durationMs.min(1).default(14 * DAY_MS),
  /** Interval of the full orphan scan, which lists all blobs of each placement group. */
  orphanIntervalMs: durationMs.min(1).default(28 * DAY_MS),
});

export type CuratorConfig = Readonly<z.infer<typeof curatorConfigSchema>>;
