import type { BlobRef } from './object-records';

interface OutboxTraits {
  /** First character of the ids and of the stored keys. It is stored, so never change or reuse it. */
  readonly letter: string;
  /**
   * True when a blob has at most one entry of this kind. Another report then extends the entry, and
   * the entry ends when the blob becomes garbage.
   */
  readonly isOncePerBlob: boolean;
  /** What `azimuth status` prints after the number of blobs. */
  readonly todo: string;
}

/**
 * The kinds of work that follow from commits. An outbox is a work queue and not a log: entries are
 * done out of order, each is retried on its own, and none may be dropped. Changes to versions that
 * others want to follow belong into the event log.
 *
 * To add a kind, append it here, append its counter to `COUNTER_NAMES`, and give the curator a
 * task. Keep the order: replicas compare their changes in the order in which they make them.
 */
export const OUTBOX_KINDS = {
  /**
   * Rebuild `shardIndexes`. A lost entry leaves a blob with missing shards until the next listing
   * of its group.
   */
  repair: { letter: 'r', isOncePerBlob: true, todo: 'to repair' },
  /** Copy the blob into a normal placement group. A lost entry would leave it reduced forever. */
  restripe: { letter: 's', isOncePerBlob: true, todo: 'to re-stripe' },
  /**
   * Delete the blob after the curator's grace period, if nothing references it. A lost entry leaves
   * an orphan, which the curator deletes a day later.
   */
  garbage: { letter: 'g', isOncePerBlob: false, todo: 'to delete' },
} as const satisfies Readonly<Record<string, OutboxTraits>>;

export type OutboxKind = keyof typeof OUTBOX_KINDS;

export const OUTBOX_KIND_NAMES = Object.keys(OUTBOX_KINDS) as readonly OutboxKind[];

/**
 * Work for a blob. It is written in the same apply as the commit, done at least once, and then
 * acknowledged by id.
 */
export interface OutboxEntry {
  readonly id: string;
  readonly kind: OutboxKind;
  readonly blob: BlobRef;
  /** Empty when the work concerns the whole blob. */
  readonly shardIndexes: readonly number[];
  readonly createdMs: number;
}

/** The number of entries of each kind, as `repairEntries` and so on. */
export type OutboxEntryCounts = Readonly<Record<`${OutboxKind}Entries`, number>>;

/** Makes the counts of all kinds, for example a sum over the index groups. */
export function countOutboxEntries(
  count: (name: keyof OutboxEntryCounts) => number,
): OutboxEntryCounts {
  const names = OUTBOX_KIND_NAMES.map((kind) => `${kind}Entries` as const);
  return Object.fromEntries(names.map((name) => [name, count(name)])) as OutboxEntryCounts;
}
