import { StoreError } from '@azimuth/common';
import { INDEX_GROUPS_MAX } from '@azimuth/placement';
import { decodeRecord, indexSlotOfKey, sumAmounts } from '@azimuth/records';
import type {
  Amount,
  IndexCommands,
  MeteredUsage,
  RecoveryPoints,
  ReplicaOrigin,
  VersionAttributes,
} from '@azimuth/records';

import type { Counters } from '../counters';
import type { CheckedStore } from '../engine/checked-store';
import { chargeOf } from './metadata-charge';
import type { Payer } from './metadata-charge';
import { newMeter, readMeter, withBytes } from './meter';
import type { Meter } from './meter';
import { bucketBytes, plainKey, shareKey } from './record-keys';
import type { OwnedSlots } from './splits/owned-slots';

/** A bucket's usage counts in one index group, and whether its deletion is blocking writes. */
export interface BucketUsage {
  /** Identifies the bucket deletion attempt that blocks writes (`FenceBucket`); 0 if none does. */
  readonly fenceMark: number;
  /** Number of versions, including delete markers (V-17). */
  readonly versions: number;
  readonly uploads: number;
  readonly recoveryPoints: RecoveryPoints;
  /**
   * The latest sort timestamp of any version deleted by id. New versions must get a later one, or
   * they would not become current in a region that still has the deleted version (O2).
   */
  readonly deletedMs: number;
  /** The Raft group's latest split when usage was counted. The next one makes the counts stale. */
  readonly split: number;
  /** Byte count. Absent until `StartMeter`, so that all replicas count from the same log entry. */
  readonly meter?: Meter | undefined;
  /** Count and size of the deleted or overwritten versions that are kept for undelete. */
  readonly kept: Amount;
  /**
   * Versions are ordered by a timestamp that can be later than their creation time (O2). This is
   * the largest such gap, so a read as of time t can skip versions ordered after t + `leadMs`.
   */
  readonly leadMs: number;
  /** Latest removal time of a version no longer kept. Earlier point-in-time reads may miss it. */
  readonly forgottenMs: number;
  /** When a replicated or imported version last arrived. Only those can arrive out of order. */
  readonly replicaMs: number;
  /** Whose size quota pays for the bucket's metadata. While null, metadata is not counted. */
  readonly payer: Payer | null;
  readonly metadataBytes: number;
}

type UsageFields = [
  fenceMark: number,
  versions: number,
  uploads: number,
  recoveryPoints: RecoveryPoints,
  deletedMs: number,
  split: number,
  meter: Meter | null,
  keptVersions: number,
  keptBytes: number,
  leadMs: number,
  forgottenMs: number,
  replicaMs: number,
  payer?: Payer,
  metadataBytes?: number,
];
type Share = readonly [
  versions: number,
  uploads: number,
  bytes: number,
  keptVersions: number,
  keptBytes: number,
  metadataBytes?: number,
];

const NO_SHARE: Share = [0, 0, 0, 0, 0];
const NOTHING: Amount = { versions: 0, bytes: 0 };

const UNUSED: BucketUsage = {
  fenceMark: 0,
  versions: 0,
  uploads: 0,
  recoveryPoints: [],
  deletedMs: 0,
  split: 0,
  kept: NOTHING,
  leadMs: 0,
  forgottenMs: 0,
  replicaMs: 0,
  payer: null,
  metadataBytes: 0,
};
const REGIONS_MAX = 16;

interface UsageChange {
  readonly versions?: number;
  readonly uploads?: number;
  readonly bytes?: number;
  readonly kept?: Amount;
  /** The bucket's stored `leadMs` and `forgottenMs` are raised to these values, not added to. */
  readonly leadMs?: number;
  readonly forgottenMs?: number;
  /** Set if the added version was replicated from another region. */
  readonly replica?: ReplicaOrigin | undefined;
  readonly isImported?: true | undefined;
}

/**
 * Stores each bucket's usage counts, in total and per index slot (a hash partition of the keys).
 * When an index group splits, each half derives its new totals from the slots that it owns.
 */
export class BucketUsageStore {
  readonly #records: CheckedStore;
  readonly #counters: Counters;
  readonly #slots: OwnedSlots;
  /** Cache of the last record key, because one commit needs the same key three times. */
  #lastKey: { readonly bucketId: string; readonly key: Buffer } | null = null;
  /** Cache of the last usage, because most commands concern the same bucket as the one before. */
  #last: { readonly bucketId: string; readonly usage: BucketUsage } | null = null;

  constructor(records: CheckedStore, counters: Counters, slots: OwnedSlots) {
    this.#records = records;
    this.#counters = counters;
    this.#slots = slots;
  }

