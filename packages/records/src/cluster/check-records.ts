import * as z from 'zod';

import { count } from '../field-schemas';
import type { Infer } from '../field-schemas';

/** The curator's kinds of consistency check of a placement group. Each scans oldest blob first. */
export const CHECK_KINDS = [
  /** Compares the shard listings of the group's disks: periodically, and after a disk returns. */
  'reconcile',
  /** Reads shards back: those written since a disk's outage began, or all if an operator asks. */
  'verify',
  /** Looks for never-committed blobs that became old enough to delete since this check last ran. */
  'new-orphans',
  /** Looks for blobs of any age that no metadata references. */
  'orphans',
] as const;

export type CheckKind = (typeof CHECK_KINDS)[number];

/** The progress of one kind of consistency check of one placement group. */
export type GroupCheck = Infer<typeof groupCheck>;
export const groupCheck = z.strictObject({
  pgId: count,
  kind: z.enum(CHECK_KINDS),
  /** The consistency check resumes with the blobs that were created at this time. */
  fromMs: count,
  /** When this consistency check last finished, by the Raft leader's clock. Null: it must rerun. */
  doneMs: count.nullable(),
  /** Incremented to restart this consistency check, which invalidates any run in progress. */
  revision: count,
  /** The oldest cluster map version that the placement group's consistency check may use. */
  mapVersion: count,
});
