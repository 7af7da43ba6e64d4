import { sumOf } from '@azimuth/common';
import { zonesInService } from '@azimuth/placement';
import type { ClusterMap } from '@azimuth/placement';
import { BACKUP_DOCUMENT } from '@azimuth/records';

import { Documents } from '../view/documents';
import type { DocumentAccess } from '../view/documents';

export const MINUTE_MS = 60_000;
/**
 * A backup can contain blobs whose ids are dated up to this long after its start. Taking it needs a
 * few minutes, and the clock of the gateway that made the id may be up to 15 minutes ahead.
 */
export const BLOB_SKEW_MS = 20 * MINUTE_MS;
/** Most backups in the catalog. More are rejected, as only listed ones protect shards from GC. */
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
  /** The backup's time in cluster uptime, which ignores clock jumps. Absent in release 1.0. */
  readonly elapsedMs?: number;
  /** True once the clock has stepped back past `asOfMs`, so that the backup's age is unknown. */
  readonly isDateSuspect?: boolean;
  /** Blobs dated from this time on may be in the backup too: a fast clock dated them too late. */
  readonly futureBlobsFromMs?: number;
  /** The external location and its retention; null for a backup on the storage disks. */
  readonly elsewhere: { readonly place: string; readonly keepUntilMs: number } | null;
  /** False when shards that the backup references may have been deleted since. */
  readonly keepsShards: boolean;
  /** Null while the backup is being written. */
  readonly result: BackupResult | null;
}

export interface BackupResult {
  /** The stores with a verified copy. */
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

/** The backup settings, entries and scheduling state, stored in the root group. */
export interface Catalog {
  readonly settings: BackupSettings;
  /** Oldest first. */
  readonly backups: readonly BackupEntry[];
  /** Number of backups that operators have requested. `served` counts those attempted. */
  readonly requested: number;
  readonly served: number;
  /** Number of backup attempts so far. It selects which stored chunks are verified next. */
  readonly rounds: number;
  /** True if stored backup chunks may be corrupt, so each must be verified before reuse. */
  readonly isSuspect: boolean;
  /** Why the last backup on the storage disks failed, lacks a copy, or is corrupt. */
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
