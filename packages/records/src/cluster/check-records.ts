import * as z from 'zod';

import { count } from '../field-schemas';
import type { Infer } from '../field-schemas';

/** The curator's kinds of consistency check of a placement group. Each scans oldest blob first. */
export const CHECK_KINDS = [
  /** Compares the listings of the shard slots: periodically, and after a disk has returned. */
  'reconcile',
  /** Reads shards back: those since a disk went out, or all at the request of an operator. */
  'verify',
  /** Looks for orphans among the blobs that have become old enough since its last pass. */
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
  /** When the last pass ended, by the leader's clock. Null when an event requires a new pass. */
  doneMs: count.nullable(),
  /** Counts the events that required a new pass, so that an older pass cannot satisfy them. */
  revision: count,
  /** The cluster map version of the last event that required a pass. Older maps are too stale. */
  mapVersion: count,
});
