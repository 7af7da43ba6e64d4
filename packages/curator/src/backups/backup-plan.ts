/** Pure scheduling and retention policy for metadata backups. */
import { BACKUPS_MAX, MINUTE_MS, newestOnDisks, zonesWithoutCopy } from '@azimuth/cluster-client';
import type { BackupEntry, Catalog } from '@azimuth/cluster-client';
import { isDiskWritable } from '@azimuth/placement';
import type { ClusterMap } from '@azimuth/placement';
import { isFutureDated } from '@azimuth/records';

/**
 * Shortened backup interval. It applies before the first backup, after a failed one, and when the
 * newest needs replacing, for example after a root key rotation.
 */
const SOON_MS = 5 * MINUTE_MS;
const CROWDED_BACKUPS = BACKUPS_MAX - 5;

interface Circumstances {
  readonly map: ClusterMap;
  readonly nowMs: number;
  /** When this curator became the leader. */
  readonly sinceMs: number;
  /** Fingerprints of the root keys that the cluster currently needs. */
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
  // Back up early after a root key rotation: the last backup is useless once the old key is gone.
  const hasOldKey = newest.result.rootKeys.join() !== rootKeys.join();
  const { failure } = catalog;
  // Retry a failed backup with exponential backoff, because each attempt is expensive.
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
 * Returns the metadata backups to keep. The newest one on the cluster's disks always stays, but
 * once it has expired with scheduled backups off, it stops retaining deleted shards. If `catalog`
 * is nearly full, backups that retain no shards are thinned to one per scheduled interval.
 *
 * @param elapsedMs cluster uptime. It measures age, so that a wall clock step expires no backup.
 * @param trustedMs wall time, used only to expire the oldest backup of a nearly full catalog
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
    // Backups normally expire by cluster uptime (`elapsedMs`). To make room in a nearly full
    // catalog, the oldest also expires by wall time (`trustedMs`), which includes downtime.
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

/** When the backup was taken, in cluster uptime if that was recorded, else in wall time. */
export function elapsedMsOf({ elapsedMs, asOfMs }: BackupEntry): number {
  return elapsedMs ?? asOfMs;
}

/**
 * After a backward clock step, sets `isDateSuspect` on future-dated backups. Their dates stay, as
 * the old clock may have been right. A future-dated backup failure is moved to `nowMs`.
 */
export function markSuspectDates(catalog: Catalog, nowMs: number): Catalog {
  const { failure } = catalog;
  const backups = catalog.backups.map((each) =>
    isFutureDated(each.asOfMs, nowMs) ? { ...each, isDateSuspect: true } : each,
  );
  const isAhead = failure !== null && isFutureDated(failure.timeMs, nowMs);
  return { ...catalog, backups, failure: isAhead ? { ...failure, timeMs: nowMs } : failure };
}
