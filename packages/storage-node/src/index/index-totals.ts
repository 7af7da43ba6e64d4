import { entryBytes, ownSegmentBytes } from '../segment/segment-format';
import { runOf } from '../segment/segment-table';
import type { ShardLocation } from './index-record';

type Pairs = readonly (readonly [number, number])[];

/** `IndexTotals` in the form that a checkpoint stores. */
export interface StoredTotals {
  readonly shardCounts: Pairs;
  readonly groupBytes: Pairs;
  readonly liveBytes: Pairs;
  readonly ownBytes: number;
}

/** Shard and byte counts of an index, for compaction and reports. No deletion relies on them. */
export class IndexTotals {
  /** The number of shards in each placement group, by `pgId`. */
  readonly shardCounts = new Map<number, number>();
  readonly groupBytes = new Map<number, number>();
  /** Live bytes by segment number. Single-shard segment files in one directory share one entry. */
  readonly liveBytes = new Map<number, number>();
  shardCount = 0;
  /** The total size of all single-shard segments. */
  ownBytes = 0;

  get stored(): StoredTotals {
    const { shardCounts, groupBytes, liveBytes, ownBytes } = this;
    return {
      shardCounts: [...shardCounts],
      groupBytes: [...groupBytes],
      liveBytes: [...liveBytes],
      ownBytes,
    };
  }

  get isZero(): boolean {
    return this.shardCounts.size + this.liveBytes.size === 0;
  }

  count(location: ShardLocation, sign: 1 | -1): void {
    const { segment, attributes } = location;
    add(this.shardCounts, attributes.pgId, sign);
    add(this.groupBytes, attributes.pgId, sign * entryBytes(location));
    this.shardCount += sign;
    if (location.segmentKind === 'shared') {
      add(this.liveBytes, segment, sign * entryBytes(location));
      return;
    }
    const bytes = sign * ownSegmentBytes(entryBytes(location));
    add(this.liveBytes, runOf(segment), bytes);
    this.ownBytes += bytes;
  }

  add(other: StoredTotals, sign: 1 | -1): void {
    for (const [pgId, count] of other.shardCounts) {
      add(this.shardCounts, pgId, sign * count);
      this.shardCount += sign * count;
    }
    for (const [pgId, bytes] of other.groupBytes) add(this.groupBytes, pgId, sign * bytes);
    for (const [number, bytes] of other.liveBytes) add(this.liveBytes, number, sign * bytes);
    this.ownBytes += sign * other.ownBytes;
  }
}

function add(sums: Map<number, number>, key: number, amount: number): void {
  const sum = (sums.get(key) ?? 0) + amount;
  if (sum === 0) sums.delete(key);
  else sums.set(key, sum);
}
