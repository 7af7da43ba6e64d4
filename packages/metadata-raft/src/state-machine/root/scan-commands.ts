import { StoreError } from '@azimuth/common';
import { REPLICATION_SCANS, SCAN_PURPOSES } from '@azimuth/records';
import type { RootCommands, BucketScan } from '@azimuth/records';

import type { CommandContext } from '../command-context';
import type { RootState } from './root-state';

type Args<Name extends 'BeginBucketScan' | 'SaveBucketScan'> = RootCommands[Name]['args'];

/** Name of the record of a scan. */
export function scanName({ bucketId, purpose }: Pick<BucketScan, 'bucketId' | 'purpose'>): string {
  return `${bucketId}/${purpose}`;
}

export function beginScan(
  state: RootState,
  { bucket, bucketId, purpose }: Args<'BeginBucketScan'>,
  { nowMs, index }: CommandContext,
): BucketScan {
  if (state.get('bucket', bucket)?.bucketId !== bucketId) {
    throw new StoreError('BUCKET_NOT_FOUND', { name: bucket });
  }
  const name = scanName({ bucketId, purpose });
  const running = state.get('scan', name);
  if (running?.finishedMs === null) {
    if (!REPLICATION_SCANS.some((each) => each === purpose)) return running;
    // With the old revision, so that the curator can still store its progress.
    const repeated = { ...running, isRepeated: true };
    state.put('scan', name, repeated);
    return repeated;
  }
  const scan: BucketScan = {
    bucketId,
    bucket,
    purpose,
    startedMs: nowMs,
    finishedMs: null,
    revision: index,
    afterKey: null,
    result: null,
  };
  state.put('scan', name, scan);
  return scan;
}

export function saveScan(
  state: RootState,
  { bucketId, purpose, revision, afterKey, result, isFinished }: Args<'SaveBucketScan'>,
  { nowMs, index }: CommandContext,
): null {
  const name = scanName({ bucketId, purpose });
  const scan = state.get('scan', name);
  if (scan === null) throw new StoreError('NOT_FOUND', { scan: name });
  if (scan.revision !== revision) {
    throw new StoreError('PRECONDITION_FAILED', { revision: scan.revision });
  }
  const saved = { ...scan, revision: index, result };
  const isAgain = isFinished && scan.isRepeated === true;
  const change = isAgain
    ? { afterKey: null, isRepeated: false }
    : { afterKey, finishedMs: isFinished ? nowMs : null };
  state.put('scan', name, { ...saved, ...change });
  return null;
}

export function removeScans(state: RootState, bucketId: string): void {
  for (const purpose of SCAN_PURPOSES) state.delete('scan', scanName({ bucketId, purpose }));
}
