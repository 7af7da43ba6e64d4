import { BackupCatalog, BLOB_SKEW_MS, MINUTE_MS } from '@azimuth/cluster-client';
import type { BackupEntry, DocumentAccess } from '@azimuth/cluster-client';
import { sumOf } from '@azimuth/common';
import type { PlacementGroup } from '@azimuth/placement';
import { createdMsOfBlob } from '@azimuth/records';

import { elapsedMsOf } from './backup-plan';

/** Upper bound on the clock skew between the leaders of two Raft groups. */
const LEADER_SKEW_MS = MINUTE_MS;

/** Cursor over an index group's garbage queue, to skip entries already retained for backups. */
export interface KeptGarbage {
  /** Every garbage entry up to this id is retained for a backup or already deleted. */
  afterId: string | null;
  /** Total shard bytes of the garbage entries up to `afterId` that are retained for backups. */
  settledBytes: number;
  /** Shard bytes of all garbage retained for backups, including the entries after `afterId`. */
  totalBytes: number;
}

/**
 * Tells deletion jobs which shards a retained backup may need. Times are the metadata leader's.
 *
 * H1 A backup references only blobs created before it and unreferenced after it. So an object that
 *    lives between two backups frees its space as usual.
 * H2 A backup looks for a shard on the disk that held the shard slot at backup time.
 * H3 A timestamp from a wrong clock rules nothing out: a suspect backup date, or a blob that seems
 *    created after it was unreferenced, or was future-dated at backup time.
 */
export class BackupHolds {
  readonly #catalog: BackupCatalog;
  /** Ids of backups that no longer block shard deletion, even if the catalog write failed. */
  #released: ReadonlySet<string> = new Set();
  #times = '';
  #garbage = new Map<string, KeptGarbage>();
  #hasKept = false;
  readonly #placements = new Map<number, { readonly slots: string; readonly sinceMs: number }>();

  constructor(access: DocumentAccess) {
    this.#catalog = new BackupCatalog(access);
  }

  /** The backups that retain deleted shards, oldest first. */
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

  /** True if backups exist and a job has skipped a shard deletion because of them. */
  get hasKept(): boolean {
    return this.backups.length > 0 && this.#hasKept;
  }

  /** Returns a predicate: may a backup reference a blob unreferenced by the given time? (H1) */
  blobTest(): (blobId: string, unreferencedMs: number) => boolean {
    const { backups } = this;
    return (blobId, unreferencedMs) =>
      this.#note(
        backups.some((backup) => mayName(backup, createdMsOfBlob(blobId), unreferencedMs)),
      );
  }

  /**
   * Returns the mutable tally and scan position of an index group's garbage that backups retain. It
   * is valid until the set of backups changes.
   */
  garbageOf(indexGroup: string): KeptGarbage {
    const known = this.backups.length === 0 ? undefined : this.#garbage.get(indexGroup);
    const kept = known ?? { afterId: null, settledBytes: 0, totalBytes: 0 };
    this.#garbage.set(indexGroup, kept);
    return kept;
  }

  /** Resets the garbage cursors of all index groups but `except`, which forces a recount. */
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

  /** True if a backup may need shards on the disks that a placement group has since left (H2). */
  keepsStrays(placedSinceMs: number): boolean {
    return this.#note(
      this.backups.some(
        ({ asOfMs, isDateSuspect }) =>
          isDateSuspect === true || asOfMs <= placedSinceMs + LEADER_SKEW_MS,
      ),
    );
  }

  /** Releases the holds of these backups, so jobs may delete shards that only they reference. */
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
