import { decodeRecord } from '@azimuth/records';
import type { IndexQueries, Restore, VersionHead } from '@azimuth/records';
import { isTiered } from '@azimuth/s3-protocol';

import type { CheckedStore } from '../../engine/checked-store';
import { bucketBytes, encodeAddress, invertedSequence, plainKey } from '../record-keys';

const TIME_BYTES = 6;
const YES = Buffer.from([1]);

type DueRestores = IndexQueries['ListDueRestores'];

/**
 * Indexes RestoreObject requests by when they complete or expire, and records which buckets have
 * used a tiered storage class. Background jobs thus find their work without reading every bucket.
 */
export class TieringIndex {
  readonly #records: CheckedStore;

  constructor(records: CheckedStore) {
    this.#records = records;
  }

  change(bucketId: string, before: VersionHead | null, after: VersionHead | null): void {
    if (before?.restore !== undefined)
      this.#records.delete(restoreKey(bucketId, before, before.restore));
    if (after === null || !isTiered(after.storageClass)) return;
    if (!this.hasTieredVersions(bucketId))
      this.#records.put(plainKey('i', bucketBytes(bucketId)), YES);
    const { key, versionId, restore } = after;
    if (restore === undefined) return;
    this.#records.putRecord(restoreKey(bucketId, after, restore), { bucketId, key, versionId });
  }

  hasTieredVersions(bucketId: string): boolean {
    return this.#records.get(plainKey('i', bucketBytes(bucketId))) !== null;
  }

  async dueRestores(nowMs: number, limit: number): Promise<DueRestores['result']> {
    const page = await this.#records.readPage({ from: timeKey(0), to: timeKey(nowMs + 1) }, limit);
    return page.map(([, content]) => decodeRecord(content)) as DueRestores['result'];
  }
}

function restoreKey(
  bucketId: string,
  { key, sequence }: VersionHead,
  { readyMs, expiresMs }: Restore,
): Buffer {
  return Buffer.concat([
    timeKey(readyMs ?? expiresMs),
    encodeAddress(bucketId, key),
    invertedSequence(sequence),
  ]);
}

function timeKey(timeMs: number): Buffer {
  const time = Buffer.alloc(TIME_BYTES);
  time.writeUIntBE(timeMs, 0, TIME_BYTES);
  return plainKey('j', time);
}
