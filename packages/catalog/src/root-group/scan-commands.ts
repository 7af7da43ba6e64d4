import { required, StoreError } from '@azimuth/common';
import { newRewind, REPLICATION_SCANS, SCAN_PURPOSES } from '@azimuth/records';
import type { BucketScan, RewindProgress, RootCommands } from '@azimuth/records';

import type { CommandContext } from '../command-context';
import type { RootState } from './root-state';

type Args<Name extends keyof RootCommands> = RootCommands[Name]['args'];

export function scanName({ bucketId, purpose }: Pick<BucketScan, 'bucketId' | 'purpose'>): string {
  return `${bucketId}/${purpose}`;
}

export function beginScan(
  state: RootState,
  { bucket, bucketId, purpose }: Pick<BucketScan, 'bucket' | 'bucketId' | 'purpose'>,
  { nowMs, index }: CommandContext,
  result: BucketScan['result'] = null,
): BucketScan {
  if (state.get('bucket', bucket)?.bucketId !== bucketId) {
    throw new StoreError('BUCKET_NOT_FOUND', { name: bucket });
  }
  const name = scanName({ bucketId, purpose });
  const running = state.get('scan', name);
  if (running?.finishedMs === null) {
    if (!REPLICATION_SCANS.some((each) => each === purpose)) return running;
    // Repeat the scan after it ends. A restart now would make its next progress save fail.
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
    result,
  };
  state.put('scan', name, scan);
  return scan;
}

export function beginRewind(
  state: RootState,
  { toMs, prefix, ...names }: Args<'BeginRewind'>,
  context: CommandContext,
): BucketScan {
  const scan = beginScan(state, { ...names, purpose: 'rewind' }, context, newRewind(toMs, prefix));
  const order = scan.result as RewindProgress;
  if (order.toMs !== toMs || order.prefix !== prefix) {
    throw new StoreError('ALREADY_EXISTS', {
      reason: `a rewind of the bucket to ${new Date(order.toMs).toISOString()} is running`,
      hint: 'wait for it, or cancel it',
    });
  }
  // This no-op write wakes the background job that will run `scan`, as it watches bucket records.
  state.put('bucket', names.bucket, required(state.get('bucket', names.bucket), 'bucket'));
  return scan;
}

export function saveScan(
  state: RootState,
  { bucketId, purpose, revision, afterKey, result, isFinished }: Args<'SaveBucketScan'>,
  { nowMs, index }: CommandContext,
): { readonly revision: number } {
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
  return { revision: index };
}

export function removeScans(state: RootState, bucketId: string): void {
  for (const purpose of SCAN_PURPOSES) state.delete('scan', scanName({ bucketId, purpose }));
}

/**
 * Restarts unfinished background scans of buckets, as a disaster recovery may have undone their
 * work. `startedMs` must stay: a `rewind` scan (point-in-time restore) identifies its writes by it.
 */
export function restartScans(state: RootState): void {
  for (const scan of [...state.all('scan')].filter(({ finishedMs }) => finishedMs === null)) {
    const order = scan.purpose === 'rewind' ? (scan.result as RewindProgress) : null;
    const result = order && newRewind(order.toMs, order.prefix);
    state.put('scan', scanName(scan), {
      ...scan,
      revision: state.entryIndex,
      afterKey: null,
      result,
    });
  }
}
