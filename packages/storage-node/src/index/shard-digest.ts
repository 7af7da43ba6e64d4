import { createHash } from 'node:crypto';

import { blobIdBefore } from '@azimuth/records';

import { createdMsOfGroupKey, groupKey } from './index-record';

/** Selects shard `shardIndex` of a placement group's blobs created in [fromMs, untilMs). */
export interface DigestQuery {
  readonly pgId: number;
  readonly shardIndex: number;
  readonly fromMs: number;
  readonly untilMs: number;
  /** Most index keys to read. Exceeded only to include all blobs of the last millisecond. */
  readonly limit: number;
}

export interface ShardDigest {
  /** Hash of the blob ids. Equal on two disks exactly when they have shards of the same blobs. */
  readonly digest: string;
  /** The digest covers only blobs created before this time. */
  readonly untilMs: number;
}

export function digestRange({ pgId, fromMs, untilMs }: DigestQuery): Record<'gte' | 'lt', Buffer> {
  const keyAt = (ms: number) => groupKey(pgId, { blobId: blobIdBefore(0, ms), shardIndex: 0 });
  return { gte: keyAt(fromMs), lt: keyAt(untilMs) };
}

/** Hashes the blob ids that `query` selects. `read` returns batches of index keys until empty. */
export async function digestKeys(
  query: DigestQuery,
  read: () => Promise<readonly Buffer[]>,
): Promise<ShardDigest> {
  const hash = createHash('sha256');
  let [count, lastMs] = [0, -1];
  for (let keys = await read(); keys.length > 0; keys = await read()) {
    for (const key of keys) {
      const createdMs = createdMsOfGroupKey(key);
      if (count >= query.limit && createdMs > lastMs)
        return { digest: hash.digest('hex'), untilMs: createdMs };
      [count, lastMs] = [count + 1, createdMs];
      if (key.at(-1) === query.shardIndex) hash.update(key.subarray(0, -1));
    }
  }
  return { digest: hash.digest('hex'), untilMs: query.untilMs };
}
