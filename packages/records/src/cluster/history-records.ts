import * as z from 'zod';

import { count } from '../field-schemas';
import type { Infer } from '../field-schemas';
import { metadataNode } from './metadata-records';

/** Most Raft terms that a `History` lists. Two logs further apart than this cannot be compared. */
export const EPOCHS_MAX = 256;

const text = z.string().max(256);

export type LogPosition = Infer<typeof position>;
const position = z.object({ term: count, index: count });

/**
 * One term of the `root` group, with the log index of its first entry. A rolled-back replica can
 * reuse terms and indexes for other entries, so an epoch also has a random id, like a PostgreSQL
 * timeline.
 */
export type Epoch = Infer<typeof epoch>;
const epoch = position.extend({
  /** A random id for this Raft term. Empty, with `startedMs` 0, until the term's first command. */
  id: text,
  startedMs: z.number(),
});

/** A committed `index` of the root Raft log, and the last terms up to it (`epochs`), ascending. */
export interface History {
  readonly epochs: readonly Epoch[];
  readonly index: number;
  /** Timestamp of the log entry at `index`, if known. */
  readonly timeMs?: number | undefined;
  /** Set by a metadata node: each peer's last reported position in the root Raft group's log. */
  readonly peers?: readonly (readonly [nodeId: string, index: number])[] | undefined;
  /** Each index group's last committed entry. Metadata nodes save it to disk, but never send it. */
  readonly committed?: readonly (readonly [group: string, entry: LogPosition])[];
  /**
   * The Raft log index last saved on each storage disk. A disk found with a lower one was restored
   * from an old copy. Set only in the record that a server keeps in its data directory.
   */
  readonly disks?: readonly (readonly [diskId: string, index: number])[];
}

export const historySchema: z.ZodType<History> = z.object({
  epochs: z.array(epoch).max(EPOCHS_MAX),
  index: count,
  timeMs: z.number().optional(),
  peers: z.array(z.tuple([text, count])).optional(),
});

/** What metadata nodes exchange to detect that a Raft log was rolled back or has diverged. */
export type Handshake = Infer<typeof handshakeSchema>;
export const handshakeSchema = z.object({
  nodeId: text,
  host: text,
  port: count,
  history: historySchema,
  /** Number of disaster recoveries so far, as derived from the node's current Raft term. */
  recoveryEpoch: count,
  /** True when the node needs no other vote to lead. */
  isAlone: z.boolean(),
  /** The metadata nodes in version `mapVersion` of the cluster map. */
  members: z.array(z.object(metadataNode.shape)),
  mapVersion: count,
  /** The last log position of each Raft group that has moved away from the node. */
  dropped: z.array(z.tuple([text, position])).optional(),
  /** The state of each Raft log on the node. `canLead` is false for a learner or a corrupt log. */
  logs: z.array(
    z.object({
      group: text,
      last: position,
      committed: position,
      canLead: z.boolean(),
      hasLeader: z.boolean(),
      voters: z.array(text),
    }),
  ),
});
