/** When backups are taken and removed. Pure. */
import { BACKUPS_MAX, MINUTE_MS, newestOnDisks, zonesWithoutCopy } from '@azimuth/cluster-client';
import type { BackupEntry, Catalog } from '@azimuth/cluster-client';
import { isDiskWritable } from '@azimuth/placement';
import type { ClusterMap } from '@azimuth/placement';
import { isFutureDated } from '@azimuth/records';

/** The wait before the first backup, after a failure, and when the newest backup is not enough. */
const SOON_MS = 5 * MINUTE_MS;
const CROWDED_BACKUPS = BACKUPS_MAX - 5;

interface Circumstances {
  readonly map: ClusterMap;
  readonly nowMs: number;
  /** When this curator began to work. */
  readonly sinceMs: number;
  /** The fingerprints of the root keys that the cluster needs. */
  readonly rootKeys: readonly string[];
}

export function isBackupDue(
  catalog: Catalog,
  { map, nowMs, sinceMs, rootKeys }: Circumstances,
): boolean {
  const everyMs = catalog.settings.everyMinutes * MINUTE_MS;
  if (catalog.requested > catalog.served) return true;
  if (everyMs === 0) return false;
  const soonMs = Math.min(everyMs, SOON_MS);
  if (nowMs < (catalog.failure?.timeMs ?? -Infinity) + soonMs) return false;
  const newest = newestOnDisks(catalog);
  if (newest === undefined) return nowMs >= sinceMs + soonMs;
  if (newest.isDateSuspect === true) return true;
  // After a rotation, the operator is about to discard the key of the newest backup.
  const hasOldKey = newest.result.rootKeys.join() !== rootKeys.join();
  const { failure } = catalog;
  // A disk that stays full must not cause a whole backup every few minutes.
  if (failure !== null && nowMs >= failure.timeMs + soonMs * 2 ** (failure.retries ?? 0))
    return true;
  const lacking = failure === null ? zonesWithoutCopy(map, newest) : [];
  const hasZoneReturned = lacking.some((zone) =>
    [...map.disks.values()].some((disk) => disk.zone === zone && isDiskWritable(map, disk.diskId)),
  );
  const isEnough = newest.keepsShards && !hasOldKey && !hasZoneReturned;
  return nowMs >= newest.asOfMs + (isEnough ? everyMs : soonMs);
}

/**
 * Returns the backups that stay in the catalog. The newest on the disks always does, but without a
 * schedule its shards are not kept for ever. When backups give up their shards, they come every few
 * minutes. Before they fill the catalog, only one of them stays for each interval.
 *
 * Backups age by the elapsed time, so no step of the clock removes one, even if it is accepted.
 */
export function retainedBackups(
  catalog: Catalog,
  elapsedMs: number,
  trustedMs: number,
): readonly BackupEntry[] {
  const { everyMinutes, keepMinutes } = catalog.settings;
  const newest = newestOnDisks(catalog);
  const isCrowded = catalog.backups.length >= CROWDED_BACKUPS;
  const oldest = catalog.backups.find(({ elsewhere }) => elsewhere === null);
  const isRetained = (each: BackupEntry): boolean => {
    const untilMs = each.elsewhere?.keepUntilMs ?? each.asOfMs + keepMinutes * MINUTE_MS;
    // A server that is mostly down would fill the catalog, so there the oldest goes by its date.
    const isEvicted = isCrowded && each === oldest && trustedMs >= untilMs;
    return elapsedMs - elapsedMsOf(each) < untilMs - each.asOfMs && !isEvicted;
  };
  let previousMs = -Infinity;
  return catalog.backups.flatMap((each) => {
    if (each.elsewhere === null && each.result !== null) {
      const isExtra = isCrowded && elapsedMsOf(each) < previousMs + everyMinutes * MINUTE_MS;
      if (isExtra && !each.keepsShards && each !== newest) return [];
      previousMs = elapsedMsOf(each);
    }
    if (isRetained(each)) return each;
    const isLast = each === newest || (each.elsewhere === null && each.result === null);
    if (!isLast) return [];
    return everyMinutes > 0 || !each.keepsShards ? each : { ...each, keepsShards: false };
  });
}

/** Returns the elapsed time of `root` from which the age of a backup counts. */
export function elapsedMsOf({ elapsedMs, asOfMs }: BackupEntry): number {
  return elapsedMs ?? asOfMs;
}

/**
 * Marks the backups that a step back has left in the future, and clamps the time of a failure. The
 * backups keep their dates, because the step may be the error.
 */
export function markSuspectDates(catalog: Catalog, nowMs: number): Catalog {
  const { failure } = catalog;
  const backups = catalog.backups.map((each) =>
    isFutureDated(each.asOfMs, nowMs) ? { ...each, isDateSuspect: true } : each,
  );
  const isAhead = failure !== null && isFutureDated(failure.timeMs, nowMs);
  return { ...catalog, backups, failure: isAhead ? { ...failure, timeMs: nowMs } : failure };
}
