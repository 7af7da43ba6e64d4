import type { BlobRef } from './object-records';

interface OutboxTraits {
  /** Prefix of this work queue's entry ids and keys. It is persisted: never change or reuse it. */
  readonly letter: string;
  /**
   * True if this work queue holds at most one entry per blob. Queuing the blob again then merges
   * into that entry, and the entry is dropped when the blob is no longer referenced.
   */
  readonly isOncePerBlob: boolean;
  /** This queue's label in `azimuth status`, such as "to repair". */
  readonly todo: string;
}

/**
 * The kinds of background work that commits put into an outbox, a durable work queue. Entries are
 * done in any order, each is retried on its own, and none may be dropped.
 *
 * To add a kind, append it here, append its counter to `COUNTER_NAMES`, and give the curator a
 * task. Never reorder the kinds: the state machine writes in this order, and replicas compare their
 * sequences of writes to detect divergence.
 */
export const OUTBOX_KINDS = {
  /** Rebuild a blob's missing shards. */
  repair: { letter: 'r', isOncePerBlob: true, todo: 'to repair' },
  /** Rewrite with full redundancy a blob stored during an outage. No scan recreates this entry. */
  restripe: { letter: 's', isOncePerBlob: true, todo: 'to re-stripe' },
  /** Delete the blob after a grace period, if nothing references it. */
  garbage: { letter: 'g', isOncePerBlob: false, todo: 'to delete' },
} as const satisfies Readonly<Record<string, OutboxTraits>>;

export type OutboxKind = keyof typeof OUTBOX_KINDS;

export const OUTBOX_KIND_NAMES = Object.keys(OUTBOX_KINDS) as readonly OutboxKind[];

/** Background work for a blob, queued atomically with a commit and done at least once. */
export interface OutboxEntry {
  readonly id: string;
  readonly kind: OutboxKind;
  readonly blob: BlobRef;
  /** The shards to repair. Empty if the entry is for the whole blob. */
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
