import * as z from 'zod';

import { count } from '../field-schemas';
import type { Infer } from '../field-schemas';

/** The passes of the curator over the blobs of a placement group. Each goes from old to new. */
export const CHECK_KINDS = [
  /** Compares the slots with each other: after a disk has returned, and once in a period. */
  'reconcile',
  /** Reads shards back: those since a disk went out, or all at the request of an operator. */
  'verify',
  /** Looks for orphans among the blobs that have become old enough since its last pass. */
  'new-orphans',
  /** Looks for orphans among all blobs. */
  'orphans',
] as const;

export type CheckKind = (typeof CHECK_KINDS)[number];

/** How far one kind of check of one placement group is. */
export type GroupCheck = Infer<typeof groupCheck>;
export const groupCheck = z.strictObject({
  pgId: count,
  kind: z.enum(CHECK_KINDS),
  /** The check goes on with the blobs that were created at this time. */
  fromMs: count,
  /** When its last pass ended, on the leader's clock. Null when an event calls for a new one. */
  doneMs: count.nullable(),
  /** Counts these events, so that a pass that began before one cannot answer it. */
  revision: count,
  /** The version of the map with the last event. An older map does not do for the check. */
  mapVersion: count,
});
