import { isDiskReadable } from '@azimuth/placement';
import type { ClusterMap, DiskId } from '@azimuth/placement';
import type { OutboxEntry } from '@azimuth/records';

/** Most bitmaps in `PartialDeletions`: enough for 50 million deleted blobs, in about 30 MiB. */
const BITMAPS_MAX = 200_000;

/**
 * A cache of the garbage entries whose shards are left only on unreachable disks. Without it, each
 * pass during an outage would repeat all earlier deletions before it reached new garbage. Losing an
 * entry only repeats its deletion.
 */
export class PartialDeletions {
  /** The cached entries' ids. Each bitmap covers 256 consecutive ids of one index group. */
  readonly #bitmaps = new Map<string, bigint>();
  readonly #awaited = new Set<DiskId>();

  /** Clears this cache once a disk that blocked a shard deletion is readable again or removed. */
  invalidate(map: ClusterMap): void {
    if ([...this.#awaited].every((id) => map.disks.has(id) && !isDiskReadable(map, id))) return;
    this.#bitmaps.clear();
    this.#awaited.clear();
  }

  add(indexGroup: string, entry: OutboxEntry, unreachable: readonly DiskId[]): void {
    const { name, bit } = positionOf(indexGroup, entry);
    if (this.#bitmaps.size >= BITMAPS_MAX) return;
    this.#bitmaps.set(name, (this.#bitmaps.get(name) ?? 0n) | bit);
    for (const diskId of unreachable) this.#awaited.add(diskId);
  }

  has(indexGroup: string, entry: OutboxEntry): boolean {
    const { name, bit } = positionOf(indexGroup, entry);
    return ((this.#bitmaps.get(name) ?? 0n) & bit) !== 0n;
  }
}

/** Returns the name of the bitmap that tracks a queued deletion, and the mask of its bit. */
function positionOf(indexGroup: string, { id }: OutboxEntry) {
  return { name: `${indexGroup}/${id.slice(0, -2)}`, bit: 1n << BigInt(`0x${id.slice(-2)}`) };
}
