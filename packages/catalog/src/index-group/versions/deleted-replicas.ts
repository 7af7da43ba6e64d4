import { StoreError } from '@azimuth/common';
import type { MetadataBudget, ReplicaOrigin, VersionHead } from '@azimuth/records';

import type { CheckedStore } from '../../engine/checked-store';
import { ExpiringRecords } from '../expiring-records';
import type { Holder } from '../expiring-records';
import { recordKey, uploadSuffix } from '../record-keys';
import { isFromElsewhere, positionOf } from './version-order';
import type { KeyAddress } from './version-store';

/** Lifetime of a deleted replica's tombstone. After it, a resent copy recreates the version. */
export const OUTAGE_MS_MAX = 30 * 24 * 3_600_000;
/** Maximum tombstones of deleted replicated versions, over all accounts. About 350 bytes each. */
const DELETED_MAX = 4_000_000;
/**
 * Deleting a nonexistent version adds a tombstone only while tombstones use less than this fraction
 * of the metadata quota. Otherwise made-up ids could fill it, and block incoming replication.
 */
const ABSENT_SHARE = 1 / 2;

interface Deletion {
  readonly versionId: string;
  /** The deleted version's metadata; null if this region did not have the version. */
  readonly head: VersionHead | null;
  /** Who is charged for the tombstone. Not the version's owner, which a remote region can forge. */
  readonly account: Holder;
}

/**
 * Tombstones for replicated versions that were deleted here by id. A region resends a copy if it
 * got no response, possibly much later, and that must not resurrect the version.
 *
 * A tombstone is evicted after `OUTAGE_MS_MAX`, or when its account has too many newer ones.
 * Deleting a version that arrived more than `OUTAGE_MS_MAX` ago creates no tombstone. A full size
 * quota evicts no tombstones; requests that could add more are rejected instead.
 */
export class DeletedReplicas {
  readonly #records: CheckedStore;
  readonly expiry: ExpiringRecords;

  constructor(records: CheckedStore, recordsMax = DELETED_MAX) {
    this.#records = records;
    this.expiry = new ExpiringRecords(records, { letter: 'r', recordsMax, lifeMs: OUTAGE_MS_MAX });
  }

  /**
   * Checks that tombstones of deleted replicas use less than `share` of the quota `budget`.
   * @throws StoreError INVALID_ARGUMENT with `detail.limit` and `detail.isQuota`
   */
  requireBudget(budget: MetadataBudget | undefined, share = 1): void {
    if (budget === undefined || this.expiry.sizeBytes(budget) < share * budget.bytes) return;
    const limit = 'replicas that were deleted in the last 30 days, by the quota';
    throw new StoreError('INVALID_ARGUMENT', { limit, isQuota: true });
  }

  /**
   * Stores a tombstone if another region may still send a copy of the deleted version. The metadata
   * quota (`budget`) is enforced only if the version is absent, so that it never blocks freeing
   * data.
   */
  add(
    at: KeyAddress,
    { versionId, head, account }: Deletion,
    nowMs: number,
    budget?: MetadataBudget,
  ): void {
    const isPossible =
      head === null
        ? // Its first copy can still be on its way.
          isFromElsewhere(versionId, at.bucketId, nowMs - OUTAGE_MS_MAX)
        : (head.replica?.receivedMs ?? 0) > nowMs - OUTAGE_MS_MAX;
    if (!isPossible) return;
    const key = deletedKey(at, versionId);
    const isKnown = this.#records.get(key) !== null;
    if (head === null && !isKnown) this.requireBudget(budget, ABSENT_SHARE);
    this.#records.putRecord(key, head === null ? 0 : positionOf(head.replica ?? head));
    if (!isKnown) this.expiry.add(key, account, nowMs);
  }

  /** True if this region has deleted the incoming version, or a newer one with its id (`null`). */
  has(at: KeyAddress, replica: ReplicaOrigin): boolean {
    const position = this.#records.getRecord(deletedKey(at, replica.versionId)) as number | null;
    return position !== null && (position === 0 || positionOf(replica) <= position);
  }
}

function deletedKey(at: KeyAddress, versionId: string): Buffer {
  return recordKey('r', at.address, uploadSuffix(versionId));
}
