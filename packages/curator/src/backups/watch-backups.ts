import { isDeepStrictEqual } from 'node:util';

import {
  BackupCatalog,
  Documents,
  findDisks,
  keptBytesMax,
  newestOnDisks,
  zonesWithoutCopy,
} from '@azimuth/cluster-client';
import type { BackupEntry } from '@azimuth/cluster-client';
import { isDiskReadable } from '@azimuth/placement';
import { PENDING_WINDOW } from '@azimuth/records';
import { isDeletionHeld } from '@azimuth/runtime';

import type { CuratorContext } from '../curator-context';
import { elapsedMsOf, markSuspectDates } from './backup-plan';

/** Smallest relative change of `keptBytes` to save, since each save is sent to all gateways. */
const NOTABLE_SHARE = 0.05;

/**
 * Limits the space of deleted shards retained for backups, and exports the backup metrics. Above
 * the limit, the oldest backup stops retaining shards. When a disk is nearly full, all do.
 *
 * @param sinceMs when this curator became leader. Without a backup, the age metric counts from it.
 */
export async function watchBackups(context: CuratorContext, sinceMs: number): Promise<void> {
  const { holds, view, logger } = context;
  const catalog = new BackupCatalog(context);
  const { current } = catalog;
  // Flag future-dated backups: their age is unknown, so garbage collection must assume that they
  // need every shard. It is done here because operators cannot pause this job.
  if (!isDeepStrictEqual(markSuspectDates(current, context.leaderNowMs()), current))
    await catalog.change((each) => markSuspectDates(each, context.leaderNowMs()));
  const { keptBytes } = holds;
  const bytesMax = keptBytesMax(view.map(), current.settings);
  const newest = newestOnDisks(current);
  const gauges = context.metrics.backup;
  const ageMs = newest === undefined ? context.leaderNowMs() - sinceMs : ageMsOf(newest, context);
  gauges.ageSeconds.set(ageMs / 1_000);
  gauges.intervalSeconds.set(current.settings.everyMinutes * 60);
  gauges.zonesWithoutCopy.set(
    newest === undefined ? 0 : zonesWithoutCopy(view.map(), newest).length,
  );
  gauges.keepsShards.set(newest?.keepsShards === false ? 0 : 1);
  gauges.keptBytes.set(keptBytes);
  gauges.keptBytesMax.set(bytesMax);
  gauges.pendingWindows.set(new Documents(context, PENDING_WINDOW).all().size);
  gauges.deletionHeld.set(isDeletionHeld(view) ? 1 : 0);

  const isTight = holds.hasKept && (await isAnyDiskNearlyFull(context));
  // Stop keeping deleted shards for backups if a disk is nearly full, or their limit is 0 bytes.
  // Test `hasKept` for that, because `keptBytes` does not count every kept shard.
  const keepsNothing = isTight || (bytesMax === 0 && holds.hasKept);
  if (keepsNothing || keptBytes > bytesMax) {
    const backups = holds.backups.slice(0, keepsNothing ? undefined : 1);
    const fields = { backups: backups.map(({ id }) => id), keptBytes, bytesMax, isTight };
    logger.warn(fields, 'backups release their deleted shards to free space');
    await holds.release(backups);
  }
  if (Math.abs(keptBytes - current.keptBytes) > NOTABLE_SHARE * current.keptBytes)
    await catalog.change(() => ({ keptBytes }));
}

function ageMsOf(backup: BackupEntry, context: CuratorContext): number {
  return backup.isDateSuspect === true
    ? context.elapsedMs() - elapsedMsOf(backup)
    : context.leaderNowMs() - backup.asOfMs;
}

async function isAnyDiskNearlyFull({ view, backups, signal }: CuratorContext): Promise<boolean> {
  const map = view.map();
  // A disk may already refuse writes (state `full`) without reporting `isNearlyFull` below.
  for (const { diskId, state } of map.disks.values())
    if (state === 'full' && isDiskReadable(map, diskId)) return true;
  const disks = await findDisks(map, backups.openDisks, signal);
  return disks.some(({ isNearlyFull }) => isNearlyFull);
}
