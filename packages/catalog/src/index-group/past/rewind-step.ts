/** Decides what a rewind does with one key. Pure. */
import { haveSameTraits } from '@azimuth/records';
import type { RewindStep, VersionHead } from '@azimuth/records';

import { bodyIdOf } from '../versions/version-bodies';
import { isReadable } from './key-walk';
import type { KeyPast, PastVersion } from './key-walk';

/** @param rewindMs the start of the rewind; null for a preview */
export function stepOf(past: KeyPast, rewindMs: number | null): RewindStep {
  const { key, current, atTime: then, atStart } = past;
  if (rewindMs === null) return stepTo(key, current, then);
  // What a rewind has done shows in the key. So a plan that is made again counts the same.
  if (rewindOf(current, atStart) === rewindMs) {
    const action = objectOf(current) === null ? 'remove' : 'restore';
    return { key, action, sizeBytes: current?.sizeBytes ?? 0, change: null };
  }
  const isUntouched = atStart?.head.sequence === current?.sequence;
  return isUntouched ? stepTo(key, current, then) : { key, action: 'written' };
}

/** The rewind that made the current version, or that removed the last one; else null. */
function rewindOf(current: VersionHead | null, last: PastVersion | null): number | null {
  if (current !== null) return current.rewindMs ?? null;
  return last?.serial == null ? null : last.rewindMs;
}

function stepTo(key: string, current: VersionHead | null, then: PastVersion | null): RewindStep {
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
