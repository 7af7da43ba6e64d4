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
   * Rebuild the shards `shardIndexes`. If this entry were lost, they would stay missing until the
   * placement group's next consistency check.
   */
  repair: { letter: 'r', isOncePerBlob: true, todo: 'to repair' },
  /**
   * Rewrite with full redundancy a blob that was stored during an outage. If this entry were lost,
   * the blob would keep its reduced redundancy forever.
   */
  restripe: { letter: 's', isOncePerBlob: true, todo: 'to re-stripe' },
  /**
   * Delete the blob after the curator's grace period, if nothing references it. A lost entry leaves
   * an orphan, which the curator deletes a day later.
   */
  garbage: { letter: 'g', isOncePerBlob: false, todo: 'to delete' },
} as const satisfies Readonly<Record<string, OutboxTraits>>;

export type OutboxKind = keyof typeof OUTBOX_KINDS;

export const OUTBOX_KIND_NAMES = Object.keys(OUTBOX_KINDS) as readonly OutboxKind[];

/** Background work for a blob, queued atomically with a commit and done at least once. */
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

/** Builds an `OutboxEntryCounts` by calling `count` for each of its fields. */
export function countOutboxEntries(
  count: (name: keyof OutboxEntryCounts) => number,
): OutboxEntryCounts {
  const names = OUTBOX_KIND_NAMES.map((kind) => `${kind}Entries` as const);
  return Object.fromEntries(names.map((name) => [name, count(name)])) as OutboxEntryCounts;
}
