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
  /** Random id set by the term's first command. Until then it is empty, and `startedMs` is 0. */
  id: text,
  startedMs: z.number(),
});

/** A committed position in the root Raft log, with its recent terms, oldest first. */
export interface History {
  readonly epochs: readonly Epoch[];
  readonly index: number;
  /** Timestamp of the log entry at `index`, if known. */
  readonly timeMs?: number | undefined;
  /** Set by a metadata node: each peer's last reported position in the root Raft group's log. */
  readonly peers?: readonly (readonly [nodeId: string, index: number])[] | undefined;
  /** Each index group's last committed entry. Set only in what a metadata node saves to disk. */
  readonly committed?: readonly (readonly [group: string, entry: LogPosition])[];
  /** The log index last saved on each disk, to detect its rollback. Only in the data directory. */
  readonly disks?: readonly (readonly [diskId: string, index: number])[];
}

export const historySchema: z.ZodType<History> = z.object({
  epochs: z.array(epoch).max(EPOCHS_MAX),
  index: count,
  timeMs: z.number().optional(),
  peers: z.array(z.tuple([text, count])).optional(),
});

/** The state that metadata nodes exchange before they trust each other's logs. */
export type Handshake = Infer<typeof handshakeSchema>;
export const handshakeSchema = z.object({
  nodeId: text,
  host: text,
  port: count,
  history: historySchema,
  /** Number of disaster recoveries that the node knows of. `history` may not show them all yet. */
  recoveryEpoch: count,
  /** True when the node needs no other vote to lead. */
  isAlone: z.boolean(),
  /** The metadata nodes as of the root log index `mapVersion`. */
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
