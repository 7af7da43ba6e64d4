import * as z from 'zod';

import { count, name } from '../field-schemas';
import type { Infer } from '../field-schemas';

/** As many as there can be placement groups. */
export const STUCK_MOVES_MAX = 4_096;

/**
 * The result of a verification, which reads the shards in question from their disks.
 */
export type Verification = Infer<typeof verification>;
const verification = z.strictObject({
  /** Time on the leader's clock, in ms. */
  startedMs: count,
  finishedMs: count.nullable(),
  groupsTotal: count,
  groupsDone: count,
  blobs: count,
  shards: count,
  /** Shards that are absent, corrupt, or on a disk that did not answer. */
  shardsMissing: count,
});

/** The move of a slot that keeps failing. */
export type StuckMove = Infer<typeof stuckMove>;
const stuckMove = z.strictObject({
  pgId: count,
  /** Blobs whose shard could not be rebuilt; 0 when the attempt ended before it got to them. */
  blobs: count,
});

/** The progress of repair, reported by the curator that holds the lease. */
export type RepairReport = Infer<typeof repairReport>;
export const repairReport = z.strictObject({
  holder: name,
  shardsToDo: count,
  bytesToDo: count,
  /** Average over the last minute; 0 when nothing was rebuilt. */
  bytesPerSecond: count,
  /** Blobs with missing shards, by the number of further losses that they survive, from 0. */
  blobsAtRisk: z.array(count).max(32),
  /** Placement groups that wait for repair, or for their checks after an outage. */
  groupsUnverified: count,
  /** Absent when there is none. */
  stuckMoves: z.array(stuckMove).max(STUCK_MOVES_MAX).optional(),
  /** The running verification, or the last one. */
  verification: verification.nullable(),
});

/** The only repair record of the root group. */
export interface RepairRecord {
  readonly reportedMs: number;
  readonly report: RepairReport | null;
  /** When an operator last asked for a verification of all groups; 0 means never. */
  readonly verificationRequestedMs: number;
}
