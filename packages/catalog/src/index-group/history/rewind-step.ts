import { haveSameTraits } from '@azimuth/records';
import type { RewindStep, VersionHead } from '@azimuth/records';

import { bodyIdOf } from '../versions/version-bodies';
import { isReadable } from './key-walk';
import type { KeyHistory, HistoricalVersion } from './key-walk';

/**
 * Plans what a rewind, which reverts a bucket to an earlier time, does with one key. Pure.
 * `rewindMs` is when the rewind started, or null for a preview.
 */
export function stepOf(history: KeyHistory, rewindMs: number | null): RewindStep {
  const { key, current, atTime: then, atStart } = history;
  if (rewindMs === null) return stepTo(key, current, then);
  // On a retry, the key may be reverted already. Report what was done, but change nothing again.
  if (rewindOf(current, atStart) === rewindMs) {
    const action = objectOf(current) === null ? 'remove' : 'restore';
    return { key, action, sizeBytes: current?.sizeBytes ?? 0, change: null };
  }
  const isUntouched = atStart?.head.sequence === current?.sequence;
  return isUntouched ? stepTo(key, current, then) : { key, action: 'written' };
}

/** Start time of the bucket rewind that made a key's latest change; null if no rewind made it. */
function rewindOf(current: VersionHead | null, last: HistoricalVersion | null): number | null {
  if (current !== null) return current.rewindMs ?? null;
  return last?.serial == null ? null : last.rewindMs;
}

function stepTo(
  key: string,
  current: VersionHead | null,
  then: HistoricalVersion | null,
): RewindStep {
  const [now, currentSequence] = [objectOf(current), current?.sequence ?? 0];
  if (then === null || then.head.isDeleteMarker) {
    if (now === null) return { key, action: 'keep' };
    return { key, action: 'remove', sizeBytes: 0, change: { currentSequence, source: null } };
  }
  const hasSameBody = now !== null && bodyIdOf(now) === bodyIdOf(then.head);
  if (!isReadable(then)) return { key, action: hasSameBody ? 'keep' : 'gone' };
  if (hasSameBody && haveSameTraits(now, then.head)) return { key, action: 'keep' };
  const { versionId, sequence, sizeBytes, tags, storageClass, accessTier, encryption } = then.head;
  const traits = {
    tags,
    storageClass,
    ...(accessTier && { accessTier }),
    ...(encryption && { encryption }),
  };
  const source = { versionId, sequence, serial: then.serial, traits };
  return { key, action: 'restore', sizeBytes, change: { currentSequence, source } };
}

function objectOf(head: VersionHead | null): VersionHead | null {
  return head?.isDeleteMarker === false ? head : null;
}