  read(bucketId: string): BucketUsage {
    if (this.#last?.bucketId === bucketId) return this.#last.usage;
    const content = this.#records.get(this.#keyOf(bucketId));
    const usage = content === null ? UNUSED : this.#divided(bucketId, decodeUsage(content));
    this.#last = { bucketId, usage };
    return usage;
  }

  /** If this index group has split since `usage` was stored, recounts it for the keys it owns. */
  #divided(bucketId: string, usage: BucketUsage): BucketUsage {
    const { split, isChild } = this.#slots;
    if (usage.split === split) return usage;
    const [versions, uploads, bytes, keptVersions, keptBytes, metadataBytes = 0] = Array.from(
      { length: INDEX_GROUPS_MAX },
      (_, slot) => slot,
    )
      .filter(
        (slot) =>
          usage.versions + usage.uploads + usage.kept.versions > 0 && this.#slots.owns(slot),
      )
      .map((slot) => this.#share(shareKey('N', bucketId, slot)))
      .reduce(addShares, NO_SHARE);
    const meter = usage.meter && {
      // After a Raft group split, daily usage and quota reservations stay with the parent.
      ...(isChild ? newMeter(false) : usage.meter),
      bytes,
      revision: usage.meter.revision + 1,
    };
    const kept = { versions: keptVersions, bytes: keptBytes };
    return { ...usage, versions, uploads, meter, split, kept, metadataBytes };
  }

  /** Stores the bucket's usage, recounted over the keys that this Raft group owns after a split. */
  settle(bucketId: string): void {
    this.#write(bucketId, this.read(bucketId));
  }

  /** Deletes a bucket's usage counters for an index slot that moved to another index group. */
  dropShare(key: Buffer): void {
    const [versions, , , keptVersions] = this.#share(key);
    this.#counters.versions -= versions + keptVersions;
    this.#records.delete(key);
  }

  #share(key: Buffer): Share {
    return (this.#records.getRecord(key) ?? NO_SHARE) as Share;
  }

  #writeShare(key: Buffer, share: Share): void {
    if (share.every((count) => count === 0)) this.#records.delete(key);
    else this.#records.putRecord(key, share);
  }

  /** Clears the cache. Call it when the store's content is replaced, such as by a snapshot. */
  reload(): void {
    this.#last = null;
  }

  /** Rejects writes to a bucket that is being deleted. @throws StoreError BUCKET_FENCED */
  checkOpen(bucketId: string): void {
    if (this.read(bucketId).fenceMark > 0) throw new StoreError('BUCKET_FENCED');
  }

  /**
   * Blocks or unblocks writes to a bucket that is being deleted. `mark` numbers the deletion
   * attempts, so that an earlier attempt cannot lift the block of a later one.
   */
  setFence(args: IndexCommands['FenceBucket']['args']): BucketUsage {
    const { bucketId, isFenced, mark } = args;
    const usage = this.read(bucketId);
    const opened = usage.fenceMark <= mark ? 0 : usage.fenceMark;
    const fenceMark = isFenced ? Math.max(usage.fenceMark, mark) : opened;
    const changed = { ...usage, fenceMark };
    this.#write(bucketId, changed);
    return changed;
  }

  metered(bucketId: string, nowMs: number): MeteredUsage {
    const usage = this.read(bucketId);
    const { versions, uploads, kept } = usage;
    const isCounting = usage.meter !== undefined;
    return { versions: versions + uploads, kept, isCounting, ...readMeter(meterOf(usage), nowMs) };
  }

  changeMeter(bucketId: string, change: (meter: Meter) => Meter): Meter {
    const usage = this.read(bucketId);
    const meter = change(meterOf(usage));
    this.#write(bucketId, { ...usage, meter });
    return meter;
  }

