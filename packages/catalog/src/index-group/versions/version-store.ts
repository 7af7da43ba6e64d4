import { assert, required, StoreError } from '@azimuth/common';
import { isVersionId } from '@azimuth/records';
import type { VersionHead } from '@azimuth/records';

import type { CheckedStore } from '../../engine/checked-store';
import { decodeVersion, encodeVersion } from '../record-codec';
import type { StoredVersion } from '../record-codec';
import { invertedSequence, recordKey, uploadSuffix } from '../record-keys';
import { CopyCounts } from './copy-counts';
import { LockedKeys } from './locked-keys';
import { TieringIndex } from './tiering-index';
import { NULL_VERSION_ID } from './version-id';
import { HALF_POSITION, isForeignId, isOlderId, possibleSequences } from './version-order';
import { VersionSkipList } from './version-skip-list';

/** A lookup among a key's versions walks this many one by one before it uses the skip list. */
const PASSED_BEFORE_SKIP_LIST = 8;
/** A search fails after walking this many versions. The skip list makes that a 2^-47 chance. */
const PASSED_MAX = 512;

/** Identifies an S3 object. `address` is its encoding, shared by the KV keys of its records. */
export interface KeyAddress {
  readonly bucketId: string;
  readonly key: string;
  readonly address: Buffer;
}

/** Called when a version is added (`before` is null), changed, or removed (`after` is null). */
type HeadListener = (at: KeyAddress, before: VersionHead | null, after: VersionHead | null) => void;

/**
 * The versions of a key.
 *
 * K1 The current version, even a delete marker, is stored under the prefix `k`, all others under
 *    `v`. A listing therefore reads one record for each key, however many versions there are.
 * K2 The versions of a key are a doubly linked list, newest first. Each change therefore needs a
 *    fixed number of point reads, and no range read. A version replicated out of order finds its
 *    position by a skip list, with a few hundred reads at most.
 * K3 At most one version has the id `null`, and the current version links to it (V-5, V-7).
 * K4 Versions change only through `insert`, `replaceHead` and `remove`, which keep all derived
 *    counters and secondary indexes exact.
 */
export class VersionStore {
  readonly #records: CheckedStore;
  readonly copies: CopyCounts;
  readonly tiering: TieringIndex;
  readonly lockedKeys: LockedKeys;
  readonly #skipList: VersionSkipList;
  readonly #onChange: HeadListener | undefined;

  constructor(records: CheckedStore, onChange?: HeadListener) {
    this.#onChange = onChange;
    this.#records = records;
    this.copies = new CopyCounts(records);
    this.tiering = new TieringIndex(records);
    this.lockedKeys = new LockedKeys(records);
    this.#skipList = new VersionSkipList(records);
  }

  current(at: KeyAddress): StoredVersion | null {
    const content = this.#records.get(recordKey('k', at.address));
    return content === null ? null : decodeVersion(at.key, content);
  }

  find(at: KeyAddress, versionId: string): StoredVersion | null {
    const current = this.current(at);
    if (current === null || current.head.versionId === versionId) return current;
    for (const sequence of possibleSequences(versionId, current)) {
      const found = this.#older(at, sequence);
      if (found?.head.versionId === versionId) return found;
    }
    if (!isVersionId(versionId)) return null;
    const sequence = this.#records.getRecord(idKey(at.address, versionId)) as number | null;
    return sequence === null ? null : this.#older(at, sequence);
  }

  findOrCurrent(at: KeyAddress, versionId: string | null): StoredVersion | null {
    return versionId === null ? this.current(at) : this.find(at, versionId);
  }

  /** Returns the id of the version that an upload became; null when there is none. */
  idOfUpload({ address }: KeyAddress, uploadId: string): string | null {
    return this.#records.get(uploadKey(address, uploadId))?.toString() ?? null;
  }

