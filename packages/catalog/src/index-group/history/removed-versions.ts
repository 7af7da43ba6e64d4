import { decodeRecord, KEYS_PER_COMMAND_MAX, plainAttributes } from '@azimuth/records';
import type { IndexQueries, RemovedVersionId, Tracking, VersionHead } from '@azimuth/records';
import { DAY_MS } from '@azimuth/s3-protocol';

import type { CommandContext } from '../../command-context';
import type { CheckedStore } from '../../engine/checked-store';
import type { BucketUsageStore } from '../bucket-usage';
import { ExpiringRecords } from '../expiring-records';
import { decodeVersion, encodeVersion } from '../record-codec';
import type { StoredVersion } from '../record-codec';
import {
  BUCKET_ID_BYTES,
  bucketBytes,
  invertedSequence,
  keyBytesOf,
  pastAddress,
  pastPrefix,
  plainKey,
  recordKey,
  sequenceOf,
} from '../record-keys';
import type { LockedKeys } from '../versions/locked-keys';
import { bodyIdOf } from '../versions/version-bodies';
import { createdMsOf } from '../versions/version-order';
import type { KeyAddress } from '../versions/version-store';

const TOMBSTONE_LIFE_MS = 30 * DAY_MS;
/** Maximum tombstones of deleted versions, over all accounts. Each takes about 350 bytes. */
const TOMBSTONES_MAX = 2_000_000;
const TIME_BYTES = 6;
const BUCKETS_PER_QUERY = 100;
const NO_CONTENT = Buffer.alloc(0);

/** A deleted or overwritten version, retained for point-in-time reads. */
export interface RemovedVersion {
  readonly head: VersionHead;
  /** Sequence of the key's next older version at the time of removal; 0 if there was none. */
  readonly olderSequence: number;
  /** Raft log index of the removal. It makes this record's key unique. */
  readonly serial: number;
  readonly removedMs: number;
  /** True while the version can still be recovered. False for a tombstone, which has no data. */
  readonly isKept: boolean;
  readonly account: string;
  /** If a point-in-time restore removed the version, when that restore began; otherwise null. */
  readonly rewindMs: number | null;
}

type Fields = [number, boolean, string, number | null, Uint8Array];

/**
 * The versions that were removed from buckets with versioning or a recovery window (the period in
 * which deletions can be undone).
 *
 * W1 During the window, a version keeps its metadata, data and KMS key, and counts as usage.
 * W2 Afterwards, a tombstone tells only when the version existed. So a point-in-time read of that
 *    period gets an error and not the version before it.
 * W3 Tombstones expire. The bucket then remembers up to which time its history is incomplete, and
 *    cannot be rewound to before that time.
 * W4 No size quota evicts the tombstone of a version that an operator purged within its window.
 *    Otherwise a flood of deletes could force it out, and so block a rewind within the window (W3).
 */
export class RemovedVersions {
  readonly #records: CheckedStore;
  readonly #usage: BucketUsageStore;
  readonly #lockedKeys: LockedKeys;
  readonly expiry: ExpiringRecords;

  constructor(records: CheckedStore, usage: BucketUsageStore, lockedKeys: LockedKeys) {
    this.#records = records;
    this.#usage = usage;
    this.#lockedKeys = lockedKeys;
    this.expiry = new ExpiringRecords(records, {
      letter: 'g',
      recordsMax: TOMBSTONES_MAX,
      lifeMs: TOMBSTONE_LIFE_MS,
      onForget: (key) => {
        const content = records.get(key);
        if (content === null) return;
        usage.noteForgotten(bucketIdOf(key), decodeRemoved(key, content).removedMs);
      },
    });
  }

  find(at: KeyAddress, sequence: number, serial: number): RemovedVersion | null {
    const key = removedKey(at, sequence, serial);
    const content = this.#records.get(key);
    return content === null ? null : decodeRemoved(key, content);
  }

  /** Records a removed version. With `tracking.hasWindow`, the caller must not free its data. */
  add(at: KeyAddress, stored: StoredVersion, tracking: Tracking, context: CommandContext): void {
    const { head, olderSequence } = stored;
    const { index: serial, nowMs, rewindMs = null } = context;
    const version = {
      head: { ...head, bodyId: bodyIdOf(head) },
      olderSequence,
      serial,
      removedMs: nowMs,
      isKept: tracking.hasWindow,
      account: tracking.account,
      rewindMs,
    };
    if (version.isKept) {
      this.#put(at, version);
      this.#count(at, version, 1, nowMs);
    } else this.#addTombstone(at, version, nowMs);
  }

  /**
   * Replaces a deleted but still restorable version by a tombstone. The caller frees its data.
   * @param isPurge an operator removed it early, so no size quota may evict the tombstone (W4)
   */
  release(at: KeyAddress, version: RemovedVersion, nowMs: number, isPurge: boolean): void {
    this.#count(at, version, -1, nowMs);
    this.#addTombstone(at, version, nowMs, isPurge);
  }

