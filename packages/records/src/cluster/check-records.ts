import * as z from 'zod';

import { count } from '../field-schemas';
import type { Infer } from '../field-schemas';

/** The curator's kinds of consistency check of a placement group. Each scans oldest blob first. */
export const CHECK_KINDS = [
  /** Compares the shard listings of the group's disks: periodically, and after a disk returns. */
  'reconcile',
  /** Reads shards back: those written since a disk's outage began, or all if an operator asks. */
  'verify',
  /** Looks for orphans (uncommitted blobs) that became old enough to delete since the last pass. */
  'new-orphans',
  /** Looks for orphans among all blobs. */
  'orphans',
] as const;

export type CheckKind = (typeof CHECK_KINDS)[number];

/** The progress of one kind of consistency check of one placement group. */
export type GroupCheck = Infer<typeof groupCheck>;
export const groupCheck = z.strictObject({
  pgId: count,
  kind: z.enum(CHECK_KINDS),
  /** The check's cursor: it resumes at the blobs that were created at this time. */
  fromMs: count,
  /** When the last pass ended (leader's clock). Null when a new one is due, as after an outage. */
  doneMs: count.nullable(),
  /** Incremented whenever the check must start over, which invalidates a pass in progress. */
  revision: count,
  /** The oldest cluster map version that a pass may use: the one at the last request for a pass. */
  mapVersion: count,
});