  /** Returns the next newer version; null for the current one. */
  successor(at: KeyAddress, { newerSequence }: StoredVersion): StoredVersion | null {
    return newerSequence === 0 ? null : (this.#older(at, newerSequence) ?? this.current(at));
  }

  /**
   * Picks the sequence number that orders a replicated version among its key's versions. `middle`
   * is the preferred number. Versions from different regions may prefer the same one, and then get
   * numbers around it, in version id order (O3 in version-order.ts). Null if none is free.
   * @throws StoreError PRECONDITION_FAILED if the search must walk past too many newer versions
   */
  freeSequence(at: KeyAddress, middle: number, versionId: string): number | null {
    let above = middle + HALF_POSITION;
    let below = middle - HALF_POSITION;
    let version = this.newestBefore(at, above);
    while (version !== null && version.head.sequence > middle - HALF_POSITION) {
      const { head } = version;
      if (isOlderId(versionId, head.versionId)) above = Math.min(above, head.sequence);
      else below = Math.max(below, head.sequence);
      version = this.predecessor(at, version);
    }
    if (middle > below && middle < above) return middle;
    const sequence = Math.floor((above + below) / 2);
    return sequence > below ? sequence : null;
  }

  /** Returns the key's newest version whose sequence is below `sequence`. */
  newestBefore(at: KeyAddress, sequence: number): StoredVersion | null {
    const current = this.current(at);
    if (current === null || current.head.sequence < sequence) return current;
    return this.predecessor(at, this.#newerThan(at, current, sequence - 1));
  }

  /** Inserts a version in order among those of its key. `previous` is the newest one so far. */
  insert(at: KeyAddress, previous: StoredVersion | null, head: VersionHead): void {
    if (previous !== null && previous.head.sequence > head.sequence) {
      this.#insertOlder(at, previous, head);
    } else {
      this.#insertCurrent(at, previous, head);
    }
    if (previous !== null) this.#skipList.add(at, head.sequence);
    this.#track(at, null, head);
  }

  #insertCurrent(at: KeyAddress, previous: StoredVersion | null, head: VersionHead): void {
    const isNull = head.versionId === NULL_VERSION_ID;
    assert(!isNull || (previous?.nullSequence ?? 0) === 0, 'a second null version (K3)');
    if (previous !== null) {
      this.#putOlder(at, { ...previous, newerSequence: head.sequence, nullSequence: 0 });
    }
    this.#putCurrent(at, {
      head,
      olderSequence: previous?.head.sequence ?? 0,
      newerSequence: 0,
      nullSequence: isNull ? head.sequence : (previous?.nullSequence ?? 0),
    });
  }

  #insertOlder(at: KeyAddress, current: StoredVersion, head: VersionHead): void {
    const newer = this.#newerThan(at, current, head.sequence);
    const older = this.predecessor(at, newer);
    if (older !== null) this.#putOlder(at, { ...older, newerSequence: head.sequence });
    const links = { olderSequence: newer.olderSequence, newerSequence: newer.head.sequence };
    this.#putOlder(at, { head, ...links, nullSequence: 0 });
    const isNull = head.versionId === NULL_VERSION_ID;
    const nullSequence = isNull ? head.sequence : current.nullSequence;
    const isBelowCurrent = newer.newerSequence === 0;
    if (!isBelowCurrent) this.#putOlder(at, { ...newer, olderSequence: head.sequence });
    const olderSequence = isBelowCurrent ? head.sequence : current.olderSequence;
    if (isBelowCurrent || isNull) this.#putCurrent(at, { ...current, olderSequence, nullSequence });
  }

  /** Walks back from `current` to the oldest version with a sequence number above `sequence`. */
  #newerThan(at: KeyAddress, current: StoredVersion, sequence: number): StoredVersion {
    let newer = current;
    for (let passed = 1; passed <= PASSED_MAX; passed += 1) {
      const older = this.predecessor(at, newer);
      if (older === null || older.head.sequence <= sequence) return newer;
      newer = older;
      if (passed !== PASSED_BEFORE_SKIP_LIST) continue;
      const indexed = this.#skipList.above(at, sequence);
      if (indexed < newer.head.sequence) newer = required(this.#older(at, indexed), 'landmark');
    }
    const condition = 'replica: too many versions are newer';
    throw new StoreError('PRECONDITION_FAILED', { condition });
  }

  /** Returns the next older version; null for the oldest. */
  predecessor(at: KeyAddress, { olderSequence }: StoredVersion): StoredVersion | null {
    return olderSequence === 0 ? null : required(this.#older(at, olderSequence), 'older version');
  }

  /** Replaces a stored version's metadata. Its id and sequence number must stay the same. */
  replaceHead(at: KeyAddress, version: StoredVersion, head: VersionHead): void {
    assert(head.sequence === version.head.sequence, 'the head of another version');
    assert(head.versionId === version.head.versionId, 'the head of another version');
    const replaced = { ...version, head };
    if (version.newerSequence === 0) this.#putCurrent(at, replaced);
    else this.#putOlder(at, replaced);
    this.#track(at, version.head, head);
  }

  /** Removes a stored version. If it was current, the next older one becomes current. */
  remove(at: KeyAddress, version: StoredVersion): void {
    const current = required(this.current(at), 'current version');
    this.#skipList.remove(at, version.head.sequence);
    const isNull = version.head.versionId === NULL_VERSION_ID;
    const nullSequence = isNull ? 0 : current.nullSequence;
    if (version.head.sequence === current.head.sequence) {
      this.#removeCurrent(at, current, nullSequence);
    } else {
      this.#removeOlder(at, version, { ...current, nullSequence });
    }
    this.#track(at, version.head, null);
  }

  #removeCurrent(at: KeyAddress, current: StoredVersion, nullSequence: number): void {
    if (current.olderSequence === 0) {
      this.#records.delete(recordKey('k', at.address));
      return;
    }
    const older = required(this.#older(at, current.olderSequence), 'older version');
    this.#records.delete(olderKey(at, older.head.sequence));
    this.#putCurrent(at, { ...older, newerSequence: 0, nullSequence });
  }

  #removeOlder(at: KeyAddress, version: StoredVersion, current: StoredVersion): void {
    const { olderSequence, newerSequence } = version;
    this.#records.delete(olderKey(at, version.head.sequence));
    if (newerSequence === current.head.sequence) {
      this.#putCurrent(at, { ...current, olderSequence });
    } else {
      this.#putCurrent(at, current);
      const newer = required(this.#older(at, newerSequence), 'newer version');
      this.#putOlder(at, { ...newer, olderSequence });
    }
    if (olderSequence !== 0) {
      const older = required(this.#older(at, olderSequence), 'older version');
      this.#putOlder(at, { ...older, newerSequence });
    }
  }

  #track(at: KeyAddress, before: VersionHead | null, after: VersionHead | null): void {
    const { bucketId, address } = at;
    this.#onChange?.(at, before, after);
    this.copies.change(bucketId, before, after);
    this.tiering.change(bucketId, before, after);
    this.lockedKeys.change(address, before, after);
    if (before === null && after?.uploadId !== undefined)
      this.#records.put(uploadKey(address, after.uploadId), Buffer.from(after.versionId));
    if (after === null && before?.uploadId !== undefined)
      this.#records.delete(uploadKey(address, before.uploadId));
    if (before === null && needsIdRecord(after))
      this.#records.putRecord(idKey(address, after.versionId), after.sequence);
    if (after === null && needsIdRecord(before))
      this.#records.delete(idKey(address, before.versionId));
  }

  #older(at: KeyAddress, sequence: number): StoredVersion | null {
    const content = this.#records.get(olderKey(at, sequence));
    return content === null ? null : decodeVersion(at.key, content);
  }

  #putCurrent(at: KeyAddress, version: StoredVersion): void {
    this.#records.put(recordKey('k', at.address), encodeVersion(version));
  }

  #putOlder(at: KeyAddress, version: StoredVersion): void {
    this.#records.put(olderKey(at, version.head.sequence), encodeVersion(version));
  }
}

/**
 * True if the version id was made by another S3 product. Unlike ours, it does not encode the
 * version's sort position, so an extra record must map the id to the version.
 */
function needsIdRecord(head: VersionHead | null): head is VersionHead {
  if (head === null || head.versionId === NULL_VERSION_ID) return false;
  return head.isImported === true || (head.replica !== undefined && isForeignId(head.versionId));
}

function idKey(address: Buffer, versionId: string): Buffer {
  return recordKey('I', address, uploadSuffix(versionId));
}

function uploadKey(address: Buffer, uploadId: string): Buffer {
  return recordKey('V', address, uploadSuffix(uploadId));
}

function olderKey(at: KeyAddress, sequence: number): Buffer {
  return recordKey('v', at.address, invertedSequence(sequence));
}
