import { lookUp } from '@azimuth/common';
import type { ClusterSettings } from '@azimuth/placement';
import { RESTORE_TIERS } from '@azimuth/records';
import type { IndexCommands, Restore, VersionHead } from '@azimuth/records';

import { midnightAfter } from './days';
import { isArchived } from './storage-class';

/** The disks need no time. These delays only let clients see the states that they see on AWS. */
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

/** S-5: true when clients cannot read the bytes of the version now. */
export function needsRestore(head: VersionHead): boolean {
  return isArchived(head) && head.restore?.readyMs !== null;
}

/**
 * Returns the restore after a request: a new one, a faster one, or one with a new end (S-6, S-8).
 * Null when a restore runs that is not slower.
 */
export function requestedRestore(
  old: Restore | undefined,
  { tier, delayMs, days, dayMs }: IndexCommands['RestoreVersion']['args'],
  nowMs: number,
): Restore | null {
  const expiresMs = midnightAfter(nowMs, days, dayMs);
  const readyMs = nowMs + delayMs;
  if (old === undefined) {
    // A slow tier must not use up the whole period.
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
