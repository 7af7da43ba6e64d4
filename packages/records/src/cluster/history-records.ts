import * as z from 'zod';

import { count } from '../field-schemas';
import type { Infer } from '../field-schemas';
import { metadataNode } from './metadata-records';

/** Two histories cannot be compared once this many elections lie between them. */
export const EPOCHS_MAX = 256;

const text = z.string().max(256);

/** One entry of a Raft log. */
export type LogPosition = Infer<typeof position>;
const position = z.object({ term: count, index: count });

/**
 * One term of the group `root`, with the log index of its first entry. An old copy of a node can
 * reuse terms and indexes for other entries, so an epoch also has a random id, like a timeline of
 * PostgreSQL.
 */
export type Epoch = Infer<typeof epoch>;
const epoch = position.extend({
  /** From its first command. Empty, like `startedMs` 0, until that command is applied. */
  id: text,
  startedMs: z.number(),
});

/** The committed entries of `root` up to `index`, named by their latest epochs, oldest first. */
export interface History {
  readonly epochs: readonly Epoch[];
  readonly index: number;
  /** The time of the entry at `index`, where it is known. */
  readonly timeMs?: number | undefined;
  /** From a metadata node: how far the others had come when it last heard them. */
  readonly peers?: readonly (readonly [nodeId: string, index: number])[] | undefined;
  /** Only in the file of a metadata node: the last committed entry of each index group. */
  readonly committed?: readonly (readonly [group: string, entry: LogPosition])[];
  /** Only in the file of a data directory: the index that each disk has recorded durably. */
  readonly disks?: readonly (readonly [diskId: string, index: number])[];
}

/** The part of a history that one process tells another. */
export const historySchema: z.ZodType<History> = z.object({
  epochs: z.array(epoch).max(EPOCHS_MAX),
  index: count,
  timeMs: z.number().optional(),
  peers: z.array(z.tuple([text, count])).optional(),
});

/** What a metadata node tells another one before it is trusted. */
export type Greeting = Infer<typeof greetingSchema>;
export const greetingSchema = z.object({
  nodeId: text,
  host: text,
  port: count,
  history: historySchema,
  /** Of its term in `root`. The history of a node that catches up is still in an older one. */
  recoveryEpoch: count,
  /** True when the node needs no other vote to lead. */
  isAlone: z.boolean(),
  /** The metadata nodes as of the root log index `mapVersion`. */
  members: z.array(z.object(metadataNode.shape)),
  mapVersion: count,
  /** Where its log ended, for each group that has once moved away from the node. */
  dropped: z.array(z.tuple([text, position])).optional(),
  /** `canLead` is false for a learner or a damaged log. */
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