  add(
    { bucketId, key }: { readonly bucketId: string; readonly key: string },
    change: UsageChange,
    nowMs: number,
  ): void {
    const { versions = 0, uploads = 0, bytes = 0, kept = NOTHING } = change;
    // Read the total before updating the index slot's counts below. `read` may recompute it from
    // them, and the change would then be counted twice.
    const usage = this.read(bucketId);
    const ofSlot = shareKey('N', bucketId, indexSlotOfKey(bucketId, key));
    const share = addShares(this.#share(ofSlot), [
      versions,
      uploads,
      bytes,
      kept.versions,
      kept.bytes,
    ]);
    this.#writeShare(ofSlot, share);
    this.#counters.versions += versions + kept.versions;
    this.#write(bucketId, {
      fenceMark: usage.fenceMark,
      deletedMs: usage.deletedMs,
      split: usage.split,
      versions: usage.versions + versions,
      uploads: usage.uploads + uploads,
      recoveryPoints: withRecoveryPoint(validRecoveryPoints(usage, nowMs), change.replica),
      meter: usage.meter && withBytes(usage.meter, bytes, nowMs),
      kept: kept === NOTHING ? usage.kept : sumAmounts([usage.kept, kept]),
      leadMs: Math.max(usage.leadMs, change.leadMs ?? 0),
      // The bucket cannot be restored to a time before `forgottenMs`. Cap it at now, or a future
      // value would also block restores to times whose versions are all kept.
      forgottenMs: Math.min(nowMs, Math.max(usage.forgottenMs, change.forgottenMs ?? 0)),
      replicaMs: (change.replica ?? change.isImported) === undefined ? usage.replicaMs : nowMs,
      payer: usage.payer,
      metadataBytes: usage.metadataBytes,
    });
  }

  setPayer(bucketId: string, { account, scope }: Payer): void {
    const usage = this.read(bucketId);
    if (usage.payer?.scope !== scope)
      this.#write(bucketId, { ...usage, payer: { account, scope } });
  }

  /** Updates a bucket's metadata bytes as `count` records each change from `before` to `after`. */
  charge(
    { bucketId, key, address }: { bucketId: string; key: string; address: Buffer },
    before: Partial<VersionAttributes> | null,
    after: Partial<VersionAttributes> | null,
    count = 1,
  ): void {
    const usage = this.read(bucketId);
    if (usage.payer === null) return;
    const bytesOf = (record: typeof before) => (record === null ? 0 : chargeOf(address, record));
    const ofSlot = shareKey('N', bucketId, indexSlotOfKey(bucketId, key));
    const share = this.#share(ofSlot);
    // Keep the metadata byte count (`share[5]`) from going negative: a deleted record may predate
    // the quota, and so was never counted.
    const bytes = Math.max(count * (bytesOf(after) - bytesOf(before)), -(share[5] ?? 0));
    if (bytes === 0) return;
    this.#writeShare(ofSlot, addShares(share, [0, 0, 0, 0, 0, bytes]));
    this.#write(bucketId, { ...usage, metadataBytes: usage.metadataBytes + bytes });
  }

  noteDeletion(bucketId: string, orderTimeMs: number): void {
    const usage = this.read(bucketId);
    if (orderTimeMs > usage.deletedMs) this.#write(bucketId, { ...usage, deletedMs: orderTimeMs });
  }

  noteForgotten(bucketId: string, removedMs: number): void {
    const usage = this.read(bucketId);
    if (removedMs > usage.forgottenMs) this.#write(bucketId, { ...usage, forgottenMs: removedMs });
  }

  #write(bucketId: string, usage: BucketUsage): void {
    const fields: UsageFields = [
      usage.fenceMark,
      usage.versions,
      usage.uploads,
      usage.recoveryPoints,
      usage.deletedMs,
      this.#slots.split,
      usage.meter ?? null,
      usage.kept.versions,
      usage.kept.bytes,
      usage.leadMs,
      usage.forgottenMs,
      usage.replicaMs,
    ];
    if (usage.payer !== null) fields.push(usage.payer, usage.metadataBytes);
    this.#last = { bucketId, usage };
    this.#records.putRecord(this.#keyOf(bucketId), fields);
  }

  #keyOf(bucketId: string): Buffer {
    if (this.#lastKey?.bucketId !== bucketId) {
      this.#lastKey = { bucketId, key: plainKey('n', bucketBytes(bucketId)) };
    }
    return this.#lastKey.key;
  }
}

function addShares(a: Share, b: Share): Share {
  const sums = [a[0] + b[0], a[1] + b[1], a[2] + b[2], a[3] + b[3], a[4] + b[4]] as const;
  const metadataBytes = (a[5] ?? 0) + (b[5] ?? 0);
  // Omit a zero count, so that the record stays byte-identical on replicas that run release 1.0.
  return metadataBytes === 0 ? sums : [...sums, metadataBytes];
}

/**
 * Returns the time up to which each region's writes have been replicated here. Returns 0 for each
 * if our clock has stepped back behind the last replicated write (`replicaMs`): a time in the
 * future would claim that upcoming writes have already arrived.
 */
function validRecoveryPoints(
  { recoveryPoints, replicaMs }: BucketUsage,
  nowMs: number,
): RecoveryPoints {
  if (replicaMs <= nowMs) return recoveryPoints;
  return recoveryPoints.map(([region, , revokedMs]) => [region, 0, Math.min(revokedMs, nowMs)]);
}

function withRecoveryPoint(
  points: RecoveryPoints,
  replica: ReplicaOrigin | undefined,
): RecoveryPoints {
  if (replica?.completeMs === undefined) return points;
  const { region, completeMs, revokedMs = 0 } = replica;
  const [, oldCompleteMs = 0, oldRevokedMs = 0] = points.find(([name]) => name === region) ?? [];
  const latest = [
    region,
    Math.max(oldCompleteMs, completeMs),
    Math.max(oldRevokedMs, revokedMs),
  ] as const;
  return [...points.filter(([name]) => name !== region), latest].slice(-REGIONS_MAX);
}

function meterOf({ meter, versions, uploads }: BucketUsage): Meter {
  return meter ?? newMeter(versions + uploads === 0);
}

export function decodeUsage(content: Buffer): BucketUsage {
  const fields = decodeRecord(content) as UsageFields;
  const [fenceMark, versions, uploads, recoveryPoints, deletedMs, split, meter] = fields;
  return {
    fenceMark,
    versions,
    uploads,
    recoveryPoints,
    deletedMs,
    split,
    meter: meter ?? undefined,
    kept: { versions: fields[7], bytes: fields[8] },
    leadMs: fields[9],
    forgottenMs: fields[10],
    replicaMs: fields[11],
    payer: fields[12] ?? null,
    metadataBytes: fields[13] ?? 0,
  };
}
