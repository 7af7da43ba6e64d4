import { CHANGE_COUNT_MS, decodeRecord } from '@azimuth/records';
import type { ChangeCount, IndexQueries } from '@azimuth/records';
import { DAY_MS } from '@azimuth/s3-protocol';

import type { CommandContext } from '../../command-context';
import type { CheckedStore } from '../../engine/checked-store';
import type { BucketUsageStore } from '../bucket-usage';
import { ExpiringRecords } from '../expiring-records';
import { QUERY_LIMIT_MAX } from '../queries/paging';
import { BUCKET_ID_BYTES, bucketBytes, pastPrefix, plainKey } from '../record-keys';

const LIFE_MS = 30 * DAY_MS;
/** Limit on stored change counters (one per bucket, requester and minute), over all accounts. */
const COUNTS_MAX = 1_000_000;
const MINUTE_BYTES = 4;

type Query = IndexQueries['ListChangeCounts'];
type Change = 'overwrites' | 'deletes' | 'versionDeletes';

/**
 * Counts a bucket's overwrites and deletes per minute and requester. After an index group splits,
 * both halves hold its counts, so only the group that recorded a count reports it.
 */
export class ChangeCounts {
  readonly #records: CheckedStore;
  readonly #group: Buffer;
  readonly #usage: BucketUsageStore;
  readonly expiry: ExpiringRecords;

  constructor(records: CheckedStore, group: string, usage: BucketUsageStore) {
    this.#usage = usage;
    this.#records = records;
    this.#group = Buffer.from(`${group}/`);
    this.expiry = new ExpiringRecords(records, {
      letter: 'c',
      recordsMax: COUNTS_MAX,
      lifeMs: LIFE_MS,
    });
  }

  add(bucketId: string, change: Change, { tracking, nowMs }: CommandContext): void {
    if (tracking === undefined) return;
    const { account, author } = tracking;
    const key = Buffer.concat([minuteKey(bucketId, nowMs), this.#group, Buffer.from(author)]);
    const known = this.#records.getRecord(key) as ChangeCount | null;
    const count = known ?? { author, firstMs: nowMs, overwrites: 0, deletes: 0, versionDeletes: 0 };
    this.#records.putRecord(key, { ...count, lastMs: nowMs, [change]: count[change] + 1 });
    if (known === null) this.expiry.add(key, this.#usage.read(bucketId).payer ?? account, nowMs);
  }

  async list({ bucketId, sinceMs, from }: Query['args']): Promise<Query['result']> {
    const keys = {
      from: from === null ? minuteKey(bucketId, sinceMs) : Buffer.from(from),
      to: pastPrefix(plainKey('H', bucketBytes(bucketId))),
    };
    const page = await this.#records.readPage(keys, QUERY_LIMIT_MAX + 1);
    const start = 1 + BUCKET_ID_BYTES + MINUTE_BYTES;
    const counts = page
      .slice(0, QUERY_LIMIT_MAX)
      .filter(([key]) => key.subarray(start, start + this.#group.length).equals(this.#group))
      .map(([, content]) => decodeRecord(content) as ChangeCount);
    return { counts, next: page[QUERY_LIMIT_MAX]?.[0] ?? null };
  }
}

function minuteKey(bucketId: string, timeMs: number): Buffer {
  const minute = Buffer.alloc(MINUTE_BYTES);
  minute.writeUInt32BE(Math.floor(timeMs / CHANGE_COUNT_MS));
  return plainKey('H', Buffer.concat([bucketBytes(bucketId), minute]));
}
