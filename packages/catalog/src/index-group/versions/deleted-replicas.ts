import { StoreError } from '@azimuth/common';
import type { MetadataBudget, ReplicaOrigin, VersionHead } from '@azimuth/records';

import type { CheckedStore } from '../../engine/checked-store';
import { ExpiringRecords } from '../expiring-records';
import type { Holder } from '../expiring-records';
import { recordKey, uploadSuffix } from '../record-keys';
import { isFromElsewhere, positionOf } from './version-order';
import type { KeyAddress } from './version-store';

/** Longest replication outage for which tombstones keep deleted replicas from reappearing. */
export const OUTAGE_MS_MAX = 30 * 24 * 3_600_000;
/** Maximum tombstones of deleted replicated versions, over all accounts. About 350 bytes each. */
const DELETED_MAX = 4_000_000;
/**
 * Deleting a version that is absent here leaves a tombstone, in case its replica arrives later, but
 * only while tombstones use less than this fraction of the metadata quota. Otherwise deletes of
 * made-up ids could exhaust the quota, and block incoming replication.
 */
const ABSENT_SHARE = 1 / 2;

interface Deletion {
  readonly versionId: string;
  /** The deleted version's metadata; null if this region did not have the version. */
  readonly head: VersionHead | null;
  /**
   * Whose quota pays for the tombstone. Never the version's owner: a remote region can forge it.
   */
  readonly account: Holder;
}

/**
 * Tombstones for replicated versions that were deleted here by id. A region resends a copy if it
 * got no response, possibly much later, and that must not resurrect the version.
 *
 * Resends are expected for up to `OUTAGE_MS_MAX`. So a tombstone expires after that time, and a
 * version that arrived longer ago needs none. An account with too many tombstones loses its oldest.
 * But if they fill its metadata size quota, they stay, and requests that could add more fail.
 */
export class DeletedReplicas {
  readonly #records: CheckedStore;
  readonly expiry: ExpiringRecords;

  constructor(records: CheckedStore, recordsMax = DELETED_MAX) {
    this.#records = records;
    this.expiry = new ExpiringRecords(records, { letter: 'r', recordsMax, lifeMs: OUTAGE_MS_MAX });
  }

  /**
   * Checks that the tombstones of deleted replicated versions use under `share * budget.bytes`.
   * @throws StoreError INVALID_ARGUMENT with `detail.limit` and `detail.isQuota`
   */
  requireBudget(budget: MetadataBudget | undefined, share = 1): void {
    if (budget === undefined || this.expiry.sizeBytes(budget) < share * budget.bytes) return;
    const limit = 'replicas that were deleted in the last 30 days, by the quota';
    throw new StoreError('INVALID_ARGUMENT', { limit, isQuota: true });
  }

  /**
   * Stores a tombstone if another region may still send a copy of the deleted version. The metadata
   * quota (`budget`) applies only if we do not have the version (`head` is null): deleting a stored
   * version frees space, and must work even over quota.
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

  /** True if this region has deleted `replica`'s version, or a newer one that reused its id. */
  has(at: KeyAddress, replica: ReplicaOrigin): boolean {
    const position = this.#records.getRecord(deletedKey(at, replica.versionId)) as number | null;
    return position !== null && (position === 0 || positionOf(replica) <= position);
  }
}

function deletedKey(at: KeyAddress, versionId: string): Buffer {
  return recordKey('r', at.address, uploadSuffix(versionId));
}
