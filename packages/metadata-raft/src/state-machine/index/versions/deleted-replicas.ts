import type { ReplicaOrigin, VersionHead } from '@azimuth/records';

import type { CheckedStore } from '../../engine/checked-store';
import { ExpiringRecords } from '../expiring-records';
import { recordKey, uploadSuffix } from '../record-keys';
import { isFromElsewhere, placeOf } from './version-order';
import type { KeyAddress } from './version-store';

/** A region that was cut off for longer may bring back what was deleted here meanwhile. */
export const OUTAGE_MS_MAX = 30 * 24 * 3_600_000;
/** For all accounts. A record and its place in a queue take about 350 bytes together. */
const DELETED_MAX = 4_000_000;

interface Deletion {
  readonly versionId: string;
  /** Null when the version was not here. */
  readonly head: VersionHead | null;
  /** The account that the record counts against. A replica could name any, so not its owner. */
  readonly account: string;
}

/**
 * The versions of other regions that were deleted here by their id.
 *
 * A region sends a copy again when it did not get the answer, and that can be long after the first
 * copy. The version must then not come back. A deletion is forgotten after `OUTAGE_MS_MAX`, or when
 * later ones fill the share of its account. A replica that has been here for `OUTAGE_MS_MAX` leaves
 * no record when it is deleted, so the expiry of old versions costs nothing.
 */
export class DeletedReplicas {
  readonly #records: CheckedStore;
  readonly expiry: ExpiringRecords;

  constructor(records: CheckedStore, recordsMax = DELETED_MAX) {
    this.#records = records;
    this.expiry = new ExpiringRecords(records, { letter: 'r', recordsMax, lifeMs: OUTAGE_MS_MAX });
  }

  /** Notes the deletion of a version. */
  add(at: KeyAddress, { versionId, head, account }: Deletion, nowMs: number): void {
    const isPossible =
      head === null
        ? // Its first copy can still be on its way.
          isFromElsewhere(versionId, at.bucketId, nowMs - OUTAGE_MS_MAX)
        : (head.replica?.receivedMs ?? 0) > nowMs - OUTAGE_MS_MAX;
    if (!isPossible) return;
    const key = deletedKey(at, versionId);
    const isKnown = this.#records.get(key) !== null;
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
