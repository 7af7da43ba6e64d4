import { StoreError } from '@azimuth/common';
import type { MetadataBudget, ReplicaOrigin, VersionHead } from '@azimuth/records';

import type { CheckedStore } from '../../engine/checked-store';
import { ExpiringRecords } from '../expiring-records';
import type { Holder } from '../expiring-records';
import { recordKey, uploadSuffix } from '../record-keys';
import { isFromElsewhere, positionOf } from './version-order';
import type { KeyAddress } from './version-store';

/** How long deletes of replicated versions are remembered. A copy resent later undoes them. */
export const OUTAGE_MS_MAX = 30 * 24 * 3_600_000;
/** Maximum replica tombstones over all accounts. Each takes about 350 bytes with its expiry. */
const DELETED_MAX = 4_000_000;
/**
 * Fraction of a metadata quota up to which deleting an absent version may add a tombstone. A full
 * quota rejects incoming replication, which deletes of made-up ids must not cause.
 */
const ABSENT_SHARE = 1 / 2;

interface Deletion {
  readonly versionId: string;
  /** The deleted version's head; null if this region did not have the version. */
  readonly head: VersionHead | null;
  /** The account charged for the tombstone. Not the version's owner, which its sender can forge. */
  readonly account: Holder;
}

/**
 * Tombstones for replicated versions that were deleted here by id.
 *
 * A region resends a copy if it got no response, possibly much later, and that must not resurrect
 * the version. A tombstone is evicted after `OUTAGE_MS_MAX`, or when newer ones fill its account's
 * share. A replica older than `OUTAGE_MS_MAX` leaves none, so expiring old versions costs nothing.
 *
 * A size quota never evicts these tombstones. It rejects requests that could add more.
 */
export class DeletedReplicas {
  readonly #records: CheckedStore;
  readonly expiry: ExpiringRecords;

  constructor(records: CheckedStore, recordsMax = DELETED_MAX) {
    this.#records = records;
    this.expiry = new ExpiringRecords(records, { letter: 'r', recordsMax, lifeMs: OUTAGE_MS_MAX });
  }

  /**
   * Checks that the tombstones take less than the fraction `share` of a metadata quota.
   * @throws StoreError INVALID_ARGUMENT with `detail.limit` and `detail.isQuota`
   */
  requireBudget(budget: MetadataBudget | undefined, share = 1): void {
    if (budget === undefined || this.expiry.sizeBytes(budget) < share * budget.bytes) return;
    const limit = 'replicas that were deleted in the last 30 days, by the quota';
    throw new StoreError('INVALID_ARGUMENT', { limit, isQuota: true });
  }

  /**
   * Records a version's deletion if another region may still send a copy of it. The quota `budget`
   * is enforced only if the version was absent, so that stored data can always be deleted.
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

  /** True when this version was deleted here, or a later one with the same id `null`. */
  has(at: KeyAddress, replica: ReplicaOrigin): boolean {
    const position = this.#records.getRecord(deletedKey(at, replica.versionId)) as number | null;
    return position !== null && (position === 0 || positionOf(replica) <= position);
  }
}

function deletedKey(at: KeyAddress, versionId: string): Buffer {
  return recordKey('r', at.address, uploadSuffix(versionId));
}
