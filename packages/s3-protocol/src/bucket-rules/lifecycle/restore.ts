import { lookUp } from '@azimuth/common';
import type { ClusterSettings } from '@azimuth/placement';
import { RESTORE_TIERS } from '@azimuth/records';
import type { IndexCommands, Restore, VersionHead } from '@azimuth/records';

import { midnightAfter } from './days';
import { isArchived } from './storage-class';

/** Artificial restore delays by tier, so that clients see the same restore states as on AWS. */
const DEFAULT_SECONDS: Readonly<Record<Restore['tier'], number>> = {
  Expedited: 1,
  Standard: 3,
  Bulk: 10,
};

/** How long a restore from an archive class takes (S-7). */
export function restoreSecondsOf(
  { classes }: ClusterSettings,
  storageClass: string,
  tier: Restore['tier'],
): number {
  return lookUp(classes, storageClass)?.restoreSeconds?.[tier] ?? DEFAULT_SECONDS[tier];
}

/** True if the version is archived and has no completed restore, so it cannot be read (S-5). */
export function needsRestore(head: VersionHead): boolean {
  return isArchived(head) && head.restore?.readyMs !== null;
}

/**
 * Returns the restore state after RestoreObject: new, upgraded to a faster tier, or with a new
 * expiry (S-6, S-8). Null if a restore at least as fast is already in progress.
 */
export function requestedRestore(
  old: Restore | undefined,
  { tier, delayMs, days, dayMs }: IndexCommands['RestoreVersion']['args'],
  nowMs: number,
): Restore | null {
  const expiresMs = midnightAfter(nowMs, days, dayMs);
  const readyMs = nowMs + delayMs;
  if (old === undefined) {
    // If the restore would expire before it is ready, count its days from when it is ready.
    return {
      tier,
      readyMs,
      expiresMs: readyMs < expiresMs ? expiresMs : midnightAfter(readyMs, days, dayMs),
    };
  }
  if (old.readyMs === null) return { ...old, expiresMs };
  if (RESTORE_TIERS.indexOf(tier) >= RESTORE_TIERS.indexOf(old.tier)) return null;
  return { ...old, tier, readyMs: Math.min(readyMs, old.readyMs) };
}
