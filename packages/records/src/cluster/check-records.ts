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
  /** Scans all blobs, not just recent ones, for those that no metadata references. */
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
  /** When the check last finished (leader's clock). Null if it must rerun, as after an outage. */
  doneMs: count.nullable(),
  /** Incremented to restart this consistency check, which invalidates any run in progress. */
  revision: count,
  /** The cluster map version when the check was last requested. It must not use an older map. */
  mapVersion: count,
});
