import { BackupCatalog, BLOB_SKEW_MS, MINUTE_MS } from '@azimuth/cluster-client';
import type { BackupEntry, DocumentAccess } from '@azimuth/cluster-client';
import { sumOf } from '@azimuth/common';
import type { PlacementGroup } from '@azimuth/placement';
import { createdMsOfBlob } from '@azimuth/records';

import { elapsedMsOf } from './backup-plan';

/** Upper bound on the clock skew between the leaders of two Raft groups. */
const LEADER_SKEW_MS = MINUTE_MS;

/** How far a blob deletion queue has been scanned, and how much of it backups still need. */
export interface KeptGarbage {
  /** Each blob up to this deletion queue entry is either already deleted, or needed by a backup. */
  afterId: string | null;
  /** The part of `totalBytes` that belongs to the deletion queue entries up to `afterId`. */
  settledBytes: number;
  /** Shard bytes of all deleted blobs that this index group retains for backups. */
  totalBytes: number;
}

/**
 * Tells deletion jobs which shards a metadata backup may need. Times are the metadata leader's.
 *
 * H1 A backup needs only the blobs that were in use when it was taken. So an object created and
 *    deleted between two backups frees its space as usual.
 * H2 A restore looks for each shard on the disk that it was assigned to at backup time.
 * H3 A timestamp of a backup or blob that seems to come from a wrong clock, such as a creation time
 *    after the deletion time, is never taken as proof that a shard is unneeded.
 */
export class BackupHolds {
  readonly #catalog: BackupCatalog;
  /** Backups that no longer block shard deletion, even if saving that in `#catalog` failed. */
  #released: ReadonlySet<string> = new Set();
  #times = '';
  #garbage = new Map<string, KeptGarbage>();
  #hasKept = false;
  readonly #placements = new Map<number, { readonly slots: string; readonly sinceMs: number }>();

  constructor(access: DocumentAccess) {
    this.#catalog = new BackupCatalog(access);
  }

  /** The backups that still block garbage collection of the shards they reference, oldest first. */
  get backups(): readonly BackupEntry[] {
    const backups = this.#catalog.current.backups
      .filter(({ id, keepsShards }) => keepsShards && !this.#released.has(id))
      .sort((a, b) => elapsedMsOf(a) - elapsedMsOf(b));
    const times = backups.map(({ asOfMs }) => asOfMs).join();
    if (times !== this.#times)
      [this.#times, this.#garbage] = [times, new Map<string, KeptGarbage>()];
    if (backups.length === 0) this.#hasKept = false;
    return backups;
  }

  /** Bytes of garbage retained for backups. Recounted whenever the set of backups changes. */
  get keptBytes(): number {
    if (this.backups.length === 0) return 0;
    return sumOf([...this.#garbage.values()].map(({ totalBytes }) => totalBytes));
  }

  /** True if backups exist, and shards that were due for deletion have been kept for them. */
  get hasKept(): boolean {
    return this.backups.length > 0 && this.#hasKept;
  }

  /** Returns a test: may a backup need a blob that became garbage at the given time? (H1) */
  blobTest(): (blobId: string, unreferencedMs: number) => boolean {
    const { backups } = this;
    return (blobId, unreferencedMs) =>
      this.#note(
        backups.some((backup) => mayName(backup, createdMsOfBlob(blobId), unreferencedMs)),
      );
  }

  /**
   * Returns a tally of the deleted bytes in an index group that backups still need, with the
   * position where counting stopped. The caller updates it in place. It resets when backups change.
   */
  garbageOf(indexGroup: string): KeptGarbage {
    const known = this.backups.length === 0 ? undefined : this.#garbage.get(indexGroup);
    const kept = known ?? { afterId: null, settledBytes: 0, totalBytes: 0 };
    this.#garbage.set(indexGroup, kept);
    return kept;
  }

  /** Forces a recount of the deleted data that backups retain, in all index groups but `except`. */
  forgetGarbage(except: readonly string[] = []): void {
    this.#garbage = new Map([...this.#garbage].filter(([name]) => except.includes(name)));
  }

  /** Returns when this curator first saw the placement group on its current disks. */
  placedSinceMs({ pgId, slots }: Pick<PlacementGroup, 'pgId' | 'slots'>, nowMs: number): number {
    const known = this.#placements.get(pgId);
    if (known?.slots === slots.join() && known.sinceMs <= nowMs) return known.sinceMs;
    this.#placements.set(pgId, { slots: slots.join(), sinceMs: nowMs });
    return nowMs;
  }

  /**
   * True if a backup may predate `placedSinceMs`, when a placement group moved to its current
   * disks. Restoring it would need the shards left on the former disks (H2).
   */
  keepsStrays(placedSinceMs: number): boolean {
    return this.#note(
      this.backups.some(
        ({ asOfMs, isDateSuspect }) =>
          isDateSuspect === true || asOfMs <= placedSinceMs + LEADER_SKEW_MS,
      ),
    );
  }

  /** Lets garbage collection delete the shards that are kept only for these backups. */
  async release(backups: readonly BackupEntry[]): Promise<void> {
    const listed = this.#catalog.current.backups.filter(({ id }) => this.#released.has(id));
    const released = new Set([...listed, ...backups].map(({ id }) => id));
    this.#released = released;
    await this.#catalog.change((catalog) => ({
      backups: catalog.backups.map((each) =>
        released.has(each.id) ? { ...each, keepsShards: false } : each,
      ),
    }));
  }

  #note(isKept: boolean): boolean {
    this.#hasKept ||= isKept;
    return isKept;
  }
}

/** True if the backup may reference a blob with this lifetime (`BackupHolds`, H1 and H3). */
function mayName(backup: BackupEntry, createdMs: number, unreferencedMs: number): boolean {
  const { asOfMs, isDateSuspect, futureBlobsFromMs = Infinity } = backup;
  if (isDateSuspect === true) return true;
  const isFuture = createdMs >= futureBlobsFromMs || createdMs > unreferencedMs + BLOB_SKEW_MS;
  const mayBeOlder = createdMs <= asOfMs + BLOB_SKEW_MS || isFuture;
  return mayBeOlder && unreferencedMs >= asOfMs - LEADER_SKEW_MS;
}
