import { KEY_SERVER_SHAPE } from '@azimuth/cluster-client';
import { listOf, NODE_CONFIG_SHAPE } from '@azimuth/common';
import * as z from 'zod';

import { parseBandwidthPeriod } from './bandwidth';

const MIB = 1024 * 1024;

/** A list of bandwidth limits by time of day, in bytes per second: `08:00-18:00=1000000,…`. */
const periodsSchema = listOf(
  z.string().transform((text, context) => {
    const period = parseBandwidthPeriod(text);
    if (period !== null) return period;
    context.addIssue('a time range and bytes per second, as in 08:00-18:00=1000000');
    return z.NEVER;
  }),
);

/** The `replication` section of the settings. */
export const replicationConfigSchema = z.object({
  ...NODE_CONFIG_SHAPE,
  ...KEY_SERVER_SHAPE,
  /** Name of this region. */
  region: z
    .string()
    .regex(/^[a-z0-9-]{1,32}$/)
    .default('us-east-1'),
  /** Bandwidth limit for all replication workers of the region together. Default: none. */
  bytesPerSecond: z.coerce.number().int().min(1).optional(),
  /** Overrides `bytesPerSecond` at times of the day, in UTC: `08:00-18:00=1000000`. */
  bandwidthPeriods: periodsSchema.default([]),
  /** Maximum concurrent copies to one destination. */
  copiesPerDestinationMax: z.coerce.number().int().min(1).max(1_024).default(256),
  /** Memory for the bodies of versions that are being copied. */
  bodyMemoryBytes: z.coerce
    .number()
    .int()
    .min(16 * MIB)
    .max(2_048 * MIB)
    .default(256 * MIB),
});

export type ReplicationConfig = Readonly<z.infer<typeof replicationConfigSchema>>;
