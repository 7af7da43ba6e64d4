import { StoreError } from '@azimuth/common';
import type { MetadataBudget, ReplicaOrigin, VersionHead } from '@azimuth/records';

import type { CheckedStore } from '../../engine/checked-store';
import { ExpiringRecords } from '../expiring-records';
import type { Holder } from '../expiring-records';
import { recordKey, uploadSuffix } from '../record-keys';
import { isFromElsewhere, placeOf } from './version-order';
import type { KeyAddress } from './version-store';

/** A region that was cut off for longer may bring back what was deleted here meanwhile. */
export const OUTAGE_MS_MAX = 30 * 24 * 3_600_000;
/** For all accounts. A record and its place in a queue take about 350 bytes together. */
const DELETED_MAX = 4_000_000;
/** Anyone who may delete can invent version ids. These alone must not stop replication. */
const ABSENT_SHARE = 1 / 2;

interface Deletion {
  readonly versionId: string;
  /** Null when the version was not here. */
  readonly head: VersionHead | null;
  /** The account that the record counts against. A replica could name any, so not its owner. */
  readonly account: Holder;
}

/**
 * The versions of other regions that were deleted here by their id.
 *
 * A region sends a copy again when it did not get the answer, and that can be long after the first
 * copy. The version must then not come back. A deletion is forgotten after `OUTAGE_MS_MAX`, or when
 * later ones fill the share of its account. A replica that has been here for `OUTAGE_MS_MAX` leaves
 * no record when it is deleted, so the expiry of old versions costs nothing.
 *
 * A size quota never evicts these records. It refuses what could add more of them.
 */
export class DeletedReplicas {
  readonly #records: CheckedStore;
  readonly expiry: ExpiringRecords;

  constructor(records: CheckedStore, recordsMax = DELETED_MAX) {
    this.#records = records;
    this.expiry = new ExpiringRecords(records, { letter: 'r', recordsMax, lifeMs: OUTAGE_MS_MAX });
  }

  /**
   * Checks that the records take less than `share` of the budget.
   *
   * @throws StoreError INVALID_ARGUMENT with `detail.limit` and `detail.isQuota`
   */
  requireBudget(budget: MetadataBudget | undefined, share = 1): void {
    if (budget === undefined || this.expiry.sizeBytes(budget) < share * budget.bytes) return;
    const limit = 'replicas that were deleted in the last 30 days, by the quota';
    throw new StoreError('INVALID_ARGUMENT', { limit, isQuota: true });
  }

  /** Notes the deletion of a version. @throws as `requireBudget`, only if it was not here */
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
    this.#records.putRecord(key, head === null ? 0 : placeOf(head.replica ?? head));
    if (!isKnown) this.expiry.add(key, account, nowMs);
  }

  /** True when this version was deleted here, or a later one with the same id `null`. */
  has(at: KeyAddress, replica: ReplicaOrigin): boolean {
    const place = this.#records.getRecord(deletedKey(at, replica.versionId)) as number | null;
    return place !== null && (place === 0 || placeOf(replica) <= place);
  }
}

function deletedKey(at: KeyAddress, versionId: string): Buffer {
  return recordKey('r', at.address, uploadSuffix(versionId));
}