  #addTombstone(at: KeyAddress, version: RemovedVersion, nowMs: number, isPurge = false): void {
    const key = this.#put(at, { ...version, head: tombstoneOf(version.head), isKept: false });
    const payer = isPurge ? null : this.#usage.read(at.bucketId).payer;
    this.expiry.add(key, payer ?? version.account, nowMs);
  }

  #put(at: KeyAddress, version: RemovedVersion): Buffer {
    const { head, olderSequence, removedMs, isKept, account, rewindMs } = version;
    const encoded = encodeVersion({ head, olderSequence, newerSequence: 0, nullSequence: 0 });
    const key = removedKey(at, head.sequence, version.serial);
    this.#records.putRecord(key, [removedMs, isKept, account, rewindMs, encoded] satisfies Fields);
    return key;
  }

  #count(at: KeyAddress, version: RemovedVersion, sign: 1 | -1, nowMs: number): void {
    const { head, serial, removedMs } = version;
    const suffix = removedKey(at, head.sequence, serial).subarray(1);
    const key = Buffer.concat([keptKey(at.bucketId, removedMs), suffix]);
    if (sign > 0) this.#records.put(key, NO_CONTENT);
    else this.#records.delete(key);
    this.#lockedKeys.hold(at.address, head, serial, sign > 0);
    this.#usage.charge(at, sign > 0 ? null : head, sign > 0 ? head : null);
    this.#usage.add(at, { kept: { versions: sign, bytes: sign * head.sizeBytes } }, nowMs);
  }

  async keptOfKey(
    { address }: KeyAddress,
    from: Uint8Array | null,
  ): Promise<IndexQueries['ListKeptOfKey']['result']> {
    const start = from === null ? recordKey('R', address) : Buffer.from(from);
    const keys = { from: start, to: pastAddress('R', address) };
    const page = await this.#records.readPage(keys, KEYS_PER_COMMAND_MAX + 1);
    const kept = page
      .slice(0, KEYS_PER_COMMAND_MAX)
      .filter((pair) => decodeRemoved(...pair).isKept);
    return {
      versions: kept.map(([key]) => idOf(key)),
      next: page[KEYS_PER_COMMAND_MAX]?.[0] ?? null,
    };
  }

  async keptUntil(bucketId: string, untilMs: number): Promise<readonly RemovedVersionId[]> {
    const keys = { from: keptKey(bucketId, 0), to: keptKey(bucketId, untilMs + 1) };
    const page = await this.#records.readPage(keys, KEYS_PER_COMMAND_MAX);
    return page.map(([key]) => idOf(key.subarray(BUCKET_ID_BYTES + TIME_BYTES)));
  }

  /** Lists the buckets with deleted versions that are still recoverable. One seek per bucket. */
  async keepingBuckets(
    after: string | null,
  ): Promise<IndexQueries['ListKeepingBuckets']['result']> {
    const pastBucket = (bucketId: string): Buffer =>
      pastPrefix(plainKey('J', bucketBytes(bucketId)));
    const from = after === null ? Buffer.from('J') : pastBucket(after);
    const range = this.#records.range({ from, to: Buffer.from('K') });
    const buckets = [];
    try {
      while (buckets.length < BUCKETS_PER_QUERY) {
        const [key] = (await range.next(1))[0] ?? [];
        if (key === undefined) break;
        const bucketId = bucketIdOf(key);
        buckets.push({ bucketId, oldestMs: key.readUIntBE(1 + BUCKET_ID_BYTES, TIME_BYTES) });
        range.seek(pastBucket(bucketId));
      }
      return buckets;
    } finally {
      await range.close();
    }
  }
}

export function decodeRemoved(key: Buffer, content: Buffer): RemovedVersion {
  const [removedMs, isKept, account, rewindMs, encoded] = decodeRecord(content) as Fields;
  const { head, olderSequence } = decodeVersion(keyBytesOf(key).toString(), Buffer.from(encoded));
  return { head, olderSequence, serial: sequenceOf(key), removedMs, isKept, account, rewindMs };
}

/** Reduces a version's metadata to a tombstone, which keeps no user data except the object key. */
function tombstoneOf(head: VersionHead): VersionHead {
  const { key, versionId, sequence, isDeleteMarker } = head;
  return {
    key,
    versionId,
    sequence,
    isDeleteMarker,
    bodyId: bodyIdOf(head),
    lastModifiedMs: createdMsOf(head),
    sizeBytes: 0,
    etag: '',
    checksum: null,
    partsCount: 0,
    ...plainAttributes(''),
  };
}

export function removedKey(
  { address }: Pick<KeyAddress, 'address'>,
  sequence: number,
  serial: number,
): Buffer {
  return recordKey('R', address, Buffer.concat([sequence, serial].map(invertedSequence)));
}

function keptKey(bucketId: string, removedMs: number): Buffer {
  const time = Buffer.alloc(TIME_BYTES);
  time.writeUIntBE(removedMs, 0, TIME_BYTES);
  return plainKey('J', Buffer.concat([bucketBytes(bucketId), time]));
}

function bucketIdOf(key: Buffer): string {
  return key.toString('hex', 1, 1 + BUCKET_ID_BYTES);
}

function idOf(key: Buffer): RemovedVersionId {
  const [sequence, serial] = [sequenceOf(key.subarray(0, -8)), sequenceOf(key)];
  return { key: keyBytesOf(key).toString(), sequence, serial };
}
