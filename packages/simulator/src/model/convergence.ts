/** Checks that the two regions of a mirrored bucket converge (P5 in ARCHITECTURE.md). */
import { groupBy } from '@azimuth/common';
import type { ListedVersion } from '@azimuth/s3-protocol';

import type { BucketModel } from './bucket-model';
import type { Lock } from './key-specification';

/**
 * Describes the first key of `source` that differs in its mirror, or returns null. The mirror has
 * the same versions in the same order. It has more only when the source has lost some.
 */
export function findDivergence(
  source: BucketModel,
  sourceEntries: readonly ListedVersion[],
  mirrorEntries: readonly ListedVersion[],
): string | null {
  const here = groupBy(sourceEntries, ({ key }) => key);
  const there = groupBy(mirrorEntries, ({ key }) => key);
  const hasRolledBack = source.home.model.regions.some((each) => each.rolledBackAtMs > -Infinity);
  for (const key of source.liveKeys) {
    if (key.isRetired || key.mayBeUnreadable) continue;
    // `isOwed`: the mirror bucket must have this version. Replication never returns versions to the
    // region that wrote them, even if a restore lost them there. So after a restore, if a key is
    // unpredictable or written by both regions, expect only the versions `known` to the source.
    const isOwed = ({ versionId }: ListedVersion): boolean =>
      !hasRolledBack || (key.role !== 'shared' && key.isPredictable) || key.known.has(versionId);
    const expected = (here.get(key.name) ?? []).filter(isOwed).map(describe);
    const actual = (there.get(key.name) ?? [])
      .map(describe)
      .filter((each) => !hasRolledBack || expected.includes(each));
    if (expected.join() !== actual.join())
      return `${key.label} has [${expected.join(', ')}], and its mirror [${actual.join(', ')}]`;
  }
  return null;
}

/** Names a version that `source` acknowledged before a wall time and its mirror lacks, or null. */
export function findMissingReplica(
  source: BucketModel,
  mirrorEntries: readonly ListedVersion[],
  beforeWallMs: number,
): string | null {
  const arrived = new Set(mirrorEntries.map(({ key, versionId }) => `${key} ${versionId}`));
  for (const key of source.liveKeys) {
    for (const { output, toMs } of key.isRetired ? [] : key.history.mutations) {
      const id = output?.versions?.[0]?.id;
      if (id === undefined || arrived.has(`${key.name} ${id}`)) continue;
      if (source.home.model.wallMsAt(toMs) < beforeWallMs) return `${key.label} ${id}`;
    }
  }
  return null;
}

/** O-25: a replica has the legal hold of its source, and a retention that is at least as strict. */
export function isLockReplicated(source: Lock, replica: Lock, wallMs: number): boolean {
  if (source.hasLegalHold !== replica.hasLegalHold) return false;
  const [wanted, actual] = [source.retention, replica.retention];
  if (wanted === null || wanted.untilWallMs <= wallMs) return true;
  if (actual === null || actual.untilWallMs < wanted.untilWallMs) return false;
  return actual.mode === 'COMPLIANCE' || wanted.mode === 'GOVERNANCE';
}

function describe({ versionId, etag, sizeBytes, lastModifiedMs }: ListedVersion): string {
  return `${versionId} ${etag || 'marker'} ${sizeBytes} ${lastModifiedMs}`;
}
