import { BackupCatalog, BLOB_SKEW_MS, MINUTE_MS } from '@azimuth/cluster-client';
import type { BackupEntry, DocumentAccess } from '@azimuth/cluster-client';
import { sumOf } from '@azimuth/common';
import type { PlacementGroup } from '@azimuth/placement';
import { createdMsOfBlob } from '@azimuth/records';

import { elapsedMsOf } from './backup-plan';

/** The clocks of the leaders of two groups differ by less than this. */
const LEADER_SKEW_MS = MINUTE_MS;

/** How far the garbage of an index group is known to be kept, so that it is not read again. */
export interface KeptGarbage {
  /** Each entry up to this one is kept for a backup, or gone. */
  afterId: string | null;
  /** The size of the shards of these entries. */
  settledBytes: number;
  /** The same, with the kept entries behind one that waits for a disk. */
  totalBytes: number;
}

/**
 * Tells the jobs that delete shards which ones a retained backup may need. Times are the leader's.
 *
 * H1 A backup names a blob only if the blob was created before it, and lost its reference after it.
 *    So an object that lives between two backups gives its space back as if there were none.
 * H2 A backup looks for a shard on the disk that had the slot at its time.
 * H3 A time from a wrong clock rules nothing out: the suspect date of a backup, or the time of a
 *    blob which seems to be created after it lost its reference, or was future-dated at the backup.
 */
export class BackupHolds {
  readonly #catalog: BackupCatalog;
  /** Backups that gave way to a lack of space. The catalog may be unable to record it. */
  #released: ReadonlySet<string> = new Set();
  #times = '';
  #garbage = new Map<string, KeptGarbage>();
  #hasKept = false;
  readonly #placements = new Map<number, { readonly slots: string; readonly sinceMs: number }>();

  constructor(access: DocumentAccess) {
    this.#catalog = new BackupCatalog(access);
  }

  /** The backups that keep shards, oldest first. */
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

  /** The size of the garbage that is kept. It is counted anew after each change of the backups. */
  get keptBytes(): number {
    if (this.backups.length === 0) return 0;
    return sumOf([...this.#garbage.values()].map(({ totalBytes }) => totalBytes));
  }

  /** True when a job has spared a shard since there are backups. */
  get hasKept(): boolean {
    return this.backups.length > 0 && this.#hasKept;
  }

  /** Returns the test of H1. It takes a time at which the blob had no reference any more. */
  blobTest(): (blobId: string, unreferencedMs: number) => boolean {
    const { backups } = this;
    return (blobId, unreferencedMs) =>
      this.#note(
        backups.some((backup) => mayName(backup, createdMsOfBlob(blobId), unreferencedMs)),
      );
  }

  /** The caller updates the result. It counts only until the backups change. */
  garbageOf(indexGroup: string): KeptGarbage {
    const known = this.backups.length === 0 ? undefined : this.#garbage.get(indexGroup);
    const kept = known ?? { afterId: null, settledBytes: 0, totalBytes: 0 };
    this.#garbage.set(indexGroup, kept);
    return kept;
  }

  /** Has the garbage of all other index groups read and counted again. */
  forgetGarbage(except: readonly string[] = []): void {
    this.#garbage = new Map([...this.#garbage].filter(([name]) => except.includes(name)));
  }

  /** Returns since when this curator has seen the group on its present disks. */
  placedSinceMs({ pgId, slots }: Pick<PlacementGroup, 'pgId' | 'slots'>, nowMs: number): number {
    const known = this.#placements.get(pgId);
    if (known?.slots === slots.join() && known.sinceMs <= nowMs) return known.sinceMs;
    this.#placements.set(pgId, { slots: slots.join(), sinceMs: nowMs });
    return nowMs;
  }

  /** The test of H2, for the shards that a group has left on other disks. */
  keepsStrays(placedSinceMs: number): boolean {
    return this.#note(
      this.backups.some(
        ({ asOfMs, isDateSuspect }) =>
          isDateSuspect === true || asOfMs <= placedSinceMs + LEADER_SKEW_MS,
      ),
    );
  }

  /** Lets the jobs delete the shards that only these backups name. */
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

/** H1 and H3 for one backup. */
function mayName(backup: BackupEntry, createdMs: number, unreferencedMs: number): boolean {
  const { asOfMs, isDateSuspect, futureBlobsFromMs = Infinity } = backup;
  if (isDateSuspect === true) return true;
  const isFuture = createdMs >= futureBlobsFromMs || createdMs > unreferencedMs + BLOB_SKEW_MS;
  const mayBeOlder = createdMs <= asOfMs + BLOB_SKEW_MS || isFuture;
  return mayBeOlder && unreferencedMs >= asOfMs - LEADER_SKEW_MS;
}
