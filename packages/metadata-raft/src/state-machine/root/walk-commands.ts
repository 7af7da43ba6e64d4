import { StoreError } from '@azimuth/common';
import { REPLICATION_WALKS } from '@azimuth/records';
import type { RootCommands, WalkRecord } from '@azimuth/records';

import type { CommandContext } from '../command-context';
import type { RootState } from './root-state';

type Args<Name extends 'BeginWalk' | 'SaveWalk'> = RootCommands[Name]['args'];

/** Name of the record of a walk. */
export function walkName({ bucketId, purpose }: Pick<WalkRecord, 'bucketId' | 'purpose'>): string {
  return `${bucketId}/${purpose}`;
}

export function beginWalk(
  state: RootState,
  { bucket, bucketId, purpose }: Args<'BeginWalk'>,
  { nowMs, index }: CommandContext,
): WalkRecord {
  if (state.get('bucket', bucket)?.bucketId !== bucketId) {
    throw new StoreError('BUCKET_NOT_FOUND', { name: bucket });
  }
  const name = walkName({ bucketId, purpose });
  const running = state.get('walk', name);
  if (running?.finishedMs === null) {
    if (!REPLICATION_WALKS.some((each) => each === purpose)) return running;
    // With the old revision, so that the curator can still store its progress.
    const repeated = { ...running, isRepeated: true };
    state.put('walk', name, repeated);
    return repeated;
  }
  const walk: WalkRecord = {
    bucketId,
    bucket,
    purpose,
    startedMs: nowMs,
    finishedMs: null,
    revision: index,
    afterKey: null,
    result: '',
  };
  state.put('walk', name, walk);
  return walk;
}

export function saveWalk(
  state: RootState,
  { bucketId, purpose, revision, afterKey, result, isFinished }: Args<'SaveWalk'>,
  { nowMs, index }: CommandContext,
): null {
  const name = walkName({ bucketId, purpose });
  const walk = state.get('walk', name);
  if (walk === null) throw new StoreError('NOT_FOUND', { walk: name });
  if (walk.revision !== revision) {
    throw new StoreError('PRECONDITION_FAILED', { revision: walk.revision });
  }
  const saved = { ...walk, revision: index, result };
  const isAgain = isFinished && walk.isRepeated === true;
  const change = isAgain
    ? { afterKey: null, isRepeated: false }
    : { afterKey, finishedMs: isFinished ? nowMs : null };
  state.put('walk', name, { ...saved, ...change });
  return null;
}

export function removeWalks(state: RootState, bucketId: string): void {
  const walks = [...state.all('walk')].filter((walk) => walk.bucketId === bucketId);
  for (const walk of walks) state.delete('walk', walkName(walk));
}
