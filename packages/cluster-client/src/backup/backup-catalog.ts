import { sumOf } from '@azimuth/common';
import { zonesInService } from '@azimuth/placement';
import type { ClusterMap } from '@azimuth/placement';
import { BACKUP_DOCUMENT } from '@azimuth/records';

import { Documents } from '../view/documents';
import type { DocumentAccess } from '../view/documents';

export const MINUTE_MS = 60_000;
/**
 * The id of a blob in a backup can look this much younger than the backup. The snapshots follow
 * within minutes, and a gateway whose clock is 15 minutes off accepts no signature.
 */
export const BLOB_SKEW_MS = 20 * MINUTE_MS;
/** The catalog is one document. It refuses more, so that no backup loses its shards unnoticed. */
export const BACKUPS_MAX = 200;
const CATALOG = 'catalog';

export interface BackupSettings {
  /** The time between two backups on the storage disks. 0 turns the schedule off. */
  readonly everyMinutes: number;
  /** The age at which a backup on the storage disks is removed, unless it is the newest. */
  readonly keepMinutes: number;
  /** The share of the capacity that the shards of deleted objects may take for backups. */
  readonly deletedPercentMax: number;
}

/** A backup that the cluster knows of. */
export interface BackupEntry {
  readonly id: string;
  /** It has every change before this time. The time advances while nothing changes. */
  readonly asOfMs: number;
  /** The elapsed time of `root` at `asOfMs`. Absent from release 1.0, where the two are equal. */
  readonly elapsedMs?: number;
  /** Set once the clock has stepped back past `asOfMs`. Either of the two times may be wrong. */
  readonly isDateSuspect?: boolean;
  /** The earliest creation time of its future-dated blobs, if it may have any. */
  readonly futureBlobsFromMs?: number;
  /** Null for a backup on the storage disks. */
  readonly elsewhere: { readonly place: string; readonly keepUntilMs: number } | null;
  /** False when shards that it names may have been deleted since. */
  readonly keepsShards: boolean;
  /** Null while it is being written. */
  readonly result: BackupResult | null;
}

export interface BackupResult {
  /** The stores with a verified copy. */
  readonly places: readonly string[];
  /** Of one copy. */
  readonly sizeBytes: number;
  /** In all copies. */
  readonly writtenBytes: number;
  /** See `stateHashOf`. */
  readonly stateHash: string;
  readonly rootKeys: readonly string[];
}

export type CompleteBackup = BackupEntry & { readonly result: BackupResult };

/** All that `root` records about backups. */
export interface Catalog {
  readonly settings: BackupSettings;
  /** Oldest first. */
  readonly backups: readonly BackupEntry[];
  /** The number of backups that operators have asked the curator for, and that it has tried. */
  readonly requested: number;
  readonly served: number;
  /** The number of times that a backup was due. */
  readonly rounds: number;
  /** True when the next backup must read back all that it reuses. */
  readonly isSuspect: boolean;
  /** Why the last backup on the storage disks has failed, lacks a copy, or is damaged. */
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

/** The catalog in the root group. */
export class BackupCatalog {
  readonly #documents: Documents<Catalog>;

  constructor(access: DocumentAccess) {
    this.#documents = new Documents(access, BACKUP_DOCUMENT);
  }

  /** As the view has it. */
  get current(): Catalog {
    return this.#documents.all().get(CATALOG) ?? EMPTY;
  }

  /** A linearizable read. */
  async read(): Promise<Catalog> {
    return (await this.#documents.read(CATALOG)) ?? EMPTY;
  }

  /** Calls `change` again when another change came first. */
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

/** The zones with storage disks in service that have no copy of a backup. */
export function zonesWithoutCopy(map: ClusterMap, { result }: CompleteBackup): readonly string[] {
  const disks = [...map.disks.values()].filter(({ state }) => state !== 'lost');
  return zonesInService(map).filter((zone) => {
    const own = disks.filter((disk) => disk.zone === zone);
    return own.length > 0 && !own.some(({ diskId }) => result.places.includes(diskId));
  });
}

/** The bound for `Catalog.keptBytes`. */
export function keptBytesMax(map: ClusterMap, { deletedPercentMax }: BackupSettings): number {
  const disks = [...map.disks.values()].filter(({ state }) => state !== 'lost');
  return Math.floor((sumOf(disks.map((disk) => disk.capacityBytes)) * deletedPercentMax) / 100);
}
