import { createHash } from 'node:crypto';

import { blobIdBefore } from '@azimuth/records';

import { createdMsOfGroupKey, groupKey } from './index-record';

/** Selects the shards of one shard slot whose blobs were created in [fromMs, untilMs). */
export interface DigestQuery {
  readonly pgId: number;
  readonly shardIndex: number;
  readonly fromMs: number;
  readonly untilMs: number;
  /** After this many shards, the digest stops at the next change of blob creation time. */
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

/** Computes a `ShardDigest` from the index keys that `read` returns, up to an empty batch. */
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
