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
  /** Throttles background jobs: after each step, they pause for this multiple of its duration. */
  tranquility: z.coerce.number().min(0).max(100).default(0.25),
  /** Throttles backups: after each step, they pause for this multiple of its duration. */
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
  /** Bytes of small objects kept in each index group's metadata. Older ones move to disks. */
  inlineBytesKept: z.coerce
    .number()
    .int()
    .min(0)
    .default(1024 ** 3),
  /** Delay before a deleted object's shards are removed, so that reads in progress can finish. */
  garbageGraceMs: safetyMargin(10 * 60_000),
  /** Minimum age at which an unreferenced blob is deleted. A younger one may still be committed. */
  orphanAgeMinMs: safetyMargin(ORPHAN_AGE_MIN_MS),
  /**
   * Wait between closing a placement group to writes and removing it. It must exceed the longest
   * time from a blob's creation to its commit, or a late commit could reference a removed group.
   */
  sealedAgeMinMs: safetyMargin(BLOB_COMMIT_AGE_MAX_MS + HOUR_MS),
  /** After this long, the curator takes over a bucket deletion that a gateway left unfinished. */
  bucketDeletionAgeMinMs: safetyMargin(60_000),
  /** Disk removal waits for unreferenced blobs younger than this: they may still be committed. */
  leavingAgeMinMs: safetyMargin(60_000),
  /** Interval of the routine check for shards missing from each placement group's disks. */
  reconcileIntervalMs: durationMs.min(1).default(14 * DAY_MS),
  /** Interval of the full orphan scan, which lists all blobs of each placement group. */
  orphanIntervalMs: durationMs.min(1).default(28 * DAY_MS),
});

export type CuratorConfig = Readonly<z.infer<typeof curatorConfigSchema>>;
