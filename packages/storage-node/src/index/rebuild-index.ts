import type { RecordEntry } from '../segment/segment-format';
import type { SegmentName } from '../segment/segment-table';
import { shardName } from '../segment/shard-id';
import { locationOf } from './index-record';
import type { IndexChange, KnownShard, ShardIndex } from './shard-index';

const BATCH_LENGTH_MAX = 5_000;

/**
 * Adds records to the shard index, in any order, skipping those it has. For each shard, the record
 * or tombstone with the greatest sequence number wins (F2 of segment-format.ts).
 */
export class IndexMerge {
  readonly #index: ShardIndex;
  readonly #newest = new Map<string, readonly [SegmentName, RecordEntry]>();

  constructor(index: ShardIndex) {
    this.#index = index;
  }

  async add(segment: SegmentName, entries: readonly RecordEntry[]): Promise<void> {
    for (const entry of entries) {
      const name = shardName(entry.id);
      const [, other = entry] = this.#newest.get(name) ?? [];
      // Equal sequences are duplicates from an interrupted compaction. Either copy is valid.
      if (other.sequence <= entry.sequence) this.#newest.set(name, [segment, entry]);
      if (this.#newest.size >= BATCH_LENGTH_MAX) await this.finish();
    }
  }

  async finish(): Promise<void> {
    const records = [...this.#newest.values()];
    this.#newest.clear();
    const known = await this.#index.lookUp(records.map(([, { id }]) => id));
    await this.#index.apply(
      records.flatMap(([segment, entry], at) =>
        changesFor(segment, entry, known[at] as KnownShard),
      ),
    );
  }
}

function changesFor(segment: SegmentName, entry: RecordEntry, known: KnownShard): IndexChange[] {
  if (isKnown(segment, entry, known)) return [];
  const { id, kind, sequence } = entry;
  const { location } = known;
  const news: IndexChange =
    kind === 'tombstone'
      ? { kind: 'putTombstone', id, sequence }
      : { kind: 'put', location: locationOf(segment, entry) };
  return location === null ? [news] : [{ kind: 'delete', location }, news];
}

function isKnown(segment: SegmentName, entry: RecordEntry, known: KnownShard): boolean {
  const { kind, sequence, offsetBytes } = entry;
  const { location: present, tombstone } = known;
  if (present !== null && present.sequence >= sequence) {
    const isSameLocation =
      present.segment === segment.number && present.offsetBytes === offsetBytes;
    return present.sequence > sequence || isSameLocation;
  }
  return (tombstone ?? -1) >= sequence && (present === null || kind === 'shard');
}
