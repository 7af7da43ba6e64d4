import * as z from 'zod';

import { name } from '../field-schemas';
import type { Infer } from '../field-schemas';

export const METADATA_NODES_MAX = 32;

/** The address of a metadata node that should join. */
export type MetadataNodeAddress = Infer<typeof metadataAddress>;
export const metadataAddress = z.strictObject({
  nodeId: name,
  zone: name,
  host: name,
  port: z.number().int().min(1).max(65_535),
});

/** A metadata node in the state of `root`. */
export type MetadataNodeEntry = Infer<typeof metadataNode>;
export const metadataNode = metadataAddress.extend({
  /** Identifies the log of the node, as reported at its first start; null before that. */
  incarnation: name.nullable(),
  /**
   * A `joining` node receives the log of every group and becomes a voter when it has them. A
   * `leaving` node stops voting in the same step.
   */
  state: z.enum(['voter', 'joining', 'leaving']),
  /** False keeps leaders away from the node, for example before maintenance. */
  mayLead: z.boolean(),
});

/** The answer to an intent: its effects as text. */
export interface MetadataIntentResult {
  readonly lines: readonly string[];
}

/** The members of a group, as one of its nodes sees them. */
export interface GroupMembership {
  readonly configurationIndex: number;
  readonly voters: readonly string[];
  readonly learners: readonly string[];
  /** True when the configuration is committed and not in the joint phase of a change. */
  readonly isSettled: boolean;
  /**
   * The log position of each member, and whether it answers the leader. Only the leader fills this
   * list.
   */
  readonly members: readonly {
    readonly nodeId: string;
    readonly matchIndex: number;
    /** The committed entries that it has not applied yet. */
    readonly applyLag: number;
    readonly isAlive: boolean;
  }[];
}
