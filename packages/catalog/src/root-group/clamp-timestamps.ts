import { ORPHAN_AGE_MIN_MS } from '@azimuth/records';

import type { RootKind, RootRecords, RootState } from './root-state';

/**
 * Clamps future timestamps to `nowMs` after the clock stepped back. Otherwise leases, grace periods
 * and schedules would stall for as long as the clock was ahead.
 */
export function clampTimestamps(state: RootState, nowMs: number): void {
  const isAhead = (value: unknown): boolean => typeof value === 'number' && value > nowMs;
  const clamp = <Kind extends RootKind>(kind: Kind, ...fields: (keyof RootRecords[Kind])[]) => {
    for (const [name, record] of state.entries(kind)) {
      const ahead = fields.filter((field) => isAhead(record[field]));
      const clamped = Object.fromEntries(ahead.map((field) => [field, nowMs]));
      if (ahead.length > 0) state.put(kind, name, Object.assign({}, record, clamped));
    }
  };
  clamp('lease', 'expiresMs');
  clamp('node', 'downSinceMs');
  clamp('disk', 'downSinceMs', 'drainedMs');
  clamp('intent', 'sinceMs');
  clamp('bucket', 'createdMs', 'deletingSinceMs');
  // Keep `deletedMs`: if the new time is wrong, clamping would end the undelete period too early.
  clamp('deleted', 'createdMs');
  clamp('region', 'changedMs');
  clamp('repair', 'reportedMs', 'verificationRequestedMs');
  clamp('scan', 'finishedMs');
  for (const [name, scan] of state.entries('scan')) {
    // Keep a rewind's `startedMs`: the versions that it wrote identify the rewind by that time.
    if (isAhead(scan.startedMs) && scan.purpose !== 'rewind')
      state.put('scan', name, { ...scan, startedMs: nowMs });
  }
  clamp('check', 'doneMs');
  for (const [name, check] of state.entries('check')) {
    // A consistency check skips blobs created before its cursor, so move a future cursor back.
    const fromMs = Math.max(0, nowMs - ORPHAN_AGE_MIN_MS);
    if (isAhead(check.fromMs))
      state.put('check', name, { ...check, fromMs, revision: check.revision + 1 });
  }
}
