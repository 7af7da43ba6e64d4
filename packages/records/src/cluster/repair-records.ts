import * as z from 'zod';

import { count, name } from '../field-schemas';
import type { Infer } from '../field-schemas';

/** Maximum number of stuck backfills in a repair report. */
export const STUCK_MOVES_MAX = 4_096;

/** The progress and result of a verification, which reads shards back from their disks. */
export type Verification = Infer<typeof verification>;
const verification = z.strictObject({
  /** Time on the leader's clock, in ms. */
  startedMs: count,
  finishedMs: count.nullable(),
  groupsTotal: count,
  groupsDone: count,
  blobs: count,
  shards: count,
  /** Shards that are absent, corrupt, or on an unresponsive disk. */
  shardsMissing: count,
});

/** A backfill (move of a shard slot to another disk) that keeps failing. */
export type StuckMove = Infer<typeof stuckMove>;
const stuckMove = z.strictObject({
  pgId: count,
  /** How many blobs the last backfill attempt failed to rebuild; 0 if an error cut it short. */
  blobs: count,
});

/** The progress of repair, reported by the curator that holds the lease. */
export type RepairReport = Infer<typeof repairReport>;
export const repairReport = z.strictObject({
  holder: name,
  shardsToDo: count,
  bytesToDo: count,
  /** Rebuild throughput, averaged over the last minute. */
  bytesPerSecond: count,
  /** Element i counts the blobs with missing shards that can survive i more losses. */
  blobsAtRisk: z.array(count).max(32),
  /** Placement groups that wait for repair, or for their shards to be verified after an outage. */
  groupsUnverified: count,
  /** The shard slot moves that keep failing; absent when there are none. */
  stuckMoves: z.array(stuckMove).max(STUCK_MOVES_MAX).optional(),
  /** Progress of the current or last run that reads shards back from disk to verify them. */
  verification: verification.nullable(),
});

/** The cluster's repair status, a singleton record in the root group. */
export interface RepairRecord {
  readonly reportedMs: number;
  readonly report: RepairReport | null;
  /** When an operator last asked to verify all placement groups; 0 means never. */
  readonly verificationRequestedMs: number;
}
