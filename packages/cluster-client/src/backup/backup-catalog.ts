import { sumOf } from '@azimuth/common';
import { zonesInService } from '@azimuth/placement';
import type { ClusterMap } from '@azimuth/placement';
import { BACKUP_DOCUMENT } from '@azimuth/records';

import { Documents } from '../view/documents';
import type { DocumentAccess } from '../view/documents';

export const MINUTE_MS = 60_000;
/**
 * A backup can contain blobs whose creation timestamp is up to this long after the backup began. A
 * backup takes a few minutes, and the writing gateway's clock may be up to 15 minutes ahead.
 */
export const BLOB_SKEW_MS = 20 * MINUTE_MS;
/**
 * Limit on backups in the catalog. Further backups fail, because garbage collection would not spare
 * the shards of an unlisted one.
 */
export const BACKUPS_MAX = 200;
const CATALOG = 'catalog';

export interface BackupSettings {
  /** The time between two backups on the storage disks. 0 turns the schedule off. */
  readonly everyMinutes: number;
  /** The age at which a backup on the storage disks is removed, unless it is the newest. */
  readonly keepMinutes: number;
  /** Maximum percentage of the capacity for deleted shards that backups still reference. */
  readonly deletedPercentMax: number;
}

export interface BackupEntry {
  readonly id: string;
  /** The backup has every change before this time. Raised later if nothing has changed since. */
  readonly asOfMs: number;
  /** `asOfMs` on a clock that skips jumps and downtime. Absent in release 1.0: use `asOfMs`. */
  readonly elapsedMs?: number;
  /** True once the clock was set back to before the backup's timestamp, so its age is unknown. */
  readonly isDateSuspect?: boolean;
  /**
   * The earliest blob creation time that lay in the future when the backup began, due to a wrong
   * clock. Blobs dated from then on look newer than the backup, but it may need their shards.
   */
  readonly futureBlobsFromMs?: number;
  /** The external location and its retention; null for a backup on the storage disks. */
  readonly elsewhere: { readonly place: string; readonly keepUntilMs: number } | null;
  /** False once the backup no longer protects the shards it references from garbage collection. */
  readonly keepsShards: boolean;
  /** Null while the backup is being written. */
  readonly result: BackupResult | null;
}

export interface BackupResult {
  /** The names of the disks or external locations that hold a verified copy of the backup. */
  readonly places: readonly string[];
  /** Size of one copy of the backup. */
  readonly sizeBytes: number;
  /** Bytes written, summed over all copies. */
  readonly writtenBytes: number;
  /** Hash of the backed-up state, to detect an unchanged cluster; see `stateHashOf`. */
  readonly stateHash: string;
  readonly rootKeys: readonly string[];
}

export type CompleteBackup = BackupEntry & { readonly result: BackupResult };

/** The list of metadata backups, with their settings and schedule. Stored in the root group. */
export interface Catalog {
  readonly settings: BackupSettings;
  /** Oldest first. */
  readonly backups: readonly BackupEntry[];
  /** Number of backups that operators have requested. `served` counts those attempted. */
  readonly requested: number;
  readonly served: number;
  /** Number of backup attempts so far. Each verifies a different slice of the newest backup. */
  readonly rounds: number;
  /** True if stored backup chunks may be corrupt, so each must be verified before reuse. */
  readonly isSuspect: boolean;
  /** What went wrong with the last metadata backup to the cluster's own disks; null if nothing. */
  readonly failure: {
    readonly timeMs: number;
    readonly reason: string;
    /** How many attempts have failed in a row before this one. */
    readonly retries?: number;
  } | null;
  /** The size of the deleted shards that are kept for backups. */
  readonly keptBytes: number;
}

const EMPTY: Catalog = {
  settings: { everyMinutes: 60, keepMinutes: 150, deletedPercentMax: 5 },
  backups: [],
  requested: 0,
  served: 0,
  rounds: 0,
  isSuspect: false,
  failure: null,
  keptBytes: 0,
};

/** Reads and updates the backup catalog in the root group. */
export class BackupCatalog {
  readonly #documents: Documents<Catalog>;

  constructor(access: DocumentAccess) {
    this.#documents = new Documents(access, BACKUP_DOCUMENT);
  }

  /** The catalog as cached in the cluster view; may be stale. */
  get current(): Catalog {
    return this.#documents.all().get(CATALOG) ?? EMPTY;
  }

  /** Fetches the catalog with a linearizable read. */
  async read(): Promise<Catalog> {
    return (await this.#documents.read(CATALOG)) ?? EMPTY;
  }

  /** Updates the catalog by compare-and-swap. Calls `change` again after a conflict. */
  change(change: (catalog: Catalog) => Partial<Catalog>): Promise<Catalog> {
    return this.#documents.update(CATALOG, (stored) => {
      const catalog = stored ?? EMPTY;
      return { ...catalog, ...change(catalog) };
    });
  }

  changeEntry(id: string, change: Partial<BackupEntry>): Promise<Catalog> {
    return this.change(({ backups }) => ({
      backups: backups.map((each) => (each.id === id ? { ...each, ...change } : each)),
    }));
  }
}

export function newestOnDisks({ backups }: Catalog): CompleteBackup | undefined {
  return backups.findLast(
    (each): each is CompleteBackup => each.elsewhere === null && each.result !== null,
  );
}

/** Lists the zones that are in service and have disks, but hold no copy of this backup. */
export function zonesWithoutCopy(map: ClusterMap, { result }: CompleteBackup): readonly string[] {
  const disks = [...map.disks.values()].filter(({ state }) => state !== 'lost');
  return zonesInService(map).filter((zone) => {
    const own = disks.filter((disk) => disk.zone === zone);
    return own.length > 0 && !own.some(({ diskId }) => result.places.includes(diskId));
  });
}

/** Returns the most space that deleted shards may occupy while backups retain them. */
export function keptBytesMax(map: ClusterMap, { deletedPercentMax }: BackupSettings): number {
  const disks = [...map.disks.values()].filter(({ state }) => state !== 'lost');
  return Math.floor((sumOf(disks.map((disk) => disk.capacityBytes)) * deletedPercentMax) / 100);
}
