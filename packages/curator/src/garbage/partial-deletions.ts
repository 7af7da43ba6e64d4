import { isDiskReadable } from '@azimuth/placement';
import type { ClusterMap, DiskId } from '@azimuth/placement';
import type { OutboxEntry } from '@azimuth/records';

/** Size limit of the cache below: enough to track 50 million deleted blobs in about 30 MiB. */
const BITMAPS_MAX = 200_000;

/**
 * A cache of the garbage entries whose shards are left only on unreachable disks. Without it, each
 * pass during an outage would repeat all earlier deletions before it reached new garbage. Losing an
 * entry only repeats its deletion.
 */
export class PartialDeletions {
  /** A set of deletion queue entry ids, as one bitmap per queue and 256 consecutive ids. */
  readonly #bitmaps = new Map<string, bigint>();
  readonly #awaited = new Set<DiskId>();

  /** Lets all deletions be retried once a disk that blocked one has returned or was removed. */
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

/** Maps a deletion queue entry to a bit in a 256-bit bitmap, by its id's last two hex digits. */
function positionOf(indexGroup: string, { id }: OutboxEntry) {
  return { name: `${indexGroup}/${id.slice(0, -2)}`, bit: 1n << BigInt(`0x${id.slice(-2)}`) };
}
